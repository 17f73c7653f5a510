import { hooks, table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import { withCluster } from '../cluster.ts';
import { eventsOf, failure, shop } from './shop.ts';
import { nearlyFill, restartWithHeaps, text } from './small-heaps.ts';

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

  it('with a date takes no more memory when it fails in a severe shortage, and is retried', () => {
    const dated = shop({
      commands: {
        plan(_db, [from, dateMs], meta) {
          for (let id = from; id < from + 500; id += 1) meta.timers.set('mail', `${id}`, new Date(dateMs));
        },
      },
      timers: { ...timers, mail: (db, id) => void db.items.put({ id: `m${id}`, text: text.slice(0, 500) }) },
      queries: { size: (db) => db.items.size },
    });
    return withCluster(dated, async (cluster) => {
      const { api } = await nearlyFill(cluster, dated);
      for (const from of [0, 500, 1000]) await api.plan([from, cluster.clock.wall() + 5000]);
      await api.later(['grow', '70', 0]);
      await cluster.sleep(10_000);
      const { dates } = definedHooksOf(cluster.machines.get(cluster.leader.id)[hooks]).evaluation;
      expect(cluster.leader.status().definition.failingTimers.count).toBe(1000);
      expect(dates.size).toBe(1500);

      for (let id = 0; id < 6; id += 1) await api.remove(id);
      await cluster.sleep(301_000);
      expect(await api.size()).toBe(30 + 1500);
    });
  });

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

  it('fails its trial if only the indexes of its new rows are too large', () => {
    const byName = (tag) => tag.name;
    const tags = table((tag) => tag.id, { a: byName, b: byName, c: byName, d: byName });
    const migrate = (db) => {
      for (let id = 0; id < 3000; id += 1) db.tags.put({ id, name: text.slice(0, 900) });
    };
    return upgrade(shop({ tables: { tags }, versions: { 2: { migrate } } }), (cluster) =>
      expect(cluster.leader.activateVersion(2)).rejects.toThrow(/its writes take more than the 7 MiB/),
    );
  });
});
