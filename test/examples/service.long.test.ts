import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect } from 'kontiki/client';
import { Coordinator } from 'kontiki/coordination';
import { expect, it, onTestFinished } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { initCommand } from '../../cli/lab/starting/init.ts';
import { memberSettings } from '../../src/service/settings.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { DIST, endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

it('the service template is short, has valid settings for containers, and a test that needs its fence', {
  timeout: 600_000,
}, async () => {
  const cwd = temporaryFolder(DIST);
  const read = (file: string) => readFileSync(join(cwd, file), 'utf8');
  expect(initCommand({ folder: cwd, template: 'service' }, testMachine())).toBe(0);
  expect(JSON.parse(read('package.json')).dependencies).toHaveProperty('fastify');
  expect(read('app.mjs').trimEnd().split('\n').length).toBeLessThanOrEqual(25);

  const image = {
    NODE_ENV: 'production',
    KONTIKI_DIRECTORY: /KONTIKI_DIRECTORY=(\S+)/.exec(read('Dockerfile'))?.[1],
  };
  const { hostname, environment } = parse(read('compose.yaml'), { merge: true }).services.n2;
  expect(memberSettings({ id: hostname }, { ...image, ...environment }).listen).toBe('0.0.0.0:7001');
  const { metadata, spec } = parseAllDocuments(read('kubernetes.yaml'))[2]?.toJS() ?? {};
  const [{ name, value }] = spec.template.spec.containers[0].env;
  const { members } = memberSettings({ id: `${metadata.name}-0` }, { ...image, [name]: value });
  expect(members).toHaveLength(spec.replicas);
  expect(members?.[2]?.address).toBe(`${metadata.name}-2.${spec.serviceName}:7001`);

  // Inside the package, and without a manifest of its own, the project imports the build as `kontiki`.
  rmSync(join(cwd, 'package.json'));
  const test = () => promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap'], { cwd });
  writeFileSync(
    join(cwd, 'app.test.mjs'),
    read('app.test.mjs').replace('runs:', 'seed: 1, html: false, runs:'),
  );
  expect((await test()).stdout).toContain('# pass 1');
  writeFileSync(join(cwd, 'app.mjs'), read('app.mjs').replace('visits, { ifLock: lock }', 'visits'));
  expect((await test().catch((error) => error)).stdout).toMatch(
    /for \d+ s \w+ kv\.\w+\('visits\/ada'.* at app\.mjs:\d+/,
  );
});

it('the service template shuts down while a request waits for a lock', async () => {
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
  await using client = connect(endpoint);
  await using coordinator = new Coordinator(client, { ttlMs: 600_000 });
  await coordinator.locks.request('customer/ada', async () => {
    const visit = fetch(`${url}/visits/ada`, { method: 'POST' });
    await expect
      .poll(async () => (await coordinator.locks.query('customer/ada')).pending, { timeout: 60_000 })
      .toHaveLength(1);
    child.kill('SIGTERM');
    expect((await visit).status).toBe(500);
  });
  // The request's idle connection would keep the server open for Fastify's 72 s.
  await expect.poll(() => child.exitCode, { timeout: 60_000 }).toBe(0);
});
