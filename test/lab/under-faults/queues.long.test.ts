import { CommandRefused, cell, defineStateMachine, queue, table } from 'kontiki';
import { fc, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';

const failureOf = (test) =>
  test.then(
    () => expect.fail('the test passed'),
    ({ message }) => message,
  );
const replayIn = (message) => /replay: '([^']+)'/.exec(message)[1];

const releaseShards = (db, lease) => {
  for (const { id } of db.shards.list({ index: 'lease', prefix: [lease] })) db.shards.delete(id);
  db.ended.put({ lease });
};

/** Each order has a task until `ship` has stored its parcel. Leases own shards. */
function shop({ commands, ...others } = {}) {
  return defineStateMachine({
    tables: {
      orders: table((order) => order.id),
      parcels: table((parcel) => parcel.id),
      shipping: queue(),
      shards: table((shard) => shard.id, { lease: (shard) => shard.lease }),
      ended: table((row) => row.lease),
    },
    commands: {
      order(db, id) {
        if (db.orders.get(id) !== undefined) throw new CommandRefused('ordered');
        db.orders.put({ id, task: db.shipping.add(id, { when: id % 2 }) });
      },
      ship(db, _, { token }) {
        const { id, payload } = db.shipping.current();
        db.parcels.put({ id: payload, token });
        db.shipping.delete(id);
      },
      take(db, id, { lease, token }) {
        if (lease === null || db.shards.get(id) !== undefined) throw new CommandRefused('taken');
        db.shards.put({ id, lease, token });
      },
      ...commands,
    },
    leaseEnded: releaseShards,
    ...others,
  });
}

const options = {
  commands: { order: fc.nat(20), ship: fc.constant(null), take: fc.nat(3) },
  invariant: (db) =>
    db.orders.list().every(({ id, task }) => !db.parcels.get(id) !== !db.shipping.get(task)) &&
    db.shards.list().every(({ lease }) => db.ended.get(lease) === undefined),
};

it('a correct definition with a queue and leases passes without further options', async () => {
  const report = await underFaults({ stateMachine: shop(), ...options });
  expect(report).toMatchObject({ clusters: 3 });
  expect(report.warnings).toBeUndefined();
});

it('a command may complete its task in a helper', async () => {
  const complete = (tasks) => {
    const task = tasks.current();
    tasks.delete(task.id);
    return task;
  };
  const ship = (db) => void db.parcels.put({ id: complete(db.shipping).payload });
  await underFaults({ stateMachine: shop({ commands: { ship } }), ...options, seed: 1, runs: 1 });
});

it('a command may complete a recurring task, and add it again under its id', async () => {
  const stateMachine = defineStateMachine({
    tables: { series: table((row) => row.id), reports: queue() },
    commands: {
      schedule: (db) => void db.series.put({ id: db.reports.add(null, { id: 'sales' }) }),
      repeat(db) {
        const { id } = db.reports.current();
        db.reports.delete(id);
        db.reports.add(null, { id });
      },
    },
  });
  const commands = { schedule: fc.constant(null), repeat: fc.constant(null) };
  const invariant = (db) => db.reports.size === db.series.size;
  await underFaults({ stateMachine, commands, invariant, seed: 1, runs: 1 });
});

describe.each(['long', 'cluster'])('in the cases of the kind %s', (kind) => {
  it('tasks are claimed, succeed, fail and die, and leases end', async () => {
    const seen = new Set();
    const stateMachine = defineStateMachine({
      tables: { mail: queue(), ended: table((row) => row.lease) },
      commands: { add: (db, payload) => db.mail.add(payload) },
      leaseEnded: (db, lease) => void db.ended.put({ lease }),
    });
    const invariant = (db, before) => {
      for (const { state, error } of db.mail.list())
        seen.add(error && state === 'waiting' ? 'failed' : state);
      if (db.mail.size < before.mail.size) seen.add('succeeded');
      if (db.ended.size > 0) seen.add('ended');
    };
    for (let seed = 1; seed <= 8 && seen.size < 6; seed += 1)
      await underFaults({
        stateMachine,
        commands: { add: fc.nat() },
        invariant,
        replay: withRelease(`${kind}:${seed}`),
      });
    expect(seen).toEqual(new Set(['waiting', 'running', 'succeeded', 'failed', 'dead', 'ended']));
  });
});

it('a bug in a command that needs a task is found, shrunk and replayed', async () => {
  function ship(db) {
    const { id, payload, attempts } = db.shipping.current();
    if (attempts === 1) db.parcels.put({ id: payload });
    db.shipping.delete(id);
  }
  const given = { stateMachine: shop({ commands: { ship } }), ...options };
  const message = await failureOf(underFaults(given));
  expect(message).toMatch(/\d\. shipping.work\(\) \[takes a lease]/);
  expect(message).toMatch(/\d\. shipping.work\(\) \[claims up to \d]/);
  expect(message).toMatch(/\d\. ship\(null\) through the task '[\da-f-]{36}' of shipping/);
  expect(await failureOf(underFaults({ ...given, replay: replayIn(message) }))).toMatch(
    /ship\(null\) through/,
  );
});

it('a bug that needs a dead task is found', async () => {
  const stateMachine = defineStateMachine({
    tables: { mail: queue(), pending: table((row) => row.id) },
    commands: {
      // This handler forgets that `add` replaces a dead task.
      remind(db, id) {
        if (db.mail.get(id) === undefined) db.mail.add(id, { id });
        if (db.mail.get(id).state === 'dead') throw new Error('the reminder is not sent');
      },
    },
  });
  const message = await failureOf(underFaults({ stateMachine, commands: { remind: fc.constant('a') } }));
  expect(message).toContain("mail.work() [the task 'a' fails until it is dead]");
});

describe('groups and `taskEnded`', () => {
  /** Each group remembers the payload of the task that has ended last. */
  const tenants = (settings, onEnd = (_outcome) => {}) =>
    defineStateMachine({
      tables: { jobs: queue(settings), added: cell(0), last: cell([0, 0]), isInOrder: cell(true) },
      commands: { add: (db, group) => db.jobs.add(db.added.set(db.added.get() + 1), { group: `${group}` }) },
      taskEnded(db, { task, outcome }) {
        onEnd(outcome);
        if (db.last.get()[task.group] > task.payload) db.isInOrder.set(false);
        db.last.set(db.last.get().with(Number(task.group), task.payload));
      },
    });
  const test = (stateMachine, invariant?) =>
    underFaults({ stateMachine, commands: { add: fc.nat(1) }, runs: 1, invariant });
  const isInOrder = (db) => db.isInOrder.get();
  const runsOneOfEach = (db) => {
    const running = db.jobs.list({ index: 'state', prefix: ['running'] });
    return new Set(running.map(({ group }) => group)).size === running.length;
  };

  it.each([
    [{ ordered: true }, isInOrder],
    [{ groupConcurrency: 1 }, runsOneOfEach],
  ])('an invariant that needs %o holds only with that option', async (settings, invariant) => {
    await test(tenants(settings), invariant);
    expect(await failureOf(test(tenants({}), invariant))).toContain(
      'the invariant is broken, after jobs.work()',
    );
  });

  it.each(['succeeded', 'dead'])('a `taskEnded` that throws for the outcome %s is found', async (thrower) => {
    const stateMachine = tenants({}, (outcome) => {
      if (outcome === thrower) throw new TypeError('a bug');
    });
    expect(await failureOf(test(stateMachine))).toMatch(
      /`taskEnded` failed with TypeError: a bug, at .*queues\.long/,
    );
  });
});

it('a `leaseEnded` that releases only one row is found', async () => {
  function leaseEnded(db, lease) {
    for (const { id } of db.shards.list({ index: 'lease', prefix: [lease], limit: 1 })) db.shards.delete(id);
    db.ended.put({ lease });
  }
  const message = await failureOf(underFaults({ stateMachine: shop({ leaseEnded }), ...options }));
  expect(message.match(/\d\. take\(\d\) through the lease \d+/g)).toHaveLength(2);
  expect(message).toMatch(/the expiry of the lease \d+|lease.revoke\(\)/);
});

it.each([TypeError, CommandRefused])('a `leaseEnded` that throws %o is found', async (Thrown) => {
  function leaseEnded(db, lease) {
    if (db.shards.size > 0) throw new Thrown('still owned');
    releaseShards(db, lease);
  }
  const message = await failureOf(underFaults({ stateMachine: shop({ leaseEnded }), ...options }));
  expect(message).toMatch(/the end of a lease failed with .*still owned/);
});

it.each(['writes', 'commands'])(
  'a deploy may add a queue and leases to a definition that replicates %s',
  (replicate) => {
    const previous = defineStateMachine({
      replicate,
      tables: { orders: table((order) => order.id) },
      commands: { ping() {} },
    });
    const isChangeover = replicate === 'commands';
    return underFaults({
      ...options,
      stateMachine: shop({
        commands: { ping() {} },
        replicate: 'writes',
        ...(isChangeover && { versions: { 2: { commands: ['order', 'ship', 'take'] } } }),
      }),
      previous,
      runs: 1,
      commands: { ...options.commands, ping: fc.constant(null) },
    });
  },
);
