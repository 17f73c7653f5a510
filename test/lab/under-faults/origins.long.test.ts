import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { isInCluster } from './in-cluster.ts';

const tables = { orders: table((order) => order.id) };
const id = fc.nat(2);
const define = (commands, more = {}) =>
  defineStateMachine({ replicate: 'writes', tables, commands, ...more });
const failureOf = (test) =>
  test.then(
    () => expect.fail('the test passed'),
    ({ message }) => message,
  );
const ALL = [null, 'web', 'worker'].flatMap((caller) =>
  [null, 'ann', 'bob'].map((user) => `${caller}/${user}`),
);

/** The handler stores its origin, so that the invariant can see it. */
const noting = (more = {}) =>
  define({ add: (db, id, { caller, user }) => db.orders.put({ id, origin: `${caller}/${user}` }) }, more);

async function originsSeen(stateMachine, replay, options = {}) {
  const seen = new Set();
  const invariant = (db) => db.orders.list().forEach(({ origin }) => void seen.add(origin));
  await underFaults({
    stateMachine,
    commands: { add: id },
    invariant,
    replay: withRelease(replay),
    ...options,
  });
  return seen;
}

describe.each(['long:1', 'cluster:1'])('the handlers of %s', (replay) => {
  it('see every default caller with every default user', async () => {
    expect(await originsSeen(noting(), replay)).toEqual(new Set(ALL));
  });

  it('see only the names of the options', async () => {
    const seen = await originsSeen(noting(), replay, { callers: ['shop'], users: ['admin', null] });
    expect(seen).toEqual(new Set(['shop/admin', 'shop/null']));
  });

  it('see no origin if the commands are replayed', async () => {
    expect(await originsSeen(noting({ replicate: 'commands' }), replay)).toEqual(new Set(['null/null']));
  });
});

it.each([
  ['a constant', {}, fc.constant(1)],
  ['a function of the tables', {}, fc.constant((db) => db.orders.size % 3)],
  ['an asynchronous schema', { inputs: { add: z.number().refine(async () => true) } }, id],
])('a call whose input has %s gets every origin', async (_, more, add) => {
  expect(await originsSeen(noting(more), 'long:1', { commands: { add } })).toEqual(new Set(ALL));
});

it("finds that a user can take another's order, shows who called, and replays that", async () => {
  const options = {
    stateMachine: define({ place: (db, id, { user }) => db.orders.put({ id, user }) }),
    commands: { place: id },
    invariant: (db, before) => before.orders.list().every(({ id, user }) => db.orders.get(id).user === user),
    users: ['ann', 'bob'],
    callers: ['web'],
  };
  const message = await failureOf(underFaults({ ...options, seed: 1 }));
  const calls = message.match(/\d\. place\(\d\) by the caller 'web' for the user '\w+'/g);
  expect(calls.map((call) => call.slice(-4, -1)).sort()).toEqual(['ann', 'bob']);
  const [, replay] = /replay: '(.*?)'/.exec(message);
  expect(await failureOf(underFaults({ ...options, replay }))).toContain(calls[1]);
  const { warnings } = await underFaults({ ...options, users: ['ann'], replay });
  expect(warnings).toHaveLength(1);
});

it('a query sees its user, and its failure shows that user', async () => {
  const mine = (_db, _input, { user }) => (user === 'bob' ? user.orders.length : 0);
  const stateMachine = define({ add: (db, id) => db.orders.put({ id }) }, { queries: { mine } });
  const test = underFaults({ stateMachine, commands: { add: id }, queries: { mine: id }, seed: 1 });
  expect(await failureOf(test)).toMatch(/the query mine\(\d\).* for the user 'bob' threw TypeError/);
});

it('a query may answer with its whole meta', async () => {
  const queries = { all: (_db, _input, meta) => meta, copy: (_db, _input, meta) => structuredClone(meta) };
  const stateMachine = define({ add: (db, id) => db.orders.put({ id }) }, { queries });
  for (const name of Object.keys(queries))
    await underFaults({
      stateMachine,
      commands: { add: id },
      queries: { [name]: id },
      replay: withRelease('alone:1:0'),
    });
});

it.each([
  ['without a cluster', () => true],
  ['in a cluster', isInCluster],
])('a failure %s shows no origin if no handler has read one', async (_, hasBug) => {
  const add = (db, id, meta) => (hasBug(meta) && db.orders.size > 1 ? db.lost.size : db.orders.put({ id }));
  const test = underFaults({ stateMachine: define({ add }), commands: { add: id }, seed: 1, runs: 1 });
  const message = await failureOf(test);
  expect(message).toContain('add(');
  expect(message).not.toMatch(/by the caller|for the user/);
});

it('names the options if a handler refuses every drawn user', async () => {
  const stateMachine = define({
    add(db, id, { user }) {
      if (user !== 'admin') throw new CommandRefused('only for the admin');
      db.orders.put({ id });
    },
  });
  const test = underFaults({ stateMachine, commands: { add: id }, seed: 1, runs: 0 });
  expect(await failureOf(test)).toContain('The options callers and users name others');
});

it.each([{ callers: [] }, { callers: ['a b'] }, { users: [''] }, { users: [undefined] }, { users: 'ann' }])(
  'refuses %j',
  async (options) => {
    const test = underFaults({ stateMachine: noting(), commands: { add: id }, ...options });
    expect(await failureOf(test)).toContain(`${Object.keys(options)}: expected a list`);
  },
);
