import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';

const WARNING = [expect.stringContaining('no longer gives the values that failed')];
const amounts = (max: number) => fc.integer({ min: 1, max });

/** The bug is a total above 60. Its fix refuses the command, which also changes the tables that functions see. */
function counter({ isFixed = false, versions = {} } = {}) {
  return defineStateMachine({
    replicate: 'writes',
    ...versions,
    tables: { total: cell(0) },
    commands: {
      add(db, amount: number) {
        if (db.total.set(db.total.get() + amount) > 60 && isFixed) throw new CommandRefused('too much');
      },
    },
    queries: {},
  });
}

const test = (add, options: object) =>
  underFaults({
    stateMachine: counter(),
    commands: { add },
    invariant: (db) => db.total.get() <= 60,
    ...options,
  });

const replayOf = (failing: Promise<unknown>): Promise<string> =>
  failing.then(
    () => 'passed',
    ({ message }) => /replay: '(.*)'/.exec(message)?.[1] ?? message,
  );

const failureOf = (drawn: string, add) => replayOf(test(add, { replay: drawn, timeMs: 200 }));

async function warningsAfterFix(replay: string, add, options = {}) {
  return (await test(add, { stateMachine: counter({ isFixed: true }), replay, timeMs: 50, ...options }))
    .warnings;
}

describe.each(['alone:1:0', 'long:1', 'large:1:40', 'cluster:1'])('the replay of %s', (drawn) => {
  it.each([
    ['values', amounts],
    ['functions of the tables', (max) => amounts(max).map((amount) => (db) => amount + (db.total.get() % 2))],
  ])('warns about other %s, and not about a fixed handler', async (_, inputs) => {
    const replay = await failureOf(drawn, inputs(50));
    expect(replay).toMatch(/\/.*#[\da-f]{8}@/);
    expect(await warningsAfterFix(replay, inputs(50))).toBeUndefined();
    expect(await warningsAfterFix(replay.replace(/\/[^#]*/, ''), inputs(50))).toBeUndefined();
    expect(await warningsAfterFix(replay, inputs(5))).toEqual(WARNING);
    expect(await warningsAfterFix(replay.replace(/#[^@]*/, ''), inputs(50))).toBeUndefined();
  });
});

it.each([
  ['constantFrom', (last) => fc.constantFrom(9, last).map((amount) => () => amount)],
  [
    'oneof',
    (last) =>
      fc.oneof(
        fc.constant(() => 9),
        fc.constant(last).map((amount) => () => amount),
      ),
  ],
  ['chain', (last) => fc.nat(3).chain(() => fc.constant(last).map((amount) => () => amount))],
  [
    'two maps',
    (last) =>
      fc
        .constant(last)
        .map((amount) => () => amount)
        .map((get) => () => get()),
  ],
])('the fingerprint sees the values behind a function from %s', async (_, inputs) => {
  const replay = await failureOf('long:1', inputs(20));
  expect(await warningsAfterFix(replay, inputs(20))).toBeUndefined();
  expect(await warningsAfterFix(replay, inputs(21))).toEqual(WARNING);
});

it("a cluster's fingerprint covers its faults and replicas, but not the activation of a new version", async () => {
  const replay = await failureOf('cluster:1', amounts(50));
  expect(await warningsAfterFix(replay, amounts(50), { faults: [] })).toEqual(WARNING);
  expect(await warningsAfterFix(replay, amounts(50), { replicas: 5 })).toEqual(WARNING);
  const stateMachine = counter({ isFixed: true, versions: { versions: { 2: {} } } });
  expect(await warningsAfterFix(replay, amounts(50), { stateMachine })).toBeUndefined();
});

it('the fingerprint is of the input, and not of what a schema makes of it', async () => {
  const input = {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: (amount) => ({ value: { amount, id: Math.random() } }),
    },
  };
  const stateMachine = defineStateMachine({
    replicate: 'writes',
    tables: { total: cell(0) },
    inputs: { add: input },
    commands: { add: (db, { amount }) => db.total.set(db.total.get() + amount) },
    queries: {},
  });
  const replay = await replayOf(test(amounts(50), { stateMachine, seed: 1 }));
  const options = { stateMachine, replay, invariant: () => true, timeMs: 50 };
  expect(await test(amounts(50), options)).not.toHaveProperty('warnings');
});

it("a hand-written state machine's replay warns too", async () => {
  const run = (limit: number, max: number, options: object) =>
    underFaults({
      stateMachine: () => ({
        total: 0,
        apply({ by }) {
          this.total += by;
        },
        query: () => 0,
      }),
      commands: fc.record({ by: amounts(max) }),
      invariant: ({ total }) => total <= limit,
      timeMs: 50,
      ...options,
    });
  const replay = await replayOf(run(900, 50, { replay: 'long:1' }));
  expect(await run(Infinity, 50, { replay })).not.toHaveProperty('warnings');
  expect(await run(900, 5, { replay })).toHaveProperty('warnings', WARNING);
});
