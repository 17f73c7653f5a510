import { text } from 'node:stream/consumers';
import { cell, defineStateMachine } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withRelease } from '../../../lab/support/replay-release.ts';
import { STANDALONE_UNTIL, TimeShares } from '../../../lab/under-faults/time-shares.ts';
import { isInCluster } from './in-cluster.ts';

const UNLIMITED_MS = 600_000;

interface Bug {
  readonly limit: number;
  /** Whether the invariant finds a total above the limit. Otherwise the handler throws. */
  readonly isInInvariant?: boolean;
  readonly needsCluster?: boolean;
}

function test({ limit, isInInvariant = false, needsCluster = false }: Bug, options: object) {
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { total: cell(0) },
    commands: {
      add(db, amount: number, meta) {
        const isBroken =
          db.total.set(db.total.get() + amount) > limit && (!needsCluster || isInCluster(meta));
        if (isBroken && !isInInvariant) throw new Error(crypto.randomUUID());
      },
    },
    queries: {},
  });
  const commands = { add: fc.integer({ min: -30, max: 99 }) };
  const invariant = (db) => !isInInvariant || db.total.get() <= limit;
  return underFaults({ stateMachine, commands, invariant, runs: 0, ...options }).then(
    () => 'passed',
    ({ message }) => message.replace(/Found after.*?\. /, ''),
  );
}

const replayOf = (message: string): string => /replay: '(.*)'/.exec(message)?.[1] ?? 'none';

/** Returns the message of a test whose time is used up after it has asked for it so many times. */
async function cutShort(asks: number, bug: Bug, options: object): Promise<string> {
  let left = asks;
  const spy = vi
    .spyOn(TimeShares.prototype, 'remainingMs')
    .mockImplementation(() => (left-- > 0 ? UNLIMITED_MS : 0));
  onTestFinished(() => spy.mockRestore());
  const message = await test(bug, options);
  spy.mockRestore();
  return message;
}

it.each([
  ['a random sequence', { limit: 150 }, { seed: 1 }, 0, /^alone:1:\d+(:\d+)*\/t/],
  ['a long sequence', { limit: 900 }, { replay: 'long:1' }, 0, /^long:1\/p[\d:]+\.t[^0]/],
  ['a large state', { limit: 9000, isInInvariant: true }, { replay: 'large:1:400' }, 0, /^large:1:\d+\/t0#/],
  [
    "a cluster's commands",
    { limit: 900, isInInvariant: true },
    { replay: 'cluster:1' },
    0,
    /^cluster:1\/p[\d:]+\.t/,
  ],
  ['a cluster', { limit: 900, needsCluster: true }, { replay: 'cluster:1' }, 10, /^cluster:1\/c\d/],
])(
  'the replay of %s repeats its message, with more time or with less',
  async (_, bug, options, asks, form) => {
    const smallest = await test(bug, { ...options, timeMs: UNLIMITED_MS });
    const larger = await cutShort(asks, bug, options);
    expect(replayOf(smallest)).toMatch(form);
    expect(larger).not.toBe(smallest);
    for (const first of [smallest, larger]) {
      const replay = replayOf(first);
      for (const timeMs of [1, UNLIMITED_MS]) expect(await test(bug, { replay, timeMs })).toBe(first);
    }
  },
);

it('a replay passes once the bug is fixed, and finds a bug that only the drawn case still has', async () => {
  const replay = replayOf(await test({ limit: 200 }, { replay: 'long:1', timeMs: UNLIMITED_MS }));
  expect(await test({ limit: Infinity }, { replay })).toBe('passed');
  expect(await test({ limit: 900 }, { replay })).toContain('threw');
});

it('the replay of a drawn sequence runs it even if no time is left', async () => {
  expect(await cutShort(0, { limit: 1 }, { replay: 'alone:1:0' })).toContain('threw');
});

it('the sequences that continue after the clusters are those for which the time was too short', async () => {
  const run = () => test({ limit: 250 }, { seed: 3, timeMs: UNLIMITED_MS });
  const uninterrupted = await run();
  expect(replayOf(uninterrupted)).toMatch(/^alone:3:[1-9]/);
  const remainingMs = vi
    .spyOn(TimeShares.prototype, 'remainingMs')
    .mockImplementation((share) => (share === STANDALONE_UNTIL ? 0 : UNLIMITED_MS));
  onTestFinished(() => remainingMs.mockRestore());
  expect(await run()).toBe(uninterrupted);
  expect(remainingMs).toHaveReturnedWith(0);
});

it('a replay whose shrunk case no longer exists runs the drawn one', async () => {
  expect(await test({ limit: 900 }, { replay: 'long:1/p0:99999:1.t0', timeMs: 1 })).toContain('threw');
});

it("a cluster's replay ignores a field that only counts a replica's snapshots, as the whole test does", async () => {
  class Counter {
    total = 0;
    snapshots = 0;
    apply(amount: number) {
      this.total += amount;
    }
    query() {}
    snapshot() {
      this.snapshots += 1;
      return [Buffer.from(String(this.total))];
    }
    async restore(chunks) {
      this.total = Number(await text(chunks));
    }
  }
  const options = {
    stateMachine: () => new Counter(),
    commands: fc.nat(5),
    replay: withRelease('cluster:1'),
    timeMs: 1,
  };
  expect(await underFaults(options)).toMatchObject({ clusters: 1 });
});
