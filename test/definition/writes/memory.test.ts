import { describe, expect, it } from 'vitest';
import { simulatedHeap } from '../../../src/common/memory-hooks.ts';
import { withCluster } from '../cluster.ts';
import { eventsOf, failure, shop } from './shop.ts';

const text = 'x'.repeat(1_000_000);

/** Restarts the members with heaps, of which that of n3 has room for 6.4 MiB. */
async function restartWithHeaps(cluster, definition) {
  for (const id of cluster.ids) {
    const heap = () => ({ limit: (id === 'n3' ? 40 : 4000) * 2 ** 20, used: 0 });
    const { clock, random } = cluster.clientPlatform;
    await cluster.start(id, {
      stateMachine: definition.create(),
      platform: { clock, random: random.stream(id), [simulatedHeap]: heap },
    });
    await cluster.settle();
  }
}

/** Stores six rows of 1 MB in members with those heaps. */
async function nearlyFill(cluster, definition) {
  await restartWithHeaps(cluster, definition);
  const api = definition.bind(cluster.leader);
  const reports = eventsOf(cluster, 'short-of-memory');
  for (let id = 0; id < 6; id += 1) await api.put({ id, text });
  await cluster.sleep(1000);
  expect(reports).toEqual([]);
  return { api, reports };
}

it('while a member is short of memory, only what enlarges the state fails', () =>
  withCluster(shop(), async (cluster) => {
    const { api, reports } = await nearlyFill(cluster, shop());
    await api.put({ id: 'small' }, { idempotencyKey: 'earlier' });
    await api.later(['bump', 'a', 1000]);
    await api.put({ id: 6, text });

    const short = failure('short-of-memory');
    await expect(api.put({ id: 7 }, { idempotencyKey: 'new' })).rejects.toMatchObject(short);
    await expect(api.later(['bump', 'b', 0])).rejects.toMatchObject(short);
    await expect(api.remove('absent', { idempotencyKey: 'only a record' })).rejects.toMatchObject(short);
    expect(reports).toContainEqual({ member: 'n3', message: expect.stringContaining('delete rows') });

    await api.put({ id: 6, text: text.toUpperCase() });
    await api.later(['bump', 'a', 500]);
    expect(await api.put({ id: 'small' }, { idempotencyKey: 'earlier' })).toEqual({ id: 'small' });
    expect(await api.remove('small', { idempotencyKey: 'k'.repeat(255) })).toBe(true);
    await cluster.sleep(1000);
    expect(await api.total()).toBe(1);

    await api.remove(6);
    expect(await api.put({ id: 7 }, { idempotencyKey: 'new' })).toEqual({ id: 7 });
  }));

it.each([
  ['timers', (api, at) => api.later(['bump', `${at}`.padEnd(1000), 1e9])],
  ['idempotency records', (api, at) => api.add(1, { idempotencyKey: `${at}`.padEnd(255) })],
])('%s count toward the capacity', (_, call) =>
  withCluster(shop(), async (cluster) => {
    const { api } = await nearlyFill(cluster, shop());
    await Promise.allSettled(Array.from({ length: 1000 }, (_, at) => call(api, at)));
    await expect(call(api, 1000)).rejects.toMatchObject(failure('short-of-memory'));
  }),
);

it('with replayed commands, a shortage is reported, and fails nothing', () => {
  const definition = shop({ replicate: 'commands' });
  return withCluster(definition, async (cluster) => {
    const { api, reports } = await nearlyFill(cluster, definition);
    for (const id of [6, 7]) await api.put({ id, text });
    expect(reports).toContainEqual({
      member: 'n3',
      message: expect.stringContaining("`replicate: 'writes'`"),
    });
  });
});

it('a shortage that only refusals have caused ends once their records have expired', () => {
  const definition = shop({ idempotencyMs: 1000 });
  return withCluster(definition, async (cluster) => {
    const { api } = await nearlyFill(cluster, definition);
    for (let at = 0; at < 8; at += 1)
      await expect(api.refuse(text.slice(0, 100_000), { idempotencyKey: `${at}` })).rejects.toThrow('no');
    await cluster.sleep(2000);
    await expect(api.put({ id: 6, text })).rejects.toMatchObject(failure('short-of-memory'));
    expect((await api.put({ id: 6, text })).id).toBe(6);
  });
});

it('a command that deletes a small row may set the timer that deletes the others', () => {
  const definition = shop({
    commands: { sweep: (db, id, { timers }) => [db.items.delete(id), timers.set('bump', id, 0)][0] },
  });
  return withCluster(definition, async (cluster) => {
    const { api } = await nearlyFill(cluster, definition);
    for (const item of [{ id: 'a' }, { id: 6, text }]) await api.put(item);
    await expect(api.sweep('absent')).rejects.toMatchObject(failure('short-of-memory'));
    expect(await api.sweep('a')).toBe(true);
  });
});

describe('a timer', () => {
  const timers = {
    /** Adds a row of 200 kB in each step, until it has reached the id 99. */
    grow(db, id, meta) {
      db.items.put({ id: Number(id), text: text.slice(0, 200_000) });
      if (id < 99) meta.timers.set('grow', String(Number(id) + 1), 0);
    },
    /** Passes over ten steps that delete nothing, and whose ids and count get longer. */
    sweep(db, id, meta) {
      db.total.set(100 ** id.length);
      if (id.length < 10) meta.timers.set('sweep', `${id}x`, 0);
      else db.items.clear();
    },
    spawn(_db, id, meta) {
      for (const child of [0, 1]) meta.timers.set('spawn', `${id}${child}`.slice(-40).padStart(1000), 0);
    },
  };
  const definition = shop({ timers, queries: { size: (db) => db.items.size } });

  it('enlarges the state by half of the capacity, then fails, and finishes once there is room', () =>
    withCluster(definition, async (cluster) => {
      const { api } = await nearlyFill(cluster, definition);
      const failures = eventsOf(cluster, 'handler-failed');
      await api.later(['grow', '70', 0]);
      await cluster.sleep(10_000);
      // The capacity is 6.7 MB, so 21 rows of 200 kB pass one and a half times that.
      expect(await api.size()).toBe(6 + 21);
      expect(failures[0]).toMatchObject({ handler: 'grow', error: failure('short-of-memory') });
      expect(cluster.follower.status().definition.failingTimers).toMatchObject({ count: 1 });

      for (const id of [0, 1, 2]) await api.remove(id);
      await cluster.sleep(20_000);
      expect(await api.size()).toBe(3 + 30);
      expect(cluster.leader.status().definition.failingTimers).toBeUndefined();
    }));

  it('that frees memory runs in a severe shortage, also through steps that only move its cursor', () =>
    withCluster(definition, async (cluster) => {
      const { api } = await nearlyFill(cluster, definition);
      await api.later(['sweep', 'x', 5000]);
      await api.later(['grow', '79', 0]);
      await cluster.sleep(4000);
      expect(await api.size()).toBe(6 + 21);
      await cluster.sleep(2000);
      expect(await api.size()).toBe(0);
      expect(cluster.leader.metrics().raft_handler_failures_total).toEqual([]);
    }));

  it('that multiplies stops, and the records of its failures stay few', () =>
    withCluster(definition, async (cluster) => {
      const { api } = await nearlyFill(cluster, definition);
      await api.later(['spawn', '', 0]);
      await cluster.sleep(20_000);
      const { timers, definition: status } = cluster.leader.status();
      expect(timers.pending).toBeGreaterThan(1500);
      expect(timers.pending).toBeLessThan(3000);
      expect(status.failingTimers.count).toBe(1000);
    }));
});

describe('a migration at the capacity', () => {
  const rewriting = (change) => {
    const migrate = async (db) => {
      for await (const item of db.items) for (const row of change(item)) db.items.put(row);
    };
    return shop({ versions: { 2: { migrate } } });
  };
  const upgrade = (definition, script) =>
    withCluster(shop(), async (cluster) => {
      await (await nearlyFill(cluster, shop())).api.put({ id: 6, text });
      await restartWithHeaps(cluster, definition);
      if (cluster.leader.id === 'n3') await cluster.leader.transferLeadership('n1');
      await cluster.settle();
      await script(cluster);
    });

  it('may rewrite every row', () =>
    upgrade(
      rewriting((item) => [{ ...item, rank: 0 }]),
      async (cluster) => {
        await cluster.leader.activateVersion(2);
        expect((await shop().bind(cluster.leader).items()).map(({ rank }) => rank)).toEqual(Array(7).fill(0));
      },
    ));

  it('fails its trial on a large leader if a smaller member could not hold its writes', () =>
    upgrade(
      rewriting((item) => [
        { ...item, rank: 0 },
        { ...item, id: item.id + 10 },
      ]),
      async (cluster) => {
        await expect(cluster.leader.activateVersion(2)).rejects.toThrow(
          /nothing was changed: its writes take more than the 7 MiB/,
        );
        expect(await shop().bind(cluster.leader).items()).toHaveLength(7);
      },
    ));
});
