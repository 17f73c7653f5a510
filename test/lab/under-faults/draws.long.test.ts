import { cell, defineStateMachine, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { defaultScenario } from '../../../lab/user-tests/under-faults/cluster/search-clusters.ts';

const HOUR_MS = 3_600_000;
const none = fc.constant(undefined);
const outcomeOf = (options: object): Promise<string> =>
  underFaults({ seed: 1, runs: 0, ...options } as never).then(
    () => 'passed',
    ({ message }) => message,
  );
const commandsIn = (message: string): string[] => message.match(/(?<=^ +\d+\. )\w+/gm) ?? [];

describe.each(['writes', 'commands'] as const)('with replicate: %s', (replicate) => {
  it('some pause lies between one and ten hours, and idle commands are removed from its failure', async () => {
    const stateMachine = defineStateMachine({
      replicate,
      tables: { lastAt: cell(0) },
      commands: {
        visit(db, _input, { stamp }) {
          const idleMs = stamp.time - db.lastAt.get();
          if (idleMs > HOUR_MS && idleMs < 10 * HOUR_MS) throw new Error('a stale session');
          db.lastAt.set(stamp.time);
        },
        ping() {},
      },
    });
    const message = await outcomeOf({ stateMachine, commands: { visit: none, ping: none } });
    expect(commandsIn(message)).toEqual(['visit', 'visit']);
  });

  it('some pause ends just before a timer is due', async () => {
    const stateMachine = defineStateMachine({
      replicate,
      tables: { dueAt: cell(0) },
      commands: {
        hold(db, _input, { stamp, timers }) {
          const leftMs = db.dueAt.get() - stamp.time;
          if (leftMs > 0.099 * HOUR_MS && leftMs < 0.101 * HOUR_MS) throw new Error('a late renewal');
          db.dueAt.set(stamp.time + 10 * HOUR_MS);
          timers.set('expire', 'hold', 10 * HOUR_MS);
        },
      },
      timers: { expire() {} },
    });
    expect(await outcomeOf({ stateMachine, commands: { hold: none } })).toContain('a late renewal');
  });

  const counter = (onReset: (db) => unknown) =>
    defineStateMachine({
      replicate,
      tables: { total: cell(0) },
      commands: {
        add(db, _input, { timers }) {
          db.total.set(db.total.get() + 1);
          timers.set('reset', 'all', 0);
        },
      },
      timers: { reset: onReset },
    });

  it.each([
    ['a timer that lowers a counter', (db) => db.total.set(0), 1, /broken, after the timer reset/],
    ['a command that a timer follows', () => {}, 0, /broken, after add/],
    ['no step of correct code', (db) => db.total.set(db.total.get() + 1), 1, /^passed$/],
  ])('an invariant that reads the previous tables blames %s', async (_, onReset, riseMax, expected) => {
    const invariant = (db, before) => {
      const rise = db.total.get() - before.total.get();
      return rise >= 0 && rise <= riseMax;
    };
    const options = { stateMachine: counter(onReset), commands: { add: none }, invariant, runs: 1 };
    expect(await outcomeOf(options)).toMatch(expected);
  });
});

it("a definition's table grows although another command empties it", async () => {
  const stateMachine = defineStateMachine({
    tables: { items: table(({ id }: { id: number }) => id) },
    commands: { add: (db) => db.items.put({ id: db.items.size }), clear: (db) => db.items.clear() },
  });
  const options = {
    stateMachine,
    commands: { add: none, clear: none },
    invariant: (db) => db.items.size < 25,
  };
  expect(commandsIn(await outcomeOf(options))).toEqual(Array(25).fill('add'));
});

it('a hand-written state grows although another kind of command empties it', async () => {
  const stateMachine = () => ({
    size: 0,
    apply({ type }) {
      this.size = type === 'add' ? this.size + 1 : 0;
    },
    query() {},
  });
  const commands = fc.record({ type: fc.constantFrom('add', 'clear') });
  expect(await outcomeOf({ stateMachine, commands, invariant: ({ size }) => size < 25 })).toContain('25. ');
});

it('consecutive clusters fail over by timeout and by evidence', () => {
  const reported = [2, 3].map((seed) => defaultScenario(3, seed).cluster.failover?.crashesReportedPerMille);
  expect(reported).toEqual([0, undefined]);
});

it.each([1, 2, 3, 4, 5])(
  'a pattern that keeps a position is not blamed on the query, with seed %i',
  async (seed) => {
    const address = /\S+@\S+/g;
    const stateMachine = () => ({ apply: (text: string) => address.test(text), query: () => 0 });
    const message = await outcomeOf({ stateMachine, commands: fc.constantFrom('a@b', 'none'), seed });
    expect(message).toContain('This rule was violated');
    expect(message).not.toContain('query() changes');
  },
);
