import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { connect } from 'kontiki/client';
import { Coordinator } from 'kontiki/coordination';
import { expect, it, onTestFinished } from 'vitest';
import { DIST, endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { serviceProject } from './service-project.ts';

// `npm run campaign service` makes all runs, and checks that they find a missing fence.
it('the tests of the service template pass', async () => {
  const project = serviceProject();
  project.replace('app.test.mjs', 'seed: 1', 'seed: 1, runs: 1');
  expect(await project.test()).toContain('# pass 2');
});

it('the service template serves its metrics, and shuts down while a request waits for a lock', async () => {
  const [endpoint = ''] = await endpointsOf('a');
  const env = {
    KONTIKI_ENDPOINTS: endpoint,
    KONTIKI_ID: 'a',
    KONTIKI_DIRECTORY: temporaryFolder(),
    PORT: '0',
  };
  const child = spawn(process.execPath, [join(DIST, '../examples/service/server.mjs')], {
    env: { ...env, LOG_LEVEL: 'silent' },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const url = String(await once(child.stdout, 'data')).trim();
  expect(await (await fetch(`${url}/metrics`)).text()).toContain('raft_running{replica="a",group="sql"} 1');
  const invalid = await fetch(`${url}/orders/1`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: '{}',
  });
  expect([invalid.status, await invalid.text()]).toEqual([400, expect.stringContaining('item')]);
  await using client = connect(endpoint);
  await using coordinator = new Coordinator(client, { ttlMs: 600_000 });
  await coordinator.locks.request('customer/ada', async () => {
    const visit = fetch(`${url}/visits/ada`, { method: 'POST' });
    await expect
      .poll(async () => (await coordinator.locks.query('customer/ada')).pending, { timeout: 60_000 })
      .toHaveLength(1);
    child.kill('SIGTERM');
    const response = await visit;
    expect([response.status, await response.json()]).toEqual([500, { message: 'the request has failed' }]);
  });
  // The request's idle connection would keep the server open for Fastify's 72 s.
  await expect.poll(() => child.exitCode, { timeout: 60_000 }).toBe(0);
});
