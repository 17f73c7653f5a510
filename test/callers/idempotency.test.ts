import { defineStateMachine, hooks, table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { heapWithLimit } from '../../lab/worlds/world/simulated/engine/heap.ts';
import { definedHooksOf } from '../../src/definition/replica/plugin/internals.ts';
import { hashData } from '../../src/definition/tables/row-writer.ts';
import { simulatedHeap } from '../../src/platform/heap.ts';
import { play } from './named-clients.ts';
import { defineNotes, notes } from './support.ts';

const SERVER = ['call:*', 'user:*'];
const [ADA, KEYED] = [{ user: 'ada' }, { idempotencyKey: 'order 17' }];
const REUSED = { details: { reason: 'key-reused' } };

describe("a user's idempotency key", () => {
  it.each([0, 1, 2])('gets its first outcome through every caller, if caller %i was the first', (first) =>
    play(async (cluster, as) => {
      const targets = [await as('web-1', SERVER), await as('web-2', SERVER), cluster.follower];
      const outcome = await notes.bind(targets[first], ADA).save('a', KEYED);
      await cluster.leader.transferLeadership();
      for (const target of targets) expect(await notes.bind(target, ADA).save('a', KEYED)).toEqual(outcome);
      for (const target of targets)
        await expect(notes.bind(target, ADA).save('b', KEYED)).rejects.toMatchObject(REUSED);
      expect(await notes.bind(targets[1], { user: 'bob' }).save('b', KEYED)).toEqual(['web-2', 'bob', 2]);
    }),
  );

  it.each(['web', 'other'])('reveals no result to a credential of %s that lacks its command', (name) =>
    play(async (_, as) => {
      await notes.bind(await as('web', SERVER), ADA).save('a', KEYED);
      const forged = [{ format: 3, user: 'ada' }, 'erase', 'a', 'order 17', hashData(['save', 'a']), 1000];
      const client = await as(name, ['call:erase', 'user:*']);
      await expect(client.propose(forged)).rejects.toMatchObject(REUSED);
    }),
  );

  it('is free again after its lifetime, and leaves nothing behind', () => {
    const brief = defineNotes({ idempotencyMs: 2000 });
    const machines = [];
    const stateMachine = () => machines[machines.push(brief.create()) - 1];
    return play(
      async (cluster, as) => {
        const [one, two] = [await as('web-1', SERVER), await as('web-2', SERVER)];
        await brief.bind(one, ADA).save('a', KEYED);
        await cluster.sleep(100);
        const records = machines.map((machine) => definedHooksOf(machine[hooks]).idempotent);
        for (const kept of records) expect(kept.memoryBytesOf('web-1')).toBe(kept.memoryBytes);
        await cluster.sleep(5000);
        for (const kept of records) expect([kept.memoryBytes, kept.memoryBytesOf('web-1')]).toEqual([0, 0]);
        expect(await brief.bind(two, ADA).save('b', KEYED)).toEqual(['web-2', 'ada', 2]);
      },
      brief,
      () => ({ stateMachine: stateMachine() }),
    );
  });
});

describe("a named caller's share of the capacity", () => {
  const ANSWER_BYTES = 50_000;
  const shop = defineStateMachine({
    idempotencyMs: 60_000,
    tables: { orders: table((order) => order.id) },
    commands: {
      beat: () => 'x'.repeat(ANSWER_BYTES),
      order: (db, order) => void db.orders.put(order),
      cancel: (db, id) => db.orders.delete(id),
    },
  });
  const OVER_SHARE = { reason: 'short-of-memory', message: expect.stringContaining('of the caller monitor') };
  /** The capacity is 6.4 MiB. */
  const withSmallHeaps = (script) =>
    play(script, shop, ({ clientPlatform: { clock, random } }, id) => ({
      platform: { clock, random: random.stream(id), [simulatedHeap]: heapWithLimit(40 * 2 ** 20) },
    }));

  /** Sends all calls at once, so that one batch has to stop in its middle. Returns the keys that have a record. */
  async function fill(monitor) {
    const keys = Array.from({ length: 200 }, (_, at) => `${at}`);
    const first = keys.slice(0, 90);
    for (const idempotencyKey of first) await monitor.beat(null, { idempotencyKey });
    const rest = await Promise.allSettled(
      keys.slice(90).map((idempotencyKey) => monitor.beat(null, { idempotencyKey })),
    );
    return keys.filter((_, at) => at < 90 || rest[at - 90].status === 'fulfilled');
  }

  it.each([[{}], [ADA]])('is nine tenths for a lone caller of %j, and the others keep writing', (options) =>
    withSmallHeaps(async (cluster, as) => {
      const refusals = [];
      for (const node of cluster.nodes) node.on('call-refused', ({ caller }) => refusals.push(caller));
      const monitor = shop.bind(await as('monitor', SERVER), options);
      const keys = await fill(monitor);
      const { usedBytes, capacityBytes } = cluster.leader.status().memory;
      expect(usedBytes / capacityBytes).toBeCloseTo(0.9, 1);
      expect(refusals).toContain('monitor');

      // A new leader knows the shares too.
      await cluster.leader.transferLeadership();
      await cluster.sleep(1000);
      await expect(monitor.beat(null, KEYED)).rejects.toMatchObject(OVER_SHARE);
      await shop.bind(await as('shop', SERVER)).order({ id: 1, text: 'x'.repeat(1000) }, KEYED);
      await shop.bind(cluster.follower).order({ id: 2 }, KEYED);

      // These calls add no record, or free more than it takes.
      expect(await monitor.beat(null, { idempotencyKey: keys[0] })).toHaveLength(ANSWER_BYTES);
      await monitor.order({ id: 3 });
      expect(await monitor.cancel(1, { idempotencyKey: 'large row' })).toBe(true);
      await expect(monitor.cancel(3, { idempotencyKey: 'small row' })).rejects.toMatchObject(OVER_SHARE);

      // The failure has not used up its key.
      await cluster.sleep(62_000);
      expect(await monitor.beat(null, KEYED)).toHaveLength(ANSWER_BYTES);
    }),
  );

  it('is known after a restart from a snapshot', () =>
    withSmallHeaps(async (cluster, as) => {
      await fill(shop.bind(await as('monitor', SERVER)));
      const machine = shop.create();
      const { id } = cluster.follower;
      await cluster.follower.snapshot();
      await cluster.start(id, { stateMachine: machine });
      await cluster.settle();
      const { idempotent } = definedHooksOf(machine[hooks]);
      expect(idempotent.memoryBytes).toBeGreaterThan(5_000_000);
      expect(idempotent.memoryBytesOf('monitor')).toBe(idempotent.memoryBytes);
    }));

  it('does not stop a caller with few records, although rows nearly fill the capacity', () =>
    withSmallHeaps(async (cluster, as) => {
      const web = shop.bind(await as('web', SERVER));
      for (let id = 0; id < 131; id += 1)
        await web.order({ id, text: 'x'.repeat(ANSWER_BYTES) }, { idempotencyKey: `${id}` });
      const { usedBytes, capacityBytes } = cluster.leader.status().memory;
      expect(usedBytes / capacityBytes).toBeGreaterThan(0.97);
    }));
});
