import { CommandRefused, cell, defineStateMachine, stream } from 'kontiki';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { withCluster } from './cluster.ts';
import { LoneReplica, refusalOf } from './lone-replica.ts';

const LIFETIME_MS = 5000;
let serial = 0;
const options = {
  replicate: 'commands',
  tables: { total: cell(0) },
  events: { added: stream() },
  inputs: { order: z.object({ id: z.int().default(() => (serial += 1)), a: z.int(), b: z.int() }) },
  commands: {
    add(db, amount, { emit }) {
      emit('added', amount);
      if (db.total.set(db.total.get() + amount) < 0) throw new CommandRefused('too low', { amount });
      return db.total.get();
    },
    order: (_db, { id }) => id,
    large: (db, isRefused) => {
      db.total.set(-1);
      if (isRefused) throw new CommandRefused('large', 'x'.repeat(2 ** 20));
      return 'x'.repeat(2 ** 20);
    },
  },
  queries: { total: (db) => db.total.get() },
  idempotencyMs: LIFETIME_MS,
};
const counter = defineStateMachine(options);
const recordsOf = (replica: LoneReplica): number => replica.internals.database.store('#calls').size;

it('attempts through different servers apply a command once, also after a restart from a snapshot', () =>
  withCluster(counter, async (cluster) => {
    const add = (node) => counter.bind(node).add(5, { idempotencyKey: 'k' });
    expect(await Promise.all(cluster.nodes.map(add))).toEqual([5, 5, 5]);
    await cluster.node('n1').snapshot();
    expect(await add(await cluster.start('n1'))).toBe(5);
    expect(await counter.bind(cluster.leader).total()).toBe(5);
  }));

it('a retry after a refusal gets that refusal, although the command would now succeed', async () => {
  const replica = await LoneReplica.start(counter);
  expect(refusalOf(() => replica.call('add', -1, 'k'))).toEqual({ amount: -1 });
  replica.call('add', 5);
  expect(refusalOf(() => replica.call('add', -1, 'k'))).toEqual({ amount: -1 });
  expect(replica.call('add', -1, 'l')).toBe(4);
  expect(replica.call('add', -1, 'l')).toBe(4);
  expect(replica.timed.counts.emitted).toBe(2);
});

it('a key is refused for another command or input, but not for another order of fields or another default', async () => {
  const replica = await LoneReplica.start(counter);
  const id = replica.call('order', { a: 1, b: 2 }, 'k');
  expect(replica.call('order', { b: 2, a: 1 }, 'k')).toBe(id);
  expect(refusalOf(() => replica.call('order', { a: 2, b: 1 }, 'k'))).toEqual({ reason: 'key-reused' });
  expect(refusalOf(() => replica.call('add', { a: 1, b: 2 }, 'k'))).toEqual({ reason: 'key-reused' });
  for (const key of ['', null, 7, 'k'.repeat(256)])
    expect(refusalOf(() => replica.call('add', 1, key)).field).toBe('idempotencyKey');
  expect(replica.call('add', 1, '€'.repeat(255))).toBe(1);
});

it("a record lasts for the caller's lifetime and one step of the log's time, whatever the replica's option", async () => {
  const caller = new LoneReplica(counter);
  const replica = await LoneReplica.start(defineStateMachine({ ...options, idempotencyMs: 1 }));
  const add = () => replica.apply(caller.encode('add', 1, 'k'));
  add();
  replica.advance(LIFETIME_MS + 9);
  expect(add()).toBe(1);
  replica.advance(1);
  expect(add()).toBe(2);
});

it('expired records drain in bounded steps without further calls, also after a restore, and leave no timer', async () => {
  const writer = await LoneReplica.start(counter);
  for (let count = 0; count < 2500; count += 1) writer.call('add', 1, `k${count}`);
  const replica = await new LoneReplica(counter).restore(writer);
  const left = [LIFETIME_MS, 20, 20, 20].map((ms) => {
    replica.advance(ms);
    return recordsOf(replica);
  });
  expect(left).toEqual([2500, 1500, 500, 0]);
  expect(replica.timed.timers.size).toBe(0);
});

it('refused calls, which set no timer, do not pile up records', async () => {
  const replica = await LoneReplica.start(counter);
  for (let count = 0; count < 100; count += 1) {
    refusalOf(() => replica.call('add', -1, `k${count}`));
    replica.advance(LIFETIME_MS / 4);
  }
  expect(recordsOf(replica)).toBe(5);
  replica.call('add', 1);
  for (const ms of [2 * LIFETIME_MS, 20]) replica.advance(ms);
  expect(recordsOf(replica)).toBe(0);
});

it.each([false, true])(
  'an outcome that is too large to remember refuses its command (refusal: %s)',
  async (isRefused) => {
    const replica = await LoneReplica.start(counter);
    for (const _ of ['first', 'retry'])
      expect(refusalOf(() => replica.call('large', isRefused, 'k')).field).toBe('result');
    expect(replica.db.total.get()).toBe(0);
  },
);
