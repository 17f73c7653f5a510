import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Closed, CommandRefused, StateMachineFailed, StorageRefused } from 'kontiki';
import { connect } from 'kontiki/client';
import { collectMetrics } from 'kontiki/prom-client';
import { MemberFailed } from 'kontiki/service';
import { Registry } from 'prom-client';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { sqliteDriverName } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { gate } from '../support/waiting.ts';
import { COUNTER, DIST, endpointsOf, moduleWith, started } from './support.ts';

const driver = createRequire(import.meta.url).resolve(sqliteDriverName);
const run = promisify(execFile);
const PATIENTLY = { timeout: 60_000 };

it('a standalone member keeps its keys and tables, and applies a new migration before it starts', async () => {
  const directory = temporaryFolder();
  const migrations = ['CREATE TABLE notes (text)'];
  const first = await started({ directory, sql: { driver, migrations } });
  await first.kv.put('bytes', Buffer.from('abc'));
  await first.sql.execute("INSERT INTO notes VALUES ('milk')");
  expect(first.log.join()).toContain(`one standalone member, local=${first.address}`);
  await expect(started({ directory })).rejects.toThrow(StorageRefused);
  await first.close();
  await expect(first.kv.get('bytes')).rejects.toThrow(Closed);
  expect(await first.readiness()).toEqual({ ok: false, status: 503, reason: 'the service is closed' });

  const failing = started({
    directory,
    sql: { driver, migrations: [...migrations, 'ALTER TABLE missing ADD x'] },
  });
  await expect(failing).rejects.toThrow('no such table');
  const second = await started({
    directory,
    sql: { driver, migrations: [...migrations, 'ALTER TABLE notes ADD n DEFAULT 2'] },
  });
  expect((await second.sql.execute('SELECT text, n FROM notes')).rows).toEqual([{ text: 'milk', n: 2 }]);
  expect((await second.kv.get('bytes'))?.value).toEqual(Buffer.from('abc'));

  const registry = new Registry();
  collectMetrics({ registry, ...second.metrics });
  const text = await second.locks.request('held', () => registry.metrics());
  expect(text).toContain('raft_running{replica="local",group="sql"} 1');
  expect(text).toContain('coordination_locks_held{replica="local",group="default"} 1');
});

it('three members write through a close of the leader, which releases its lock, and a rolling deployment adds a group', async () => {
  const ids = ['a', 'b', 'c'];
  const endpoints = await endpointsOf(...ids);
  const optionsOf = ids.map((id) => ({
    id,
    endpoints,
    directory: temporaryFolder(),
    coordinator: { ttlMs: 600_000 },
  }));
  const [a, b, c] = await Promise.all(optionsOf.map(started));
  if (!a || !b || !c) throw new Error('unreachable');
  const leaders: unknown[] = [];
  b.on('event', (one) => one.name === 'leader-changed' && leaders.push(one.event.leader));
  const [isHeld, onHeld] = gate();
  const holding = a.locks.request('one', ({ signal }) => {
    onHeld();
    return once(signal, 'abort');
  });
  await isHeld;
  const waiting = b.locks.request('one', () => 'granted');
  const writes = (async () => {
    for (let n = 0; n < 100; n += 1) await c.kv.put('count', n);
  })();
  await a.close();
  expect(await waiting).toBe('granted');
  await Promise.all([writes, holding.catch(() => {})]);
  expect(await b.kv.get('count')).toMatchObject({ value: 99, version: 100 });
  expect(leaders.at(-1)).toMatch(/^[bc]$/);

  const module = moduleWith(COUNTER);
  const upgraded: (typeof a)[] = [];
  for (const [at, old] of [a, b, c].entries()) {
    await old.close();
    upgraded.push(await started({ ...optionsOf[at], module }));
  }
  expect(await upgraded[1]?.machine().propose(5, { timeoutMs: 60_000 })).toBe(5);
  expect(await upgraded[2]?.machine().read()).toBe(5);

  await Promise.all([upgraded[0]?.close(), upgraded[1]?.close()]);
  await expect.poll(() => upgraded[2]?.readiness(), PATIENTLY).toMatchObject({ status: 503 });
  expect(await upgraded[2]?.liveness()).toMatchObject({ status: 200 });
});

it('the members of a new cluster start only once a group that opens slowly has a leader', async () => {
  const slowDriver = join(temporaryFolder(), 'driver.cjs');
  writeFileSync(
    slowDriver,
    `if (/writer-process/.test(process.argv[1])) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
    module.exports = require(${JSON.stringify(driver)});`,
  );
  const ids = ['a', 'b', 'c'];
  const endpoints = await endpointsOf(...ids);
  const termsAtStart = async (id: string) => {
    const service = await started({ id, endpoints, sql: { driver: slowDriver } });
    return (await service.metrics.nodes()).map((node) => node.metrics().raft_term);
  };
  expect((await Promise.all(ids.map(termsAtStart))).flat()).not.toContain(0);
});

it('liveness fails while the worker is blocked, and a replica that stops fails the member', async () => {
  const service = await started({ module: moduleWith(COUNTER), probeTimeoutMs: 200 });
  const counter = service.machine();
  await expect(counter.propose('refuse')).rejects.toThrow(new CommandRefused('not today', { day: 1 }));
  const blocking = counter.propose('block');
  await expect
    .poll(() => service.liveness(), PATIENTLY)
    .toMatchObject({ reason: 'the worker does not answer' });
  await blocking;
  await expect.poll(() => service.liveness(), PATIENTLY).toMatchObject({ ok: true });
  // The application's own thread may be blocked for longer than the probe's timeout.
  await new Promise((resolve) => setImmediate(resolve));
  const probe = service.liveness();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
  expect(await probe).toMatchObject({ ok: true });

  const failed = once(service, 'error');
  await expect(counter.propose('throw')).rejects.toMatchObject({ outcomeKnown: false });
  const [error] = await failed;
  expect(error).toBeInstanceOf(MemberFailed);
  expect(error.cause).toBeInstanceOf(StateMachineFailed);
  expect(error).toMatchObject({
    reason: 'replica-stopped',
    cause: { cause: { message: 'a bug', code: 'E_BUG' } },
  });
  expect((await service.liveness()).reason).toContain('the replica of group machine has stopped');
});

it('on the main thread, a replica that stops is only an error of the service', async () => {
  const cwd = temporaryFolder(DIST);
  writeFileSync(
    join(cwd, 'app.mjs'),
    `import { start } from 'kontiki/service';
    const machine = () => ({ stateMachine: { apply() { throw new Error('a bug'); }, query() {} } });
    const service = await start({ thread: 'main', module: { machine } });
    service.on('error', ({ reason }) => { console.log(reason); process.exitCode = 0; });
    await service.machine().propose(1).catch(() => {});`,
  );
  const { stdout, stderr } = await run(process.execPath, ['app.mjs'], { cwd });
  expect(stdout).toBe('replica-stopped\n');
  expect(stderr).toMatch(/^kontiki error \(group machine\): stopped\n.*a bug/ms);
});

it('a crash of the worker aborts the locks, and is an error of the service', async () => {
  const service = await started({ module: moduleWith(COUNTER), coordinator: { ttlMs: 600_000 } });
  const failed = once(service, 'error');
  const holding = service.locks.request('one', ({ signal }) => {
    service
      .machine()
      .propose('exit')
      .catch(() => {});
    return once(signal, 'abort');
  });
  await holding.catch(() => {});
  expect(await failed).toMatchObject([
    { reason: 'worker-crashed', message: expect.stringContaining('code 7') },
  ]);
  expect((await service.liveness()).ok).toBe(false);
});

it('an uncaught error in the worker fails the service with that cause', async () => {
  const apply = '() => void setImmediate(() => { throw new Error("late") })';
  const service = await started({
    module: moduleWith(`export const machine = () => ({ stateMachine: { apply: ${apply}, query() {} } });`),
  });
  const failed = once(service, 'error');
  await Promise.allSettled([service.machine().propose(1)]);
  expect(await failed).toMatchObject([{ reason: 'worker-crashed', cause: { message: 'late' } }]);
});

it('a module that cannot be used, a worker that cannot start and an aborted wait each fail the start', async () => {
  await expect(started({ module: moduleWith('export default 1;') })).rejects.toThrow(
    'module: expected it to export',
  );
  await expect(started({ module: moduleWith('export const machine = () => ({});') })).rejects.toThrow(
    'expected `machine` to return { stateMachine }',
  );
  await expect(started({ module: moduleWith('throw new Error("boom");') })).rejects.toThrow(
    'module: Error: boom',
  );
  const typed = join(temporaryFolder(), 'member.tsx');
  writeFileSync(typed, 'export const machine = 1;');
  await expect(started({ module: typed })).rejects.toThrow('name a compiled file');
  await expect(started({ resourceLimits: { maxOldGenerationSizeMb: 4 } })).rejects.toThrow(
    "set `thread: 'main'`",
  );
  const signal = AbortSignal.timeout(300);
  await expect(started({ id: 'a', endpoints: await endpointsOf('a', 'b'), signal })).rejects.toThrow(
    'timeout',
  );
});

it('on the main thread, the module can be given as functions, with codecs', async () => {
  const codec = {
    encode: (n: bigint) => Buffer.from(String(n)),
    decode: (bytes: Uint8Array) => BigInt(Buffer.from(bytes).toString()),
  };
  const machine = () => ({ stateMachine: { apply: (n: bigint) => n * n, query() {} } });
  const service = await started({
    thread: 'main',
    module: { machine, codecs: { codec, resultCodec: codec } },
  });
  expect(await service.machine().propose(2n ** 70n)).toBe(2n ** 140n);
});

it('without credentials, a member on all interfaces starts only if it is insecure, and then serves clients', async () => {
  const [endpoint = ''] = await endpointsOf('a');
  const options = { id: 'a', endpoints: endpoint, listen: endpoint.replace('a=127.0.0.1', '0.0.0.0') };
  await expect(started(options)).rejects.toThrow('without credentials');
  await started({ ...options, insecure: true });
  await using client = connect(endpoint);
  expect(await client.waitForLeader()).toMatchObject({ id: 'a' });
});

it.each(['esm', 'cjs'] as const)('a service with SQL and a module runs from a bundle: %s', async (format) => {
  const cwd = temporaryFolder();
  const bundle = async (name: string, text: string) => {
    const file = join(cwd, `${name}.${format === 'esm' ? 'mjs' : 'cjs'}`);
    const output = { file, format, codeSplitting: false };
    await build({
      input: moduleWith(text),
      platform: 'node',
      external: ['level'],
      logLevel: 'silent',
      output,
    });
    return file;
  };
  const app = await bundle(
    'app',
    `import { start } from 'kontiki/service';
    const module = process.argv[2] === 'imported' ? { machine: () => ({ stateMachine: { apply: () => ({ name: 'applied' }), query() {} } }) } : process.argv[2];
    start({ temporary: true, module, sql: { driver: ${JSON.stringify(driver)} } }).then(async (service) => {
      await service.kv.put('key', 1);
      console.log((await service.sql.execute('SELECT 6 * 7 AS n')).rows[0].n);
      if (module) console.log((await service.machine().propose('refuse').catch((error) => error)).name);
      await service.close();
    });`,
  );
  const output = (...args: string[]) =>
    run(process.execPath, [app, ...args], { cwd }).then(
      ({ stdout }) => stdout,
      ({ stderr }) => stderr.slice(-2000),
    );
  expect(await output()).toBe('42\n');
  expect(await output('imported')).toBe('42\napplied\n');
  if (format === 'cjs') return;
  expect(await output(await bundle('other', COUNTER))).toContain(
    "export { serveMember } from 'kontiki/service'",
  );
  const module = await bundle('module', `${COUNTER}\nexport { serveMember } from 'kontiki/service';`);
  expect(await output(module)).toBe('42\nCommandRefused\n');
});

it('with handleSignals, SIGTERM closes the member and ends the process, even if it is repeated', async () => {
  const cwd = temporaryFolder(DIST);
  writeFileSync(
    join(cwd, 'app.mjs'),
    `import { start } from 'kontiki/service';
    const service = await start({ handleSignals: true });
    setInterval(() => {}, 1000);
    service.on('event', ({ name }) => name === 'stopped' && console.log(name));
    await service.locks.request('one', ({ signal }) => new Promise((resolve) => {
      signal.onabort = () => resolve(process.kill(process.pid, 'SIGTERM'));
      process.kill(process.pid, 'SIGTERM');
    })).catch(() => {});`,
  );
  expect((await run(process.execPath, ['app.mjs'], { cwd })).stdout).toBe('stopped\n');
});
