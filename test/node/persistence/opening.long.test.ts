import { describe, expect, it } from 'vitest';
import { snapshotPolicy } from '../../../src/index.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { HeldStorage } from '../held-storage.ts';
import { type Server, StoredCluster } from './stored-cluster.ts';

const { run } = StoredCluster;
const compacting = { snapshots: snapshotPolicy({ entries: 10, keepEntries: 0 }) };

type Stored = NonNullable<Server['disk']['latest']>;

const faults: [string, string, (stored: Stored, server: Server) => unknown][] = [
  ['its files are corrupt', 'damaged', (_stored, { disk }) => (disk.isDamaged = true)],
  ['its records are missing', 'damaged', ({ records }) => records.clear()],
  ['a record is corrupt', 'damaged', ({ records }) => records.set('clock', new Uint8Array(28))],
  [
    'its position is invalid',
    'damaged',
    (stored) => (stored.position = { ...stored.position, index: Number.NaN }),
  ],
  [
    'it belongs to another cluster with the same indexes and terms',
    'other-cluster',
    (stored) => (stored.position = { ...stored.position, cluster: '00000000000000aa' }),
  ],
  ['the storage was wiped', 'empty-storage', (_stored, server) => (server.storage = memoryStorage())],
];

describe.each([
  ['the log', {}],
  ['a snapshot', compacting],
])('a stored state is rebuilt from %s', (_source, node) => {
  it.each(faults)('if %s', (_fault, reason, inject) =>
    run({ node }, async (cluster, _leader, server) => {
      await cluster.add(15);
      await server.node.close();
      const stored = server.disk.latest as Stored;
      stored.total = 666;
      inject(stored, server);
      await cluster.boot(server);
      await cluster.settle();
      expect([await server.node.read(''), server.rebuilt]).toEqual([15, [reason]]);
      expect(server.disk.quarantined).toEqual(reason === 'empty-storage' ? [] : [stored]);
      await cluster.boot(server);
      expect([await server.node.read(''), server.rebuilt]).toEqual([15, []]);
    }),
  );
});

describe('a stored state', () => {
  it('is restored if it is behind the snapshot, as after a sync that did nothing', () =>
    run({ size: 1, node: compacting }, async (cluster, server) => {
      await cluster.add(2);
      const old = server.disk.latest;
      await cluster.add(13);
      await cluster.until(() => server.node.status().floorIndex === 10);
      await server.node.close();
      server.disk.states = [old];
      await cluster.boot(server);
      expect([await server.node.read(''), server.rebuilt]).toEqual([15, ['behind']]);
    }));

  it('is kept, and the node refused, if the storage is empty and no other replica can have the data', () =>
    run({ size: 1 }, async (cluster, server) => {
      await cluster.add(2);
      const { storage } = server;
      server.storage = memoryStorage();
      for (let attempt = 0; attempt < 2; attempt += 1)
        await expect(cluster.boot(server)).rejects.toMatchObject({ reason: 'state-mismatch' });
      server.storage = storage;
      await cluster.boot(server);
      expect([await server.node.read(''), server.machine.count('apply')]).toEqual([2, 0]);
    }));

  it('is not read while it is behind the position that the replica knew to be committed', () =>
    run({}, async (cluster, _leader, server) => {
      await cluster.add(3);
      await cluster.close();
      server.disk.losePower(1);
      await cluster.boot(server, { before: (call) => (call === 'apply' ? cluster.sleep(20) : undefined) });
      expect(await server.node.read('', { consistency: 'local' })).toBe(3);
    }));
});

describe('a stored state that is ahead of the log', () => {
  const storage = (): Storage => new HeldStorage();

  /** Commits three commands that never reach the leader's own disk, and crashes the leader. */
  async function crashAhead(cluster: StoredCluster, leader: Server): Promise<void> {
    const held = leader.storage as HeldStorage;
    held.holding = true;
    await cluster.add(3);
    const heal = cluster.partition([leader.node]);
    await leader.node.close();
    held.failAll();
    heal();
  }

  it('is kept, and the entries that it has are not applied again', () =>
    run({ storage, node: compacting }, async (cluster, leader) => {
      await crashAhead(cluster, leader);
      const { lastIndex, appliedIndex } = (await cluster.boot(leader)).status();
      expect(appliedIndex).toBe(lastIndex + 3);
      await cluster.settle();
      await cluster.add(10);
      expect([leader.machine.total, leader.machine.count('apply'), leader.rebuilt]).toEqual([13, 10, []]);
      await cluster.until(() => leader.node.status().floorIndex === 10);
    }));

  it.each([-1, 1])(
    'stops the replica once the committed log has another term at its position (%i)',
    (offset) =>
      run({ storage }, async (cluster, first) => {
        await first.node.stepDown();
        await cluster.sleep(2_000);
        await cluster.settle();
        const leader = cluster.servers.find(({ node }) => node === cluster.leader) as Server;
        await crashAhead(cluster, leader);
        const stored = leader.disk.latest as Stored;
        stored.position = { ...stored.position, term: stored.position.term + offset };
        const failure = await cluster.boot(leader).then(
          () => cluster.until(() => leader.failure !== null).then(() => leader.failure),
          (error: unknown) => error,
        );
        expect(failure).toMatchObject({ reason: 'state-mismatch' });
        expect([leader.disk.latest, leader.machine.count('apply')]).toEqual([stored, 0]);
      }),
  );

  it('is refused on a sole voter, whose storage must have been rolled back', () =>
    run({ size: 1 }, async (cluster, server) => {
      await cluster.add(2);
      await server.node.close();
      const stored = server.disk.latest as Stored;
      stored.position = { ...stored.position, index: stored.position.index + 1 };
      await expect(cluster.boot(server)).rejects.toMatchObject({
        reason: 'state-mismatch',
        message: expect.stringContaining('this replica is the only voter'),
      });
    }));
});

it('a persistent state machine gets the scaling policy by default, so 10,000 small entries cause no snapshot', () =>
  run({ size: 1 }, async (cluster, { node }) => {
    await cluster.add(10_000);
    await cluster.sleep(100);
    expect(node.status().snapshot).toBeNull();
  }));
