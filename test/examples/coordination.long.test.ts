import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { initCommand } from '../../cli/lab/starting/init.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { newSecret } from '../../src/transport/tcp/tls/secret.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { temporaryFolder } from '../support/folders.ts';

const IDS = ['n1', 'n2', 'n3'];
const PATIENTLY = { timeout: 90_000, interval: 100 };
const servers = new Map<string, { child: ChildProcess; exited: Promise<unknown[]> }>();
let project: string;

beforeEach(() => {
  // Inside the package, and without a manifest of its own, the project imports the build as `kontiki`.
  project = temporaryFolder(fileURLToPath(new URL('../../dist', import.meta.url)));
  expect(initCommand({ folder: project, template: 'coordination' }, testMachine())).toBe(0);
  rmSync(join(project, 'package.json'));
});

afterEach(async () => {
  for (const { child } of servers.values()) child.kill('SIGKILL');
  await Promise.all([...servers.values()].map(({ exited }) => exited));
  servers.clear();
});

it('the coordination template passes its own test', async () => {
  const args = ['--test', '--test-reporter=tap'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project });
  expect(stdout).toContain('# pass 1');
});

it('the servers of the coordination template share their configuration, and replace a killed job runner', async () => {
  const env = { ...process.env, KONTIKI_SECRET: newSecret() };
  const ports = await freePorts(6);
  const members = IDS.map((id, at) => ({
    id,
    address: `127.0.0.1:${ports[at]}`,
    http: `127.0.0.1:${ports[at + 3]}`,
  }));
  writeFileSync(join(project, 'members.mjs'), `export const members = ${JSON.stringify(members)};`);
  for (const id of IDS) {
    const child = spawn(process.execPath, ['server.mjs', id], {
      cwd: project,
      env,
      stdio: ['ignore', 'ignore', 2],
    });
    servers.set(id, { child, exited: once(child, 'exit') });
  }
  const call = async (id: string, method: string, path: string, body: string | null = null) => {
    const response = await fetch(`http://${members[IDS.indexOf(id)]?.http}${path}`, { method, body });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  };
  const write = (id: string, method: string, body?: string) =>
    expect.poll(() => call(id, method, '/config/greeting', body), PATIENTLY).toMatchObject({ status: 200 });

  await write('n1', 'PUT', 'Ahoy');
  for (const id of IDS)
    await expect
      .poll(async () => (await call(id, 'GET', '/config')).body, PATIENTLY)
      .toEqual({ greeting: 'Ahoy' });
  const cli = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
  const connection = ['--endpoints', `n1=${members[0]?.address}`, '--group', basename(project)];
  for (const command of ['locks', 'status'])
    await promisify(execFile)(process.execPath, [cli, command, ...connection], { env });
  expect((await call('n2', 'PUT', '/config/large', 'x'.repeat(64 * 1024 + 1))).status).toBe(413);
  expect((await call('n2', 'GET', '//:x')).status).toBe(404);

  let report: Record<string, unknown> = {};
  const greetingAt = async (id: string): Promise<unknown> => {
    report = (await call(id, 'GET', '/report')).body;
    return report.greeting;
  };
  await expect.poll(() => greetingAt('n3'), PATIENTLY).toBe('Ahoy');
  const { by: killed, run } = report as { by: string; run: number };
  servers.get(killed)?.child.kill('SIGKILL');
  const survivors = IDS.filter((id) => id !== killed) as [string, string];
  await write(survivors[0], 'DELETE');
  await expect.poll(() => greetingAt(survivors[1]), PATIENTLY).toBe('Hello');
  expect(survivors).toContain(report.by);
  expect(report.run).toBeGreaterThan(run);

  // Windows has no SIGTERM that a process could handle.
  if (process.platform === 'win32') return;
  for (const id of survivors) {
    servers.get(id)?.child.kill('SIGTERM');
    expect(await servers.get(id)?.exited).toEqual([0, null]);
  }
});
