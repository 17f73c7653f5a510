import { text } from 'node:stream/consumers';
import { cell, defineStateMachine } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { Budget } from '../../../lab/user-tests/under-faults/budget.ts';
import { isInCluster } from './in-cluster.ts';

const UNLIMITED_MS = 600_000;

interface Bug {
  readonly limit: number;
  /** Whether the invariant finds a total above the limit. Otherwise the handler throws. */
  readonly isInInvariant?: boolean;
  /** Whether a query throws instead. A large state notices that only some commands later, and so has a case to shrink. */
  readonly isInQuery?: boolean;
  readonly needsCluster?: boolean;
}

function test(
  { limit, isInInvariant = false, isInQuery = false, needsCluster = false }: Bug,
  options: object,
) {
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { total: cell(0) },
    commands: {
      add(db, amount: number, meta) {
        const isBroken =
          db.total.set(db.total.get() + amount) > limit && (!needsCluster || isInCluster(meta));
        if (isBroken && !isInInvariant && !isInQuery) throw new Error(crypto.randomUUID());
      },
    },
    queries: {
      check(db) {
        if (db.total.get() > limit) throw new Error('above the limit');
      },
    },
  });
  const commands = { add: fc.integer({ min: -30, max: 99 }) };
  const invariant = (db) => !isInInvariant || db.total.get() <= limit;
  return underFaults({
    stateMachine,
    commands,
    ...(isInQuery && { queries: { check: fc.constant(null) } }),
    invariant,
    runs: 0,
    ...options,
  }).then(
    () => 'passed',
    ({ message }) => message.replace(/Found after.*?\. /, ''),
  );
}

const replayOf = (message: string): string => /replay: '(.*)'/.exec(message)?.[1] ?? 'none';

/** Returns the message of a test whose shrinking ends after it has tried one case. */
async function cutShort(bug: Bug, options: object): Promise<string> {
  const spy = vi.spyOn(Budget.prototype, 'spend').mockImplementation(function (this: Budget) {
    Object.assign(this, { mayShrink: () => false });
  });
  onTestFinished(() => spy.mockRestore());
  const message = await test(bug, { ...options, timeMs: UNLIMITED_MS });
  spy.mockRestore();
  return message;
}

it.each([
  ['a random sequence', { limit: 150 }, { seed: 1 }, /^alone:1:\d+\/t/],
  ['a long sequence', { limit: 900 }, { replay: 'long:1' }, /^long:1\/t[^0]/],
  ['a large state', { limit: 9000, isInQuery: true }, { replay: 'large:1:400' }, /^large:1:\d+\/t0#/],
  ["a cluster's commands", { limit: 900, isInInvariant: true }, { replay: 'cluster:1' }, /^cluster:1\/t/],
  ['a cluster', { limit: 900, needsCluster: true }, { replay: 'cluster:1' }, /^cluster:1\/c\d/],
])('the replay of %s repeats its message, with more time or with less', async (_, bug, options, form) => {
  const smallest = await test(bug, { ...options, timeMs: UNLIMITED_MS });
  const larger = await cutShort(bug, options);
  expect(replayOf(smallest)).toMatch(form);
  expect(larger).not.toBe(smallest);
  for (const first of [smallest, larger]) {
    const replay = replayOf(first);
    for (const timeMs of [1, UNLIMITED_MS]) expect(await test(bug, { replay, timeMs })).toBe(first);
  }
});

it('a replay passes once the bug is fixed, and finds a bug that only the drawn case still has', async () => {
  const replay = replayOf(await test({ limit: 200 }, { replay: 'long:1', timeMs: UNLIMITED_MS }));
  expect(await test({ limit: Infinity }, { replay })).toBe('passed');
  expect(await test({ limit: 900 }, { replay })).toContain('threw');
});

it('a replay without its shrunk part reports the drawn case at once, and shrinks it only with `timeMs`', async () => {
  const lengthOf = async (options: object) =>
    (await test({ limit: 200 }, { replay: 'long:1', ...options })).match(/^ +\d+\. /gm)?.length;
  expect(await lengthOf({ timeMs: UNLIMITED_MS })).toBe(3);
  expect(await lengthOf({})).toBeGreaterThan(3);
  expect(replayOf(await test({ limit: 200 }, { replay: 'long:1' }))).toMatch(/^long:1\/t0#/);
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
