import { table, unique } from 'kontiki';
import { expect, it } from 'vitest';
import { deploy, withCluster } from '../cluster.ts';
import { expectAgreement, shop } from './shop.ts';

const tables = { items: table((item) => item.id, { email: unique((item) => item.email) }) };
const strict = shop({ tables });
const duplicate = {
  name: 'CommandRefused',
  message: 'another row has this key in the unique index items.email',
  details: { reason: 'duplicate-key', table: 'items', index: 'email' },
};
const warningsOf = (cluster) => cluster.nodes.flatMap((node) => node.status().definition.warnings);

it('of simultaneous calls on all members, one gains the key, and rows without a key do not collide', () =>
  withCluster(strict, async (cluster) => {
    const putAll = (email) =>
      Promise.allSettled(cluster.nodes.map((node, id) => strict.bind(node).put({ id, email })));
    expect((await putAll(null)).filter(({ reason }) => reason)).toEqual([]);
    expect((await putAll('a')).flatMap(({ reason }) => reason ?? [])).toMatchObject([duplicate, duplicate]);
    await expectAgreement(cluster);
    expect(warningsOf(cluster)).toEqual([]);
  }));

it.each(['log', 'snapshot'])(
  'earlier duplicates in a %s stay usable, and show until they are gone',
  (source) =>
    withCluster(shop(), async (cluster) => {
      for (const id of [1, 2, 3]) await shop().bind(cluster.leader).put({ id, email: 'a' });
      await cluster.settle();
      if (source === 'snapshot') for (const node of cluster.nodes) await node.snapshot();
      await deploy(cluster, strict);
      const api = strict.bind(cluster.follower);
      await api.put({ id: 2, email: 'a', name: 'changed' });
      await expect(api.put({ id: 4, email: 'a' })).rejects.toMatchObject(duplicate);
      await api.remove(1);
      await expectAgreement(cluster);
      expect(warningsOf(cluster)).toEqual(
        Array(3).fill(expect.stringContaining('items.email has rows with equal keys')),
      );
      await api.put({ id: 3, email: 'b' });
      await expectAgreement(cluster);
      expect(warningsOf(cluster)).toEqual([]);
    }),
);

it('a migration that would write a duplicate is not activated', () =>
  withCluster(strict, async (cluster) => {
    await strict.bind(cluster.leader).put({ id: 1, email: 'a' });
    await deploy(
      cluster,
      shop({ tables, versions: { 2: { migrate: (db) => db.items.put({ id: 2, email: 'a' }) } } }),
    );
    await expect(cluster.leader.activateVersion(2)).rejects.toThrow('unique index items.email');
    expect(await strict.bind(cluster.leader).items()).toHaveLength(1);
  }));

it('before the changeover, a unique index refuses nothing, and the status says so', () =>
  withCluster(shop({ replicate: 'commands' }), async (cluster) => {
    await deploy(cluster, shop({ tables, versions: { 2: {} } }), [cluster.follower.id]);
    for (const id of [1, 2]) await strict.bind(cluster.leader).put({ id, email: 'a' });
    await expectAgreement(cluster);
    expect(warningsOf(cluster)).toContainEqual(expect.stringContaining('items.email refuses no row until'));
  }));

it('a unique index needs replicated writes, and a synchronous function', () => {
  expect(() => shop({ tables, replicate: 'commands' })).toThrow("items.email needs `replicate: 'writes'`");
  expect(() => unique('email')).toThrow('unique((row) => row.email)');
  const items = table((item) => item.id, { email: unique(async (item) => item.email) });
  expect(() => shop({ tables: { items } })).toThrow('must be synchronous');
});

it('a key may not differ from that of another row only by its type', () =>
  withCluster(strict, async (cluster) => {
    const api = strict.bind(cluster.leader);
    await api.put({ id: 1, email: 42 });
    await api.put({ id: 2, email: ['a', '7', 'b'] });
    for (const email of ['42', ['a', 7, 'b']])
      await expect(api.put({ id: 3, email })).rejects.toThrow(
        'items.email has this key only with another type',
      );
    for (const email of ['042', ['a', 7], ['a', 7, 'c']]) await api.put({ id: 3, email });
    await api.put({ id: 1, email: '42' });
    await expectAgreement(cluster);
  }));
