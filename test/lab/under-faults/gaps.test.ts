import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { fc } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { underFaultsWithin } from '../../../lab/user-tests/under-faults/under-faults.ts';
import { briefly } from './briefly.ts';

const add = (db, amount: number) => db.total.set(db.total.get() + amount);
const refuse = (): never => {
  throw new CommandRefused('no');
};
const defined = (commands: object, queries = {}) =>
  defineStateMachine({ tables: { total: cell(0) }, commands: { add, ...commands }, queries });
const test = (options: object) => briefly({ commands: { add: fc.nat(9) }, seed: 1, runs: 0, ...options });
const dayOf = (time: number) => new Date(time % 2 === 0 ? time : Number.NaN).toISOString();

it.each<[string, string, RegExp, object]>([
  [
    'a command without an arbitrary',
    'refund',
    /refund was never called/,
    { stateMachine: defined({ refund: add }) },
  ],
  [
    'a command that always refuses',
    'add',
    /no call of add succeeded/,
    { stateMachine: defined({ add: refuse }) },
  ],
  [
    'a command that is always skipped',
    'add',
    /every call of add was skipped/,
    { stateMachine: defined({}), commands: { add: fc.constant(() => undefined) } },
  ],
  [
    'a query that always refuses',
    'find',
    /every call of the query find threw/,
    { stateMachine: defined({}, { find: refuse }), queries: { find: fc.nat() } },
  ],
  [
    "a query's RangeError",
    'RangeError',
    /the query day.* threw RangeError/,
    { stateMachine: defined({}, { day: (db) => dayOf(db.total.get()) }), queries: { day: fc.nat() } },
  ],
  [
    'a replayed command that depends on the time zone',
    'Date#getHours()',
    /Date#getHours\(\) depends on the time zone/,
    {
      stateMachine: defineStateMachine({
        replicate: 'commands',
        tables: { total: cell(0) },
        commands: { add: (db, at: number) => add(db, new Date(at).getHours()) },
      }),
    },
  ],
  [
    'a hand-written state machine that always refuses',
    'apply()',
    /every command was refused/,
    { stateMachine: () => ({ apply: refuse, query() {} }), commands: fc.nat() },
  ],
  [
    "a hand-written query's RangeError",
    'RangeError',
    /query\(1\) threw RangeError/,
    { stateMachine: () => ({ apply() {}, query: dayOf }), commands: fc.nat(), queries: fc.nat(1) },
  ],
])('%s fails the test, unless it is a declared gap', async (_, name, finding, options) => {
  const { message } = await test(options).catch((error) => error);
  expect(message).toMatch(finding);
  expect(message).toContain(`gaps: ['${name}']`);
  await expect(test({ ...options, gaps: ['another'] })).rejects.toThrow(finding);
  expect(await test({ ...options, gaps: [name] })).not.toHaveProperty('warnings');
});

it('a command that succeeds only in a rare state gets a longer search, and passes', async () => {
  const redeem = (db) => (db.total.get() < 40 ? refuse() : db.total.set(0));
  const options = { stateMachine: defined({ redeem }), commands: { add: fc.constant(4), redeem: fc.nat() } };
  const { sequences } = await underFaultsWithin({ ...options, seed: 1, runs: 0 }, { sequences: 5 });
  expect(sequences).toBeGreaterThan(5);
});

it('a query that refuses some inputs passes', async () => {
  const query = (key: number) => (key === 0 ? refuse() : key);
  const options = { stateMachine: () => ({ apply() {}, query }), commands: fc.nat(), queries: fc.nat(1) };
  expect(await test(options)).not.toHaveProperty('warnings');
});

it('a hand-written query fails the test if it throws, or if it always refuses', async () => {
  const withQuery = (query: (key: never) => unknown) =>
    briefly({
      stateMachine: () => ({ apply() {}, query }),
      commands: fc.nat(),
      queries: fc.nat(),
      seed: 1,
      runs: 0,
    });
  await expect(withQuery((key: { a: { b: 1 } }) => key.a.b)).rejects.toThrow(/threw TypeError/);
  await expect(withQuery(refuse)).rejects.toThrow("gaps: ['query()']");
});
