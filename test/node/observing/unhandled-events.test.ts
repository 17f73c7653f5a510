import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RaftNode } from '../../../src/index.ts';
import { singleNode } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';

const warnings: string[] = [];
const exitCode = process.exitCode;
beforeEach(() => {
  warnings.length = 0;
  process.exitCode = undefined;
  vi.spyOn(process, 'emitWarning').mockImplementation((warning) => {
    warnings.push(String(warning));
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = exitCode;
});

/**
 * Opens a node whose state machine throws on `bad`, and otherwise returns a result that cannot be encoded.
 */
async function open(changes: object = {}) {
  const node = await RaftNode.open<string, unknown, null, null>({
    ...singleNode('a'),
    stateMachine: {
      apply: (command) => {
        if (command === 'bad') throw new Error('cannot');
        return () => command;
      },
      query: () => null,
    },
    ...changes,
  });
  await node.waitForLeader();
  return node;
}

async function fail(node: Awaited<ReturnType<typeof open>>) {
  await expect(node.propose('bad')).rejects.toMatchObject({ outcomeKnown: false });
  await until(() => node.status().state === 'stopped');
  await node.close();
}

it('a replica that fails without a `stopped` listener emits a warning with advice and sets exit code 1', async () => {
  await fail(await open());
  expect(warnings).toEqual([
    expect.stringMatching(/^replica a stopped: .* entry 3 .*: cannot\. .*CommandRefused/),
  ]);
  expect(process.exitCode).toBe(1);
});

it('a snapshot for which the state machine throws undefined causes a process warning like any other snapshot failure', async () => {
  const snapshot = () => {
    throw undefined;
  };
  const node = await open({
    stateMachine: { apply: () => 1, query: () => null, snapshot, restore: async () => {} },
  });
  await node.propose('good');
  await node.snapshot().catch(() => {});
  expect(warnings).toEqual([
    expect.stringMatching(/^replica a failed to take a snapshot at entry 3, .*: undefined$/),
  ]);
  await node.close();
});

it('a replica that fails emits no process warning if it has a logger, and also sets no exit code if it has a `stopped` listener', async () => {
  const logged: string[] = [];
  const level = (_event: unknown, text: string) => logged.push(text);
  const logger = { child: () => ({ info() {}, warn: level, error: level, fatal: level }) };
  await fail(await open({ logger }));
  expect([warnings, logged, process.exitCode]).toEqual([[], ['stopped'], 1]);

  process.exitCode = undefined;
  const node = await open();
  node.on('stopped', () => {});
  await fail(node);
  expect([warnings, process.exitCode]).toEqual([[], undefined]);
});

it('closing a node causes no process warning, and a failing node does not overwrite a process exit code that is already set', async () => {
  await (await open()).close();
  expect([warnings, process.exitCode]).toEqual([[], undefined]);
  process.exitCode = 3;
  await fail(await open());
  expect(process.exitCode).toBe(3);
});

it('a failed snapshot causes a warning, because the log grows until one succeeds', async () => {
  const stateMachine = {
    apply: () => null,
    query: () => null,
    async restore() {},
    snapshot() {
      throw new Error('no state');
    },
  };
  const node = await open({ stateMachine, snapshots: { due: () => true, keepEntries: 0 } });
  await until(() => warnings.length > 0);
  await node.close();
  expect(warnings[0]).toMatch(
    /^replica a failed to take a snapshot at entry 1, and will not compact its log until a snapshot succeeds: no state/,
  );
});

it('several command results that cannot be stored in their session for retries cause only one process warning', async () => {
  const node = await open();
  const session = await node.session();
  for (const command of ['one', 'two'])
    expect((await session.propose(command)) as () => string).toBeTypeOf('function');
  await node.close();
  expect(warnings).toEqual([
    expect.stringMatching(/^replica a cannot store the result of entry 4 .*value is a function/),
  ]);
});
