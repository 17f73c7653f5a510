import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import type { RaftNodeEvents } from '../../../src/index.ts';
import { StorageRefused, snapshotPolicy } from '../../../src/index.ts';
import { fileStorage, memoryStorage, SnapshotDamaged, type Storage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { eventually, until } from '../../support/waiting.ts';
import { Nodes, next, type Options, Total } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';
import { openWatched, type WatchedNode, waitForRepair } from './watched-node.ts';

const nodes = Nodes.perTest();
let home: string;
beforeEach(() => {
  home = temporaryFolder();
});

const ids = ['n1', 'n2', 'n3'];
const members = ids.map((id) => ({ id, address: id }));
const storageOf = (id: string) => fileStorage({ directory: join(home, id) });
const compacting = { snapshots: snapshotPolicy({ entries: 8, keepEntries: 0 }) };
const keepingAll = { snapshots: snapshotPolicy({ entries: 1_000_000 }) };

const open = (id: string, options: Partial<Options> = { bootstrap: { members } }): Promise<WatchedNode> =>
  openWatched(nodes, id, { storage: storageOf(id), ...options });

/**
 * Prepares directories of stopped replicas with the same log of `commands` commands that each add 1. `policy`
 * decides which replicas compact it.
 */
async function prepareDirectories(commands: number, policy: (id: string) => Partial<Options>): Promise<void> {
  const { leader, nodes: all } = await nodes.bootstrap(ids, (id) => ({
    storage: storageOf(id),
    ...policy(id),
  }));
  for (let i = 0; i < commands; i += 1) await leader.propose(1);
  const { lastIndex } = leader.status();
  await until(() => all.every((node) => node.status().appliedIndex === lastIndex));
  for (const { id } of all) {
    if (policy(id) !== keepingAll) await until(() => snapshotsOf(id).length > 0);
  }
  await until(() => all.every((node) => policy(node.id) === keepingAll || node.status().floorIndex > 8));
  await nodes.close();
}

const folderOf = (id: string): string => join(home, id, 'snapshots-default');
const snapshotsOf = (id: string): string[] => {
  try {
    return readdirSync(folderOf(id)).filter((name) => name.endsWith('.snapshot'));
  } catch {
    return [];
  }
};

function rot(id: string): void {
  for (const name of snapshotsOf(id)) {
    const path = join(folderOf(id), name);
    const bytes = readFileSync(path);
    bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1);
    writeFileSync(path, bytes);
  }
}

function deleteSnapshots(id: string): void {
  for (const name of snapshotsOf(id)) rmSync(join(folderOf(id), name));
}

const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

describe('a replica whose snapshot is damaged', () => {
  it("is repaired by the leader's snapshot if the others have also compacted their logs", async () => {
    await prepareDirectories(20, () => compacting);
    rot('n1');
    const others = await Promise.all(
      ['n2', 'n3'].map((id) => open(id, { bootstrap: { members }, ...compacting })),
    );
    const leader = await eventually(() => others.find(({ node }) => node.status().role === 'leader'));
    const watched = await open('n1', { bootstrap: { members }, ...compacting });
    await waitForRepair(watched);
    expect(watched.found).toHaveLength(1);
    expect(watched.found[0]?.report).toMatch(/there is no intact snapshot .* entries 1 to \d+/);
    expect(watched.repaired).toMatchObject([{ by: 'leader', report: watched.found[0]?.report }]);
    await until(() => watched.machine.total === 20);
    expect(watched.machine.restored).toBe(1);
    expect(watched.roles).toEqual([]);
    expect(await leader.node.propose(1)).toBe(21);
    await until(() => watched.machine.total === 21);
    await nodes.close();
    // The repair survives a restart.
    const again = await open('n1', { bootstrap: { members }, ...compacting });
    expect(again.node.status().damage).toBeNull();
    expect(again.machine.total).toBeGreaterThan(0);
  });

  it('recovers its log from peers that have not compacted, and applies it from the first entry', async () => {
    await prepareDirectories(20, (id) => (id === 'n1' ? compacting : keepingAll));
    rot('n1');
    await Promise.all(['n2', 'n3'].map((id) => open(id, { bootstrap: { members }, ...keepingAll })));
    const watched = await open('n1', { bootstrap: { members }, ...keepingAll });
    await waitForRepair(watched);
    expect(watched.repaired).toMatchObject([{ by: 'peers' }]);
    await until(() => watched.machine.total === 20);
    expect(watched.machine.restored).toBe(0);
    expect(watched.node.status()).toMatchObject({ floorIndex: 0 });
  });

  it('finds its peers from the configuration at its compaction point, and neither campaigns nor applies until repaired', async () => {
    await prepareDirectories(20, () => compacting);
    rot('n1');
    // The replica has no bootstrap or join list, and no peer is running.
    const watched = await open('n1', {});
    await until(() => watched.node.status().damage?.failures.length === 2);
    const { damage, ...status } = watched.node.status();
    expect(damage?.failures.map(({ peer }) => peer).sort()).toEqual(['n2', 'n3']);
    expect(damage).toMatchObject({ holes: [{ from: 1 }], repairing: true, missing: { index: 22 } });
    expect(status).toMatchObject({ role: 'follower', lastIndex: 0, appliedIndex: 0 });
    expect([watched.roles, watched.machine.total]).toEqual([[], 0]);
    await open('n2', {});
    await open('n3', {});
    await waitForRepair(watched);
    await until(() => watched.machine.total === 20);
  });

  it('is repaired by the only intact replica, which becomes the leader, when two of three snapshots are damaged', async () => {
    await prepareDirectories(20, () => compacting);
    rot('n1');
    rot('n2');
    const all = await Promise.all(ids.map((id) => open(id, { bootstrap: { members }, ...compacting })));
    const [n1, n2, n3] = all;
    if (n1 === undefined || n2 === undefined || n3 === undefined) throw new Error('three were opened');
    await Promise.all([waitForRepair(n1), waitForRepair(n2)]);
    expect(n3.found).toEqual([]);
    expect(n3.node.status().role).toBe('leader');
    expect(await n3.node.propose(1)).toBe(21);
    await until(() => all.every(({ machine }) => machine.total === 21));
  });

  it('is refused and left unchanged if it is the only voter, even if its options list other members', async () => {
    const one = { bootstrap: { members: [{ id: 'n1', address: 'n1' }] } };
    const { node } = await open('n1', { ...one, ...compacting });
    await node.waitForLeader();
    for (let i = 0; i < 20; i += 1) await node.propose(1);
    await until(() => node.status().floorIndex > 8);
    await nodes.close();
    rot('n1');
    // Compare all files except those with the boot number and the hard state, which opening rewrites.
    const bytes = (): string[] =>
      (readdirSync(join(home, 'n1'), { recursive: true }) as string[])
        .filter((path) => /blocks$|floor-|snapshot$/.test(path))
        .sort()
        .map((path) => `${path} ${sha256(readFileSync(join(home, 'n1', path)))}`);
    const before = bytes();
    for (const options of [one, {}, { join: { seeds: [{ id: 'n2', address: 'n2' }] } }]) {
      const refused = open('n1', { ...options, ...compacting });
      await expect(refused).rejects.toBeInstanceOf(StorageRefused);
      await expect(refused).rejects.toThrow(/no intact snapshot .* the only voter/);
    }
    expect(before).toHaveLength(3);
    expect(bytes()).toEqual(before);
  });
});

describe('a replica with a damaged log whose snapshot covers the lost entries', () => {
  it('emits damage-covered and needs no repair', async () => {
    const storage = memoryStorage();
    const node = await nodes.openAlone({ storage });
    await node.close();
    const covered = { holes: [{ from: 1, to: 1 }], report: 'entry 1 is in a snapshot' };
    const reportingCovered: Storage = {
      open: async (request) =>
        wrapInstance(await storage.open(request), {
          log: ({ recovered }) => ({ recovered: { ...recovered, covered } }),
        }),
    };
    const again = await nodes.open({ id: 'n1', storage: reportingCovered });
    expect(await next(again, 'damage-covered')).toEqual(covered);
    expect(again.status().damage).toBeNull();
    await again.waitForLeader();
    expect(again.metrics()).toMatchObject({ raft_log_incomplete: 0, raft_damage_found_total: 1 });
  });
});

describe('a snapshot that is corrupted just after it was installed', () => {
  it('causes the storage to reopen, and stops the replica because the state machine was partly restored', async () => {
    await prepareDirectories(22, () => compacting);
    const others = await Promise.all(
      ['n1', 'n2'].map((id) => open(id, { bootstrap: { members }, ...compacting })),
    );
    const leader = await eventually(() => others.find(({ node }) => node.status().role === 'leader'));
    for (let i = 0; i < 20; i += 1) await leader.node.propose(1);
    await until(() => others.every(({ node }) => node.status().floorIndex > 30));
    // The snapshot is corrupted after it is verified and before it is restored.
    const faults = { isRotten: false };
    const machine = new Total();
    const n3 = await nodes.open({
      id: 'n3',
      stateMachine: machine,
      bootstrap: { members },
      ...compacting,
      storage: rottingBeforeRestore('n3', faults),
    });
    const reopened = next(n3, 'storage-failed');
    const stopped = next(n3, 'stopped');
    faults.isRotten = true;
    expect((await reopened).error).toBeInstanceOf(SnapshotDamaged);
    expect((await stopped).error?.message).toMatch(/restart it so that a fresh state machine/);
    const watched = await open('n3', { bootstrap: { members }, ...compacting });
    await waitForRepair(watched);
    await until(() => watched.machine.total === leader.machine.total);
  });
});

/**
 * Returns a storage that corrupts its snapshot files at the first snapshot read after `faults.isRotten` is
 * set.
 */
function rottingBeforeRestore(id: string, faults: { isRotten: boolean }): Storage {
  return {
    open: async (request) =>
      wrapInstance(await storageOf(id).open(request), {
        snapshots: (snapshots) => ({
          read: async (meta, range) => {
            if (faults.isRotten && range.length > 0) {
              faults.isRotten = false;
              rot(id);
            }
            return snapshots.read(meta, range);
          },
        }),
      }),
  };
}

describe('a leader whose snapshot is corrupted on disk while it runs', () => {
  // A second leader would send its own intact snapshot, so a short stall must not cause an election.
  const raft = { electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 2500 };

  it.each([
    { what: 'of the last applied entry', more: 0, damage: rot },
    { what: 'of an earlier entry', more: 3, damage: rot },
    { what: 'whose file was deleted', more: 0, damage: deleteSnapshots },
  ])('reports the damaged snapshot $what once, and sends a new one instead', async ({ more, damage }) => {
    await prepareDirectories(22, () => compacting);
    // The third replica stays down until the others have compacted past the end of its log.
    const two = await Promise.all(
      ['n1', 'n2'].map((id) => open(id, { bootstrap: { members }, ...compacting, raft })),
    );
    const leader = await eventually(() => two.find(({ node }) => node.status().role === 'leader'));
    const damaged: RaftNodeEvents['snapshot-damaged'][0][] = [];
    leader.node.on('snapshot-damaged', (event) => damaged.push(event));
    const before = leader.node.status().lastIndex;
    const last = Math.ceil((before + 1) / 8) * 8 + more;
    for (let index = before; index < last; index += 1) await leader.node.propose(1);
    expect(leader.node.status().lastIndex).toBe(last);
    await until(() => leader.node.status().floorIndex === last - more);
    damage(leader.node.id);
    const transferred: string[] = [];
    leader.node.on('snapshot-transfer', ({ phase }) => transferred.push(phase));
    const failed: unknown[] = [];
    const n3 = await open('n3', { bootstrap: { members }, ...compacting });
    n3.node.on('snapshot-failed', (event) => failed.push(event));
    await until(() => n3.machine.total === leader.machine.total);
    expect(damaged).toMatchObject([{ index: last - more, isReplaced: true }]);
    expect(damaged[0]?.error).toBeInstanceOf(SnapshotDamaged);
    expect(failed).toEqual([]);
    expect(transferred).toContain('completed');
    // The replica also restored its own snapshot when it was opened.
    expect(n3.machine.restored).toBe(2);
  });

  it('does not report the snapshot again for a failed read that ends after the replacement', async () => {
    const failReads: (() => void)[] = [];
    const withTwoFailingReads = (storage: Storage): Storage => ({
      open: async (request) =>
        wrapInstance(await storage.open(request), {
          snapshots: (snapshots) => ({
            read: (meta, range) =>
              failReads.length === 2
                ? snapshots.read(meta, range)
                : new Promise((_, reject) => failReads.push(() => reject(new SnapshotDamaged('corrupt')))),
          }),
        }),
    });
    const { leader, followers } = await nodes.bootstrap([...ids, 'n4', 'n5'], () => ({
      storage: withTwoFailingReads(memoryStorage()),
      ...compacting,
      raft,
    }));
    const damaged: unknown[] = [];
    leader.on('snapshot-damaged', (event) => damaged.push(event));
    const heal = nodes.isolate(leader, followers.slice(0, 2));
    while (leader.status().lastIndex < 8) await leader.propose(1);
    await until(() => leader.status().floorIndex === 8);
    heal();
    await until(() => failReads.length === 2);
    const replaced = next(leader, 'snapshot-taken');
    failReads[0]?.();
    expect(await replaced).toMatchObject({ index: 8 });
    failReads[1]?.();
    await until(() => followers.every((node) => node.status().appliedIndex === 8));
    expect(damaged).toHaveLength(1);
  });
});
