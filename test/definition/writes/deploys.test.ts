import { randomUUID } from 'node:crypto';
import { stream, table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { deploy, withCluster } from '../cluster.ts';
import { bug, eventsOf, expectAgreement, failure, shop } from './shop.ts';

const warningsOf = (node) => node.status().definition.warnings;

describe.each(['log', 'snapshot'])('after a restart from the %s', (source) => {
  async function redeploy(cluster, definition) {
    await cluster.settle();
    if (source === 'snapshot') for (const node of cluster.nodes) await node.snapshot();
    await deploy(cluster, definition);
    return definition.bind(cluster.leader);
  }

  it('rows keep the random values and the price that they were written with', () => {
    const priced = (price) => shop({ commands: { book: (db) => db.items.put({ id: randomUUID(), price }) } });
    return withCluster(priced(80), async (cluster) => {
      const booking = await priced(80).bind(cluster.follower).book();
      expect(await (await redeploy(cluster, priced(90))).items()).toEqual([booking]);
      expect(cluster.leader.status().definition).toEqual({
        replicate: 'writes',
        handlersMayChange: true,
        warnings: [],
      });
      await expectAgreement(cluster);
    });
  });

  it('code that lacks a table and a stream keeps them, and warns', () => {
    const newer = shop({
      tables: { notes: table((note) => [note.id, 'é\0']) },
      events: { noted: stream() },
      commands: {
        note: (db, id, { emit }) => [emit('noted', db.notes.put({ id })), db.notes.get([-1.5, 'é\0'])],
      },
    });
    return withCluster(newer, async (cluster) => {
      await newer.bind(cluster.leader).note(-1.5);
      await (await redeploy(cluster, shop())).add(1);
      const warned = eventsOf({ nodes: [cluster.node('n3')] }, 'definition-warning');
      await cluster.sleep(5000);
      expect(warned).toEqual([{ message: expect.stringContaining('the table notes has rows') }]);
      expect(await (await redeploy(cluster, newer)).note(2)).toEqual([2, { id: -1.5 }]);
      expect(warningsOf(cluster.leader)).toEqual([]);
    });
  });

  it('another key function loses no row, and warns only while it disagrees with one', () =>
    withCluster(shop(), async (cluster) => {
      for (const id of ['a', 'B']) await shop().bind(cluster.leader).put({ id });
      const api = await redeploy(
        cluster,
        shop({ tables: { items: table((item) => item.id.toLowerCase()) } }),
      );
      expect(await api.items()).toHaveLength(2);
      expect(warningsOf(cluster.leader)).toEqual([
        expect.stringContaining('items gives stored rows other keys'),
      ]);
      await api.remove('B');
      expect(warningsOf(cluster.leader)).toEqual([]);
    }));

  it('an index that throws for a stored row cannot be read until that row is corrected', () =>
    withCluster(shop(), async (cluster) => {
      await shop().bind(cluster.leader).put({ id: 1 });
      const items = table((item) => item.id, { byName: (item) => item.name.trim() });
      const api = await redeploy(cluster, shop({ tables: { items } }));
      await expect(api.items({ index: 'byName' })).rejects.toThrow('items.byName cannot be read');
      expect(warningsOf(cluster.leader)).toEqual([expect.stringContaining('items.byName')]);
      await api.put({ id: 1, name: 'tea' });
      expect(await api.items({ index: 'byName' })).toHaveLength(1);
    }));

  it('a migration has run once, also for rows that are larger than a record', () =>
    withCluster(shop(), async (cluster) => {
      let runs = 0;
      const migrate = async (db) => {
        runs += 1;
        for await (const item of db.items) db.items.put({ ...item, token: randomUUID() });
      };
      const versions = {
        2: { migrate },
        3: { commands: ['add'], migrate: (db) => db.total.set(db.items.size) },
      };
      for (const id of [10, 20_000, 100_000, 30])
        await shop()
          .bind(cluster.leader)
          .put({ id, text: 'x'.repeat(id) });
      const api = await redeploy(cluster, shop({ versions }));
      await expect(api.add(1)).rejects.toMatchObject(failure('unknown-command'));
      await cluster.leader.activateVersion(3);
      const migrated = await api.items();
      expect(new Set(migrated.map(({ token }) => token)).size).toBe(4);
      expect(await api.add(1)).toBe(5);
      expect(await (await redeploy(cluster, shop({ versions }))).items()).toEqual(migrated);
      expect(runs).toBe(1);
      await expectAgreement(cluster);
    }));
});

it('a migration that throws activates nothing, and the cluster can go back', () =>
  withCluster(shop(), async (cluster) => {
    await deploy(cluster, shop({ versions: { 2: { migrate: (db) => bug(db.total.set(9)) } } }));
    await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject({ reason: 'migration-failed' });
    expect(await shop().bind(cluster.leader).add(1)).toBe(1);
    await deploy(cluster, shop());
    await expectAgreement(cluster);
  }));

it('what a deposed leader has not committed reaches no reader, and none of its later handlers', () =>
  withCluster(shop(), async (cluster) => {
    const { leader } = cluster;
    const api = shop().bind(leader);
    const heal = cluster.isolate(leader.id);
    const lost = api.add(100).catch(({ name }) => name);
    await cluster.sleep(50);
    expect(await api.total(undefined, { consistency: 'local' })).toBe(0);
    await cluster.until(() =>
      cluster.nodes.some((node) => node !== leader && node.status().role === 'leader'),
    );
    heal();
    await cluster.settle();
    await cluster.leader.transferLeadership(leader.id);
    expect([await lost, await api.add(1)]).toEqual(['ProposalDropped', 1]);
  }));
