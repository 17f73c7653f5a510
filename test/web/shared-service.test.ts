import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Closed } from 'kontiki';
import { connect } from 'kontiki/client';
import { eventStream, sharedService } from 'kontiki/web';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { deletedByBuild } from '../../src/service/inputs/build-output.ts';
import { processState } from '../../src/web/process-state.ts';
import { endpointsOf, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { boxMachine, readerOf, recordingLogger } from './support.ts';

const FAILING = { machine: () => ({ stateMachine: { apply: () => throwBug(), query() {} } }) };
const throwBug = (): never => {
  throw new Error('a bug');
};

// These tests share their process, so they replace its exit and signals. process.long.test.ts has the real ones.
beforeEach(() => {
  vi.spyOn(process, 'exit').mockImplementation(() => undefined as never);
  vi.spyOn(process, 'prependOnceListener').mockReturnValue(process);
});
afterEach(async () => {
  await processState.service?.close();
  processState.service = null;
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function shared(nodeEnv: string, options: object = {}) {
  vi.stubEnv('NODE_ENV', nodeEnv);
  const { logger, lines } = recordingLogger();
  const defaults = { logger, allowStandalone: true, module: { machine: boxMachine() } };
  const directory = 'directory' in options ? undefined : temporaryFolder();
  return Object.assign(sharedService({ ...defaults, directory, ...options }), { lines });
}

const boxOf = async (getCluster) => boxMachine().bind((await getCluster()).machine());

it.each(['option', 'variable', 'file'])('the service takes its secret from the %s', async (source) => {
  const file = join(temporaryFolder(), 'secret');
  writeFileSync(file, SECRET);
  vi.stubEnv('KONTIKI_SECRET', source === 'variable' ? SECRET : undefined);
  vi.stubEnv('KONTIKI_SECRET_FILE', source === 'file' ? file : undefined);
  const { address } = await shared('production', source === 'option' ? { secret: SECRET } : {})();
  await using client = connect({ members: [address], secret: SECRET });
  expect(await client.waitForLeader()).toMatchObject({ id: 'local' });
});

it('in production, all evaluations get one service, which starts at its first use', async () => {
  const [directory, onStarted] = [join(temporaryFolder(), 'data'), vi.fn()];
  const first = shared('production', { directory, onStarted });
  await new Promise(setImmediate);
  expect(existsSync(directory)).toBe(false);
  const [cluster, again] = await Promise.all([first(), first()]);
  const second = shared('production', { directory: `${directory}/../data/`, onStarted });
  expect([again === cluster, (await second()) === cluster]).toEqual([true, true]);
  expect(onStarted).toHaveBeenCalledOnce();
  expect([await second.readiness(), await second.liveness()]).toMatchObject([{ ok: true }, { ok: true }]);

  await first.close();
  await expect(shared('production', { directory: undefined })()).rejects.toThrow(Closed);
  expect(process.exit).not.toHaveBeenCalled();
});

it.each([{ directory: 'other' }, { endpoints: 'a=127.0.0.1:1' }, { temporary: true }])(
  'a second service with %o is refused, and cannot close the first',
  async (options) => {
    const first = shared('production');
    const second = shared('production', { directory: undefined, ...options });
    const message = `${Object.keys(options)}: a process has one shared service`;
    await expect(second()).rejects.toThrow(message);
    expect([second.lines, await second.readiness()]).toMatchObject([
      [expect.stringContaining(message)],
      { status: 503 },
    ]);
    await second.close();
    expect(await (await boxOf(first)).content()).toBe(0);
  },
);

it('a hot reload can change the directory, and the earlier call then gets no data', async () => {
  const [first, second] = [shared('development'), shared('development')];
  await second();
  await expect(first()).rejects.toThrow('a process has one shared service');
});

it('a hot reload keeps the data, ends the streams, and runs the latest handlers', async () => {
  const [directory, onStarted] = [temporaryFolder(), vi.fn()];
  const evaluate = (version: number) =>
    shared('development', { directory, onStarted, module: { machine: boxMachine(version) } });
  const first = evaluate(1);
  await (await boxOf(first)).put('kept');
  const next = readerOf(await eventStream((await boxOf(first)).content));
  await next();
  // The second start is replaced before it has finished.
  const waiting = boxOf(evaluate(2));
  const third = evaluate(3);
  void third();
  const box = await waiting;
  expect([await box.version(), await box.content(), await next()]).toEqual([3, 'kept', undefined]);
  expect(await first()).toBe(await third());
  expect(onStarted).toHaveBeenCalledTimes(2);
  expect([...first.lines, ...third.lines]).toEqual([]);
});

it('in development, a failed start and a failed member are started again', async () => {
  const directory = temporaryFolder();
  const holder = await started({ directory, thread: 'main' });
  const getCluster = shared('development', { directory, module: FAILING });
  await expect(getCluster()).rejects.toMatchObject({ reason: 'in-use' });
  expect(getCluster.lines).toEqual([expect.stringContaining('the service cannot start: ')]);
  await holder.close();
  const cluster = await getCluster();
  const failed = new Promise((resolve) => cluster.once('error', resolve));
  await Promise.allSettled([cluster.machine().propose(1), failed]);
  expect(await getCluster().catch(() => 'its replay fails too')).not.toBe(cluster);
  expect(process.exit).not.toHaveBeenCalled();
});

it('outside production, the probes report a failed start until a start succeeds', async () => {
  const directory = temporaryFolder();
  const holder = await started({ directory, thread: 'main' });
  const getCluster = shared('development', { directory });
  const { message } = await getCluster().catch((error) => error);
  const failed = { ok: false, status: 503, reason: message };
  expect([await getCluster.liveness(), await getCluster.readiness()]).toEqual([failed, failed]);
  await expect(getCluster()).rejects.toThrow(message);
  await holder.close();
  await getCluster();
  expect([await getCluster.liveness(), await getCluster.readiness()]).toMatchObject([
    { ok: true },
    { ok: true },
  ]);
});

it('listens for signals from its call, but in `next build` only from its first use', async () => {
  shared('production');
  expect(process.prependOnceListener).toHaveBeenCalledTimes(2);
  processState.service = null;
  vi.stubEnv('NEXT_PHASE', 'phase-production-build');
  const getCluster = shared('production');
  expect(process.prependOnceListener).toHaveBeenCalledTimes(2);
  await getCluster.liveness();
  await getCluster.liveness();
  expect(process.prependOnceListener).toHaveBeenCalledTimes(4);
});

it('a member that waits for the others is live but not ready, and its close is no failure', async () => {
  const getCluster = shared('production', { id: 'a', endpoints: await endpointsOf('a', 'b', 'c') });
  const starting = getCluster();
  expect(await getCluster.readiness()).toEqual({ ok: false, status: 503, reason: 'the member is starting' });
  expect(await getCluster.liveness()).toMatchObject({ status: 200 });
  await getCluster.close();
  await expect(starting).rejects.toThrow(Closed);
  expect(process.exit).not.toHaveBeenCalled();
});

it('`onStarted` can use the shared service, and its error is a failure', async () => {
  const onFailure = vi.fn();
  const getCluster = shared('production', { onFailure, onStarted: () => getCluster().then(throwBug) });
  const cluster = await getCluster();
  await vi.waitUntil(() => onFailure.mock.calls.length > 0, 60_000);
  await expect(getCluster()).rejects.toThrow('a bug');
  await expect(cluster.kv.get('key')).rejects.toThrow(Closed);
});

describe('in production', () => {
  it.each([
    [{ handleSignals: true }, 'handles signals itself'],
    [{ onStart() {} }, 'onStarted'],
    [{ onFailure: 'exit' }, 'expected a function'],
  ])('the options %o end the process', async (options, problem) => {
    const getCluster = shared('production', options);
    await expect(getCluster()).rejects.toThrow(problem);
    expect(process.exit).toHaveBeenCalledExactlyOnceWith(1);
    expect(getCluster.lines).toEqual([expect.stringMatching(`exit code 1: [^]*${problem}`)]);
  });

  it('`onFailure` replaces the exit, and the failure is final', async () => {
    const onFailure = vi.fn();
    const getCluster = shared('production', { module: FAILING, onFailure });
    await Promise.allSettled([(await getCluster()).machine().propose(1)]);
    await vi.waitUntil(() => onFailure.mock.calls.length > 0, 60_000);
    await expect(getCluster()).rejects.toBe(onFailure.mock.calls[0][0]);
    expect([await getCluster.readiness(), await getCluster.liveness()]).toMatchObject([
      { status: 503 },
      { status: 503, reason: expect.stringContaining('a bug') },
    ]);
    expect(process.exit).not.toHaveBeenCalled();
  });

  it('an error of `onFailure` ends the process', async () => {
    await Promise.allSettled([shared('production', { role: 'none', onFailure: throwBug })()]);
    await new Promise(setImmediate);
    expect(process.exit).toHaveBeenCalledExactlyOnceWith(1);
  });

  it.each(['during', 'before'])(
    'a group that is isolated %s a call of `onStarted` is logged, and is no failure',
    async (when) => {
      async function onStarted(cluster) {
        if (when === 'before') await Promise.allSettled([cluster.machine().propose(1)]);
        await cluster.machine().propose(1);
      }
      const getCluster = shared('production', { module: FAILING, onGroupFailure: 'isolate', onStarted });
      await getCluster();
      await vi.waitUntil(() => getCluster.lines.join().includes('`onStarted`'), 60_000);
      expect(getCluster.lines.at(-1)).toContain('`onStarted` did not finish');
      await (await getCluster()).kv.put('key', 1);
      expect(process.exit).not.toHaveBeenCalled();
    },
  );

  it('an error of `onStarted` ends the process while no group is isolated', async () => {
    await shared('production', { onGroupFailure: 'isolate', onStarted: throwBug })();
    await vi.waitUntil(() => vi.mocked(process.exit).mock.calls.length > 0, 60_000);
  });

  it('a close during `onStarted` is silent', async () => {
    const onStarted = vi.fn((cluster) => cluster.close().then(() => cluster.kv.get('key')));
    const getCluster = shared('production', { onStarted });
    await getCluster();
    await expect(onStarted.mock.results[0].value).rejects.toThrow(Closed);
    await new Promise(setImmediate);
    expect([getCluster.lines, vi.mocked(process.exit).mock.calls]).toEqual([[], []]);
  });

  it('an isolated group and a direct close are no failures', async () => {
    const getCluster = shared('production', { module: FAILING, onGroupFailure: 'isolate' });
    const cluster = await getCluster();
    await Promise.allSettled([cluster.machine().propose(1)]);
    await vi.waitUntil(() => getCluster.lines.join().includes('The other groups keep running'), 60_000);
    await (await getCluster()).kv.put('key', 1);
    await cluster.close();
    await new Promise(setImmediate);
    expect(process.exit).not.toHaveBeenCalled();
  });
});

describe('a directory that `next build` deletes', () => {
  it('is refused by `sharedService`, and by `start`, which says where the data is', async () => {
    const directory = join(temporaryFolder(), '.next/standalone/data');
    await expect(shared('development', { directory })()).rejects.toThrow(/directory: .*`next build` deletes/);
    expect(existsSync(directory)).toBe(false);
    mkdirSync(join(directory, 'raft'), { recursive: true });
    await expect(started({ directory })).rejects.toThrow(/`next build` deletes.*this member's data is in/s);
  });

  it('is recognized under another `distDir` and through a link, but not by a similar name', () => {
    const root = temporaryFolder();
    for (const folder of ['out/standalone', '.next/standalone', 'volume'])
      mkdirSync(join(root, folder), { recursive: true });
    for (const name of ['BUILD_ID', 'required-server-files.json']) writeFileSync(join(root, 'out', name), '');
    symlinkSync(join(root, '.next/standalone'), join(root, 'current'), 'junction');
    symlinkSync(join(root, 'volume'), join(root, '.next/standalone/linked'), 'junction');
    const paths = ['out/standalone/data', 'current/data', 'data', '.next-data', '.next/standalone/linked/n1'];
    expect(paths.filter((path) => deletedByBuild(join(root, path)) !== null)).toEqual(paths.slice(0, 2));
  });
});
