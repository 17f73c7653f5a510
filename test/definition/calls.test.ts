import { runInNewContext } from 'node:vm';
import { CommandRefused, cell, defineStateMachine, RaftHost, RaftNode, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it } from 'vitest';
import { moduleWith, started } from '../service/support.ts';
import { failedStart, withCluster } from './cluster.ts';
import { hotel } from './hotel.ts';

const stay = { room: '101', nights: 2 };

/** Returns all that a caller can see of a refusal. */
async function refusal(call: Promise<unknown>) {
  const error = await call.then(expect.unreachable, (thrown) => thrown);
  expect(error.constructor).toBe(CommandRefused);
  return [error.message, error.details];
}

async function useHotel(target): Promise<void> {
  const desk = hotel.bind(target);
  const changes = desk.changed.subscribe();
  await changes.ready();
  const booking = { id: 'b1', ...stay, guests: [] };
  expect(await desk.hold(stay, { idempotencyKey: 'k', timeoutMs: 20_000 })).toStrictEqual(booking);
  expect(await desk.hold(stay, { idempotencyKey: 'k' })).toStrictEqual(booking);
  expect(await refusal(desk.hold(stay))).toStrictEqual(['101 is taken', { room: '101', since: new Date(5) }]);
  expect(await refusal(desk.booking('b2'))).toStrictEqual(['no such booking', { id: 'b2' }]);
  expect(await refusal(desk.pay(null))).toStrictEqual([
    'bookings.key must be a string, a number or a list of those',
    { reason: 'invalid-value', field: 'bookings.key' },
  ]);
  expect(await refusal(desk.hold({ ...stay, guests: ['Ada', 7] }))).toMatchObject([
    expect.stringMatching(/^input\.guests\[1\]: /),
    { reason: 'invalid-input', field: 'input.guests[1]', issues: [{ field: 'input.guests[1]' }] },
  ]);
  expect(await refusal(desk.byRoom(7))).toMatchObject([
    expect.any(String),
    { reason: 'invalid-input', field: 'input' },
  ]);
  for (const raw of [
    null,
    7,
    { name: 'hold' },
    [2, 'hold', stay],
    [1, 'hold'],
    [1, '', 1],
    [1, 'pay', 'b1', 'k', 0, 0],
  ])
    expect((await refusal(target.propose(raw)))[1]).toEqual({ reason: 'malformed' });
  expect((await refusal(target.propose([1, 'toString', 1])))[1]).toEqual({ reason: 'unknown-command' });
  // The refused hold has left no id, no timer and no event.
  await desk.pay('b1');
  expect((await desk.hold({ room: '102', nights: 1, ttlMs: 20 })).id).toBe('b2');
  const ids = [];
  for await (const { event } of changes) if (ids.push(event.id) === 3) break;
  expect(ids).toEqual(['b1', 'b2', 'b2']);
  expect(await desk.count(undefined, { consistency: 'local' })).toBe(1);
  const signal = AbortSignal.abort();
  await expect(desk.cancel('b1', { signal })).rejects.toMatchObject({ name: 'ProposalDropped' });
  await expect(desk.count(undefined, { signal })).rejects.toMatchObject({ name: 'ReadFailed' });
}

describe('every kind of caller gets the same results and refusals', () => {
  it('a leader', () => withCluster(hotel, (cluster) => useHotel(cluster.leader)));

  it('a follower', () => withCluster(hotel, (cluster) => useHotel(cluster.follower)));

  it('a client', () =>
    withCluster(hotel, async (cluster) => {
      const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
      await useHotel(client);
      await client.close();
    }));

  it('a hosted node', async () => {
    const host = await RaftHost.open({
      id: 'a',
      storage: memoryStorage(),
      transport: memoryNetwork().transport('a'),
    });
    const bootstrap = { members: [{ id: 'a', address: 'a' }] };
    const node = await host.open('hotel', { stateMachine: hotel.create(), bootstrap });
    await node.ready();
    await useHotel(node);
    await host.close();
  });

  it('a service', async () => {
    const service = await started({ temporary: true, thread: 'main', module: { machine: hotel } });
    await useHotel(service.machine());
  });
});

it("a service's worker takes a definition from a module", async () => {
  const module = moduleWith(`
    import { cell, defineStateMachine } from 'kontiki';
    const commands = { add: (db, amount) => db.total.set(db.total.get() + amount) };
    export const machine = defineStateMachine({ tables: { total: cell(0) }, commands, queries: {} });`);
  const service = await started({ temporary: true, module });
  const caller = defineStateMachine({ tables: {}, commands: { add() {} }, queries: { total() {} } });
  expect(await caller.bind(service.machine()).add(5)).toBe(5);
  expect((await refusal(caller.bind(service.machine()).total()))[1]).toEqual({ reason: 'unknown-query' });
});

describe('the mistakes of hand-written state machines', () => {
  const counters = defineStateMachine({
    tables: { rows: table((row) => row.id), lastId: cell(0) },
    commands: {
      increment(db, id) {
        const row = db.rows.get(id) ?? db.rows.put({ id, counts: [0] });
        row.counts[0] += 1;
        db.rows.put(row);
        row.counts[0] += 1000;
        return db.rows.get(id);
      },
      create: (db) => db.rows.put({ id: db.lastId.set(db.lastId.get() + 1) }),
      store: (db, row) => db.rows.put(row),
      storeMap: (db, id) => db.rows.put({ id, by: [{ name: new Map() }] }),
      returnSet: (db, id) => db.rows.delete(id) && { ids: new Set() },
    },
    queries: { row: (db, id) => db.rows.get(id) },
  });

  it('a row that is changed in place while a snapshot is written counts once after a restart', () =>
    withCluster(counters, async (cluster) => {
      const node = cluster.follower;
      const increment = () => counters.bind(node).increment('a');
      await increment();
      await Promise.all([node.snapshot(), ...Array.from({ length: 99 }, increment)]);
      await cluster.start(node.id);
      expect(await counters.bind(cluster.node(node.id)).row('a')).toEqual({ id: 'a', counts: [100] });
    }));

  it('a snapshot has all of the state', () =>
    withCluster(counters, async (cluster) => {
      const { id } = cluster.follower;
      await counters.bind(cluster.leader).create();
      await cluster.settle();
      await cluster.node(id).snapshot();
      await cluster.start(id);
      expect(await counters.bind(cluster.node(id)).create()).toEqual({ id: 2 });
      expect((await cluster.leader.checkConsistency()).verdict).toBe('agreed');
    }));

  it('a caller that changes a result or an answer changes no replica', () =>
    withCluster(counters, async (cluster) => {
      const calls = counters.bind(cluster.leader);
      const row = {
        id: 'a',
        at: new Date(7),
        bytes: Uint8Array.of(1),
        buffer: Buffer.of(2),
        list: [{ n: 1 }],
      };
      for (const seen of [await calls.store(row, { idempotencyKey: 'k' }), await calls.row('a')]) {
        seen.at.setTime(0);
        seen.bytes[0] = 9;
        seen.buffer[0] = 9;
        seen.list[0].n = 9;
      }
      expect(await calls.row('a')).toStrictEqual(row);
      expect(await calls.store(row, { idempotencyKey: 'k' })).toStrictEqual(row);
    }));

  it('a class instance is refused with the name of its field, and stops nothing', () =>
    withCluster(counters, async (cluster) => {
      const calls = counters.bind(cluster.leader);
      await calls.store(runInNewContext('({ id: "a", at: new Date(1), list: [Uint8Array.of(1)] })'));
      const fieldOf = async (call) => (await refusal(call))[1].field;
      expect(await fieldOf(calls.store({ id: 'b', price: new (class Money {})() }))).toBe('input.price');
      expect(await fieldOf(calls.storeMap('b'))).toBe('rows.by[0].name');
      expect(await fieldOf(calls.returnSet('a'))).toBe('result.ids');
      expect(await calls.row('a')).toStrictEqual({ id: 'a', at: new Date(1), list: [Uint8Array.of(1)] });
    }));
});

describe('an error that is no refusal', () => {
  const release = (add) =>
    defineStateMachine({
      replicate: 'commands',
      tables: { total: cell(0) },
      commands: { add },
      queries: { total: (db) => db.total.get(), reset: (db) => db.total.set(0) },
    });
  const good = release((db, amount) => db.total.set(db.total.get() + amount));

  it.each([
    ['throws', (_db, amount) => amount.missing.field, /the command add threw: Cannot read.*go back to that/],
    [
      'returns a promise',
      () => Promise.reject(new Error('late')),
      /the command add threw: .*must be synchronous/,
    ],
    [
      'sets an undeclared timer',
      (_db, _amount, { timers }) => timers.set('typo', '', 1),
      /timer typo is not declared/,
    ],
  ])('stops a release whose handler %s, and the earlier release still has the write', (_, add, message) =>
    withCluster(good, async (cluster) => {
      await good.bind(cluster.leader).add(5);
      await cluster.settle();
      const error = await failedStart(cluster, 'n1', release(add).create());
      expect(error).toMatchObject({ reason: 'apply-failed', message: expect.stringMatching(message) });
      expect(await good.bind(await cluster.start('n1')).total()).toBe(5);
    }),
  );

  it('shows in the log and the metrics, as refusals do', () =>
    withCluster(good, async (cluster) => {
      const lines: string[] = [];
      const write = (fields: { err?: Error }, text: string) =>
        void lines.push(`${text}: ${fields.err?.message}`);
      const logger = { child: () => logger, debug() {}, info() {}, warn: write, error: write, fatal: write };
      const faulty = release((_db, amount) => amount.toFixed());
      const node = await cluster.start('n1', { stateMachine: faulty.create(), logger });
      node.on('stopped', () => {});
      await refusal(node.propose(null));
      expect(node.metrics()).toMatchObject({
        raft_running: 1,
        raft_proposals_failed_total: [{ labels: { reason: 'command-refused' }, value: 1 }],
      });
      await good.bind(cluster.node('n2')).add(null);
      await cluster.until(() => node.metrics().raft_running === 0);
      expect(lines.join('\n')).toContain('the command add threw');
    }));

  it('fails only its read if it comes from a query, which cannot write', () =>
    withCluster(good, async (cluster) => {
      const calls = good.bind(cluster.leader);
      await calls.add(5);
      await expect(calls.reset()).rejects.toThrow(
        'only a running command, timer or migration may change total',
      );
      expect(await calls.total()).toBe(5);
    }));
});

describe('a definition is checked when it is made', () => {
  const handler = () => {};
  const problemsOf = (options) => {
    try {
      defineStateMachine({ tables: {}, commands: { a: handler }, queries: {}, ...options });
      return '';
    } catch (error) {
      return error.problems.join('; ');
    }
  };

  it.each([
    'then',
    'toJSON',
    'constructor',
    'toString',
    'valueOf',
    '__proto__',
    '#calls',
    'a b',
    '',
    'é',
    'a'.repeat(65),
  ])('nothing may be named %j', (name) => {
    for (const options of [
      { commands: { [name]: handler } },
      { queries: { [name]: handler } },
      { tables: { [name]: cell(0) } },
    ])
      expect(problemsOf(options)).toContain('is not a valid name');
  });

  it.each([
    [{ commands: { __proto__: handler } }, 'commands: expected a plain object'],
    [{ commands: { a: async () => {} } }, 'commands.a: must be synchronous'],
    [{ queries: { a: handler } }, 'a: only one command, query, stream or queue'],
    [{ inputs: { b: { '~standard': { validate: handler } } } }, 'inputs.b: there is no such command'],
    [{ inputs: { a: handler } }, 'inputs.a: expected a Standard Schema'],
    [{ tables: { rows: new Map() } }, 'tables.rows: expected table() or cell()'],
    [{ tables: { rows: table('id') } }, 'tables.rows.key: expected a function'],
    [{ versions: { 3: {} } }, 'expected consecutive numbers from 2'],
    [{ minVersion: 2, versions: { 2: {} } }, 'expected consecutive numbers from 3'],
    [{ versions: { 2: { commands: ['b'] } } }, 'is not in `commands`'],
    [{ versions: { 2: { command: ['a'] } } }, 'command'],
    [{ versions: { 2: { commands: ['a'] }, 3: { commands: ['a'] } } }, 'a is listed twice'],
    [{ versions: { 2: { retired: ['a'] }, 3: { commands: ['a'] } } }, 'a must be retired after'],
    [{ idempotencyMs: 0 }, 'idempotencyMs'],
  ])('%j is refused', (options, problem) => expect(problemsOf(options)).toContain(problem));

  it('a node that is given the definition itself says what to pass', async () => {
    const options = {
      id: 'a',
      storage: memoryStorage(),
      transport: memoryNetwork().transport('a'),
      stateMachine: hotel,
    };
    await expect(RaftNode.open(options)).rejects.toThrow('definition.create()');
  });
});
