import { getHeapStatistics } from 'node:v8';
import { cell, defineStateMachine, stream, table } from 'kontiki';
import { expect, it } from 'vitest';
import { StampTable } from '../../src/node/time/stamp-table.ts';
import { stillHeld } from '../support/garbage.ts';
import { withCluster } from './cluster.ts';
import { LoneReplica, refusalOf } from './lone-replica.ts';

const nested = (levels: number): unknown => (levels === 0 ? 0 : [nested(levels - 1)]);
const store = defineStateMachine({
  replicate: 'commands',
  tables: { rows: table((row) => row.id, { value: (row) => row.value }), value: cell(null) },
  events: { seen: stream() },
  commands: {
    put: (db, row) => db.rows.put(row),
    set: (db, value) => db.value.set(value),
    remind: (_db, id, { timers }) => timers.set('ring', id, 1000),
    keep(db, { id }, { timers, emit }) {
      db.rows.put({ id, value: id });
      timers.set('ring', id, 1000);
      emit('seen', id, { keys: [id] });
      return id;
    },
    stamp: (_db, _input, meta) => ({ ...meta }).stamp,
  },
  timers: { ring() {} },
  queries: {},
  versions: {
    2: {
      async migrate(db) {
        for await (const row of db.rows) db.rows.put({ ...row, value: 0 });
      },
    },
  },
});

it.each([
  ['a row of 1 MiB', 'put', (more) => ({ id: 1, value: 'a'.repeat(2 ** 20 - 19 + more) })],
  ['a key of 1,024 bytes', 'put', (more) => ({ id: 'a'.repeat(1022 + more) })],
  ['a key of many parts', 'put', (more) => ({ id: Array(113 + more).fill(1) })],
  ['100 levels', 'set', (more) => nested(100 + more)],
  ['a bigint of 4,096 bits', 'set', (more) => 2n ** 4095n - 1n + BigInt(more)],
  ["a timer's id of 1,024 bytes", 'remind', (more) => `${'é'.repeat(512)}${'a'.repeat(more)}`],
])('%s is accepted and restored, and more is refused', async (_, command, inputOf) => {
  const replica = await LoneReplica.start(store);
  replica.call(command, inputOf(0));
  expect(refusalOf(() => replica.call(command, inputOf(1))).reason).toBe('invalid-value');
  const restored = await new LoneReplica(store).restore(replica);
  expect([restored.db.rows.list(), restored.db.value.get()]).toEqual([
    replica.db.rows.list(),
    replica.db.value.get(),
  ]);
  expect(restored.digest).toBe(replica.digest);
});

it('a field with a symbol as its name is dropped from an input, a row and an event', async () => {
  const tagged = () => ({ id: 1, [Symbol('tag')]: 2 });
  const tagging = defineStateMachine({
    replicate: 'commands',
    tables: { rows: table((row) => row.id) },
    events: { seen: stream() },
    commands: { tag: (db, input, { emit }) => [input, db.rows.put(tagged()), emit('seen', tagged())] },
    queries: {},
  });
  expect((await LoneReplica.start(tagging)).call('tag', tagged())).toStrictEqual([{ id: 1 }, { id: 1 }, 1]);
});

it('a cluster runs 1,000 commands with names of 64 characters, and one more is refused', () => {
  const names = Array.from({ length: 1001 }, (_, at) => `c${at}`.padEnd(64, '_'));
  const define = (count: number) =>
    defineStateMachine({
      replicate: 'commands',
      tables: {},
      commands: Object.fromEntries(names.slice(0, count).map((name) => [name, () => name])),
      queries: {},
    });
  expect(() => define(1001)).toThrow('at most 1000');
  const large = define(1000);
  return withCluster(large, async (cluster) =>
    expect(await large.bind(cluster.follower)[names[999]]()).toBe(names[999]),
  );
});

it('a restore and a migration offer to pause after each row', async () => {
  const replica = await LoneReplica.start(store, 1);
  for (let id = 0; id < 100; id += 1) replica.call('put', { id });
  const restored = new LoneReplica(store);
  const sizes: number[] = [];
  restored.internals.attach({
    pause: async () =>
      void sizes.push(restored.db.rows.list({ index: 'value' }).length + restored.db.rows.size),
  });
  await restored.restore(replica);
  await restored.activate(2);
  expect([...new Set(sizes)]).toEqual(Array.from({ length: 201 }, (_, at) => at));
});

it('rows, keys, timers, events and records keep no part of their commands alive', async () => {
  const replica = await LoneReplica.start(store);
  const heapBytes = async (): Promise<number> => {
    await stillHeld(new Map(), 0);
    const { used_heap_size, external_memory } = getHeapStatistics();
    return used_heap_size + external_memory;
  };
  const before = await heapBytes();
  for (let count = 0; count < 200; count += 1) {
    // As a user's codec can, this makes each string a slice of one long one.
    const text = String(count).padEnd(200_000, 'x');
    const call = [1, 'keep', { id: text.slice(0, 40) }, text.slice(0, 50), 0, 60_000];
    replica.timed.apply(replica.machine, call, { index: 10 + count, term: 1 });
  }
  expect((await heapBytes()) - before).toBeLessThan((200 * 200_000) / 4);
  expect(replica.db.rows.size).toBe(200);
});

it('a stamp is plain data, and has the seed that a hand-written state machine gets', async () => {
  const replica = await LoneReplica.start(store);
  const eager = new StampTable();
  eager.set(replica.versions.stamps.latest);
  expect(replica.call('stamp')).toStrictEqual(eager.next(replica.index));
  expect(Object.getOwnPropertyDescriptor(eager.next(9), 'seed')).toHaveProperty('value');
  // The node derives a defined state machine's seed only when it is read.
  expect(Object.hasOwn(replica.versions.stamps.next(9), 'seed')).toBe(false);
});
