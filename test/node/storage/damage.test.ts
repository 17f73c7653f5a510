import { describe, expect, it } from 'vitest';
import { StorageRefused, snapshotPolicy } from '../../../src/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { eventually, until } from '../../support/waiting.ts';
import { DamagedStorage } from '../damaged-storage.ts';
import { Nodes } from '../nodes.ts';
import { openWatched, type WatchedNode, waitForRepair } from './watched-node.ts';

const nodes = Nodes.perTest();

const ids = ['n1', 'n2', 'n3'];
const members = ids.map((id) => ({ id, address: id }));

const open = (id: string, storage: DamagedStorage, listed = members): Promise<WatchedNode> =>
  openWatched(nodes, id, { storage, bootstrap: { members: listed } });

/**
 * Creates the storages of three replicas with the same log, which includes `commands` commands that each add
 * 1.
 */
async function storagesOf(commands: number): Promise<Map<string, DamagedStorage>> {
  const storages = new Map(ids.map((id) => [id, new DamagedStorage()]));
  const { leader, nodes: all } = await nodes.bootstrap(ids, (id) => ({
    storage: storages.get(id) as DamagedStorage,
  }));
  for (let i = 0; i < commands; i += 1) await leader.propose(1);
  const { lastIndex } = leader.status();
  await until(() =>
    all.every((node) => node.status().durableIndex === lastIndex && node.status().commitIndex === lastIndex),
  );
  await nodes.close();
  return storages;
}

const storageOf = (storages: ReadonlyMap<string, DamagedStorage>, id: string): DamagedStorage => {
  const storage = storages.get(id);
  if (storage === undefined) throw new Error(`no ${id}`);
  return storage;
};

describe('a damaged log', () => {
  it('on all three replicas is repaired from the peers without a leader, after which they elect one', async () => {
    const storages = await storagesOf(20);
    storageOf(storages, 'n1').lose({ from: 3, to: 8 });
    storageOf(storages, 'n2').lose({ from: 9, to: 9 }, { from: 12, to: 15 });
    storageOf(storages, 'n3').lose({ from: 16, to: 22 });
    const all = await Promise.all(ids.map((id) => open(id, storageOf(storages, id))));
    await Promise.all(all.map(waitForRepair));
    for (const { node, found, repaired } of all) {
      expect(found).toHaveLength(1);
      expect(repaired).toHaveLength(1);
      expect(repaired[0]).toMatchObject({ by: 'peers', report: found[0]?.report });
      const { raft_log_incomplete, raft_damage_found_total, raft_repaired_entries_total } = node.metrics();
      expect([raft_log_incomplete, raft_damage_found_total]).toEqual([0, 1]);
      expect(raft_repaired_entries_total).toBe(repaired[0]?.entries);
    }
    expect(all.map(({ repaired }) => repaired[0]?.entries)).toEqual([6, 5, 7]);
    const leader = await eventually(() => all.find(({ node }) => node.status().role === 'leader'));
    expect(await leader.node.propose(1)).toBe(21);
    await until(() => all.every(({ machine }) => machine.total === 21));
  });

  it('that lost its beginning, including the configuration, is repaired from the members of the bootstrap list', async () => {
    const storages = await storagesOf(5);
    storageOf(storages, 'n1').lose({ from: 1, to: 4 });
    const all = await Promise.all(ids.map((id) => open(id, storageOf(storages, id))));
    const [first] = all;
    if (first === undefined) throw new Error('no n1');
    await waitForRepair(first);
    expect(first.repaired[0]).toMatchObject({ by: 'peers', entries: 4 });
    await until(() => first.machine.total === 5);
  });

  it('shows the repair status while no peer responds, and its node still closes normally', async () => {
    const storages = await storagesOf(5);
    storageOf(storages, 'n1').lose({ from: 3, to: 4 });
    const alone = await open('n1', storageOf(storages, 'n1'));
    const report = 'lost 3..4';
    await until(() => alone.node.status().damage?.failures.length === 2);
    expect(alone.node.status()).toMatchObject({
      role: 'follower',
      lastIndex: 2,
      damage: {
        report,
        holes: [{ from: 3, to: 4, anchor: { index: 5 } }],
        missing: { index: 7 },
        repairing: true,
        repairedEntries: 0,
      },
    });
    expect(alone.node.status().damage?.failures.toSorted((a, b) => a.peer.localeCompare(b.peer))).toEqual([
      { peer: 'n2', reason: 'no-answer' },
      { peer: 'n3', reason: 'no-answer' },
    ]);
    expect(alone.node.metrics()).toMatchObject({ raft_log_incomplete: 1, raft_damage_found_total: 1 });
    await alone.node.close();
    expect(alone.repaired).toEqual([]);
    expect(alone.node.status().damage).toBeNull();
    // The repair resumes when the node is reopened and the others are back.
    const all = await Promise.all(ids.map((id) => open(id, storageOf(storages, id))));
    const again = all[0] as WatchedNode;
    await waitForRepair(again);
    expect(again.repaired).toEqual([
      { report, by: 'peers', entries: 2, peers: [expect.stringMatching(/^n[23]$/)] },
    ]);
  });

  it('is repaired by the leader if the peers have compacted the missing entries', async () => {
    const storages = await storagesOf(10);
    // All other replicas compact the lost entries before they are requested.
    const compacting = { snapshots: snapshotPolicy({ entries: 4, keepEntries: 0 }) };
    const others = await Promise.all(
      ['n2', 'n3'].map((id) =>
        nodes.open({ id, storage: storageOf(storages, id), bootstrap: { members }, ...compacting }),
      ),
    );
    const leader = await electedAmong(others);
    for (let i = 0; i < 10; i += 1) await leader.propose(1);
    await until(() => others.every((node) => node.status().floorIndex > 12));
    storageOf(storages, 'n1').lose({ from: 5, to: 6 });
    const watched = await open('n1', storageOf(storages, 'n1'));
    await waitForRepair(watched);
    expect(watched.repaired).toEqual([{ report: 'lost 5..6', by: 'leader', entries: 0, peers: [] }]);
    await until(() => watched.machine.total === 20);
    expect(watched.node.status().damage).toBeNull();
  });

  it('on a follower is repaired while the other replicas keep serving requests', async () => {
    const storages = await storagesOf(10);
    storageOf(storages, 'n3').lose({ from: 4, to: 9 });
    const [n1, n2] = await Promise.all(['n1', 'n2'].map((id) => open(id, storageOf(storages, id))));
    const leader = await eventually(() =>
      [n1, n2].find((watched) => watched?.node.status().role === 'leader'),
    );
    expect(await leader.node.propose(1)).toBe(11);
    const n3 = await open('n3', storageOf(storages, 'n3'));
    await waitForRepair(n3);
    expect(n3.repaired).toEqual([
      { report: 'lost 4..9', by: 'peers', entries: 6, peers: [expect.stringMatching(/^n[12]$/)] },
    ]);
    expect(await leader.node.propose(1)).toBe(12);
    await until(() => n3.machine.total === 12);
  });

  it('that lost a tail of unknown length is repaired by the leader', async () => {
    const storages = await storagesOf(10);
    storageOf(storages, 'n2').loseEnd(6);
    const n2 = await open('n2', storageOf(storages, 'n2'));
    expect(n2.node.status()).toMatchObject({
      lastIndex: 5,
      damage: {
        report: 'lost 6..Infinity',
        holes: [],
        missing: { index: null },
        repairing: false,
        failures: [],
      },
    });
    const others = await Promise.all(['n1', 'n3'].map((id) => open(id, storageOf(storages, id))));
    await waitForRepair(n2);
    expect(n2.repaired).toEqual([{ report: 'lost 6..Infinity', by: 'leader', entries: 0, peers: [] }]);
    expect(others.map(({ found, node }) => [found, node.status().damage])).toEqual([
      [[], null],
      [[], null],
    ]);
    await until(() => n2.machine.total === 10);
  });

  it('on a sole voter is refused at every attempt to open it', async () => {
    const storage = new DamagedStorage();
    const { leader } = await nodes.bootstrap(['n1'], () => ({ storage }));
    await leader.propose(1);
    await nodes.close();
    storage.lose({ from: 2, to: 2 });
    for (let again = 0; again < 2; again += 1) {
      await expect(open('n1', storage, [{ id: 'n1', address: 'n1' }])).rejects.toBeInstanceOf(StorageRefused);
    }
  });
});
