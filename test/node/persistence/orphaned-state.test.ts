import { describe, expect, it } from 'vitest';
import { hooks, snapshotPolicy } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { type Server, StoredCluster } from './stored-cluster.ts';
import { StateDisk, StoredTotal } from './stored-total.ts';

const { run } = StoredCluster;
const compacting = { snapshots: snapshotPolicy({ entries: 10, keepEntries: 0 }) };

/** Stops the cluster, and empties the storages of `servers`. */
async function loseStorages(cluster: StoredCluster, servers: Server[]): Promise<void> {
  await cluster.add(15);
  await cluster.close();
  for (const server of servers) server.storage = memoryStorage();
}

const changesOf = ({ machine }: Server): string[] =>
  machine.calls.filter((call) => /discard|quarantine|restore|commit/.test(call));

describe('members whose storages are all lost', () => {
  it('keep their states, form no cluster, say what to do, and continue once the storages are back', () =>
    run({}, async (cluster) => {
      const storages = cluster.servers.map(({ storage }) => storage);
      await loseStorages(cluster, cluster.servers);
      const reports: string[] = [];
      for (const server of cluster.servers)
        (await cluster.boot(server)).on('state-orphaned', ({ report }) => reports.push(report));
      await cluster.sleep(20_000);
      for (const server of cluster.servers) {
        const { clusterId, notReady } = server.node.status();
        expect([clusterId, changesOf(server), server.disk.latest?.total]).toEqual([null, [], 15]);
        expect(notReady).toMatch(/only copy.*not mounted.*kontiki restore.*move the state machine's files/);
        await expect(server.node.read('', { consistency: 'local' })).rejects.toThrow('storage is empty');
      }
      expect(reports).toHaveLength(3);
      for (const [at, server] of cluster.servers.entries()) {
        server.storage = storages[at] as Server['storage'];
        await cluster.boot(server);
      }
      expect(await cluster.servers[0]?.node.read('')).toBe(15);
    }));

  it.each([
    [0, false],
    [2, false],
    [0, true],
    [2, true],
  ])(
    'form no cluster while member %i has a state (damaged: %s), and do once it is moved away',
    (at, isDamaged) =>
      run({}, async (cluster) => {
        await loseStorages(cluster, cluster.servers);
        const keeper = cluster.servers[at] as Server;
        keeper.disk.isDamaged = isDamaged;
        for (const server of cluster.servers) {
          if (server !== keeper) server.disk = new StateDisk();
          await cluster.boot(server);
        }
        const { incarnation } = keeper.node.status();
        await cluster.sleep(20_000);
        expect(cluster.nodes.map((node) => node.status().clusterId)).toEqual([null, null, null]);
        expect([changesOf(keeper), keeper.node.status().incarnation]).toEqual([[], incarnation]);
        expect(cluster.servers[at === 0 ? 1 : 0]?.node.status().notReady).toContain(
          `${keeper.id} has an empty storage, but its state machine holds`,
        );
        keeper.disk = new StateDisk();
        await cluster.boot(keeper);
        expect(await keeper.node.read('')).toBe(0);
      }),
  );
});

describe.each([
  ['the log', {}],
  ['a snapshot', compacting],
])('a member with a lost storage that recovers from %s', (_source, node) => {
  it('keeps its state until its own cluster is back, and needs no quarantine then', () =>
    run({ node }, async (cluster, lost, ...others) => {
      await loseStorages(cluster, [lost]);
      await cluster.boot(lost);
      await cluster.sleep(10_000);
      expect(changesOf(lost)).toEqual([]);
      for (const server of others) await cluster.boot(server);
      await cluster.settle();
      expect([await lost.node.read(''), lost.rebuilt, lost.disk.quarantined]).toEqual([
        15,
        ['empty-storage'],
        [],
      ]);
    }));

  it('quarantines a state that is ahead of everything that the leader has committed', () =>
    run({ node }, async (cluster, _leader, lost) => {
      await cluster.add(15);
      await lost.node.close();
      const ahead = lost.disk.latest as NonNullable<StateDisk['latest']>;
      ahead.position = { ...ahead.position, index: 1000 };
      lost.storage = memoryStorage();
      await cluster.boot(lost);
      await cluster.settle();
      expect([await lost.node.read(''), lost.disk.quarantined]).toEqual([15, [ahead]]);
    }));

  it('continues from its state if it restarts with entries but before it could discard the state', () =>
    run({ node }, async (cluster, _leader, lost) => {
      await cluster.add(15);
      await lost.node.close();
      lost.storage = memoryStorage();
      await cluster.boot(lost, {
        before: (call) =>
          call === 'discard' ? cluster.sleep(50).then(() => Promise.reject('EIO')) : undefined,
      });
      await cluster.until(() => lost.failure !== null);
      await cluster.boot(lost);
      await cluster.add(2);
      expect(await lost.node.read('')).toBe(17);
    }));

  it("joins another cluster only with `join`, and then quarantines the first one's state", () =>
    run({ node }, async (cluster, leader, lost) => {
      await cluster.add(15);
      await lost.node.close();
      const foreign = lost.disk.latest as NonNullable<StateDisk['latest']>;
      foreign.position = { ...foreign.position, cluster: '00000000000000aa' };
      lost.storage = memoryStorage();
      await cluster.boot(lost);
      await cluster.sleep(10_000);
      expect([changesOf(lost), leader.node.status().change]).toEqual([[], null]);
      expect(lost.node.status().notReady).toMatch(/belongs to another cluster.*restart with `join`/);
      const join = { seeds: [{ id: leader.id, address: leader.id }] };
      const places: unknown[] = [];
      const joiner = await cluster.boot(lost, {}, { bootstrap: undefined, join });
      joiner.on('state-rebuilt', ({ quarantinedIn }) => places.push(quarantinedIn));
      await cluster.settle();
      expect([await joiner.read(''), lost.disk.quarantined, places]).toEqual([15, [foreign], ['place 1']]);
    }));
});

it('a sole member with an empty storage refuses to open over a damaged state', () =>
  run({ size: 1 }, async (cluster, server) => {
    await loseStorages(cluster, [server]);
    server.disk.isDamaged = true;
    await expect(cluster.boot(server)).rejects.toMatchObject({ reason: 'state-mismatch' });
    expect(changesOf(server)).toEqual([]);
  }));

it('a state machine without `quarantine` is discarded', () =>
  run({}, async (cluster, _leader, server) => {
    await cluster.add(3);
    await server.node.close();
    server.disk.isDamaged = true;
    const stateMachine = new StoredTotal(server.disk);
    delete stateMachine[hooks].persistence?.quarantine;
    await cluster.boot(server, {}, { stateMachine });
    expect([await server.node.read(''), stateMachine.count('discard')]).toEqual([3, 1]);
  }));

it("without `quarantine`, another cluster's state stays until a snapshot has replaced it", () =>
  run({ size: 1, node: compacting }, async (cluster, server) => {
    await cluster.add(15);
    await server.node.snapshot();
    await server.node.close();
    const foreign = server.disk.latest as NonNullable<StateDisk['latest']>;
    foreign.position = { ...foreign.position, cluster: '00000000000000aa' };
    const before = (call: string) => (call === 'restore' ? Promise.reject(new Error('EIO')) : undefined);
    const stateMachine = new StoredTotal(server.disk, { before });
    delete stateMachine[hooks].persistence?.quarantine;
    await expect(cluster.boot(server, {}, { stateMachine })).rejects.toThrow('EIO');
    expect(server.disk.latest).toBe(foreign);
  }));

it('a missing state that is rebuilt from the log alone is reported', () =>
  run({ size: 1 }, async (cluster, server) => {
    await cluster.add(3);
    await server.node.close();
    server.disk = new StateDisk();
    await cluster.boot(server);
    expect([await server.node.read(''), server.rebuilt]).toEqual([3, ['behind']]);
  }));
