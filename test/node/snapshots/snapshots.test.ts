import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  OutcomeUnknown,
  type SnapshotMeta,
  type StateMachine,
  StateMachineFailed,
  StorageRefused,
  snapshotPolicy,
} from '../../../src/index.ts';
import { fileStorage, memoryStorage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { Nodes, next, proposeOnes, Total, withFailingSnapshots } from '../nodes.ts';

const nodes = Nodes.perTest();

const alone = { id: 'n1', bootstrap: { members: [{ id: 'n1', address: 'n1' }] } };
const every = (entries: number, keepEntries = 2) => ({ snapshots: snapshotPolicy({ entries, keepEntries }) });

describe('snapshots of the local state machine', () => {
  it('are taken at every multiple of `entries`, and the log is compacted except for `keepEntries`', async () => {
    const taken: SnapshotMeta[] = [];
    const node = await nodes.open({ ...alone, ...every(10) });
    node.on('snapshot-taken', (meta) => taken.push(meta));
    await node.waitForLeader();
    await proposeOnes(node, 28);
    await until(() => node.status().floorIndex === 28);
    expect(taken.map(({ index }) => index)).toEqual([10, 20, 30]);
    expect(node.status().snapshot).toMatchObject({ index: 30, term: node.status().term });
    expect(node.metrics()).toMatchObject({
      raft_snapshot_index: 30,
      raft_floor_index: 28,
      raft_snapshots_taken_total: 3,
      raft_snapshots_failed_total: 0,
    });
    expect(await node.propose(1)).toBe(29);
  });

  it('compact the log even if the policy omits keepEntries and snapshot() returns a promise', async () => {
    class AsyncSnapshotTotal extends Total {
      // biome-ignore lint/suspicious/noExplicitAny: untyped code may return a promise here.
      override snapshot(): any {
        return Promise.resolve(super.snapshot());
      }
    }
    const snapshots = { due: ({ index }: { index: number }) => index % 100 === 0 };
    const node = await nodes.openAlone({ snapshots, stateMachine: new AsyncSnapshotTotal() });
    await Promise.all(Array.from({ length: 1200 }, () => node.propose(1)));
    // The snapshot due at entry 1,200 has a later index if another was still being written.
    const taken = () => node.status().snapshot?.index ?? 0;
    await until(() => taken() >= 1200 && node.status().floorIndex === taken() - 1000);
    expect(await node.snapshot()).toMatchObject({ index: 1202 });
  });

  it('let a restarted replica skip the commands that they cover', async () => {
    const storage = memoryStorage();
    const before = await nodes.openAlone({ ...every(10), storage });
    await proposeOnes(before, 28);
    await until(() => before.status().snapshot?.index === 30);
    await proposeOnes(before, 2);
    await before.close();
    const stateMachine = new Total();
    const after = await nodes.openAlone({ ...every(10), storage, stateMachine });
    expect(await after.read('total')).toBe(30);
    expect(stateMachine).toMatchObject({ restored: 1, applied: 2 });
  });

  it('compact the log after a restart if a crash came between the snapshot and the compaction', async () => {
    const storage = memoryStorage();
    // Create the state after such a crash: the snapshot exists, but the log starts long before it.
    const before = await nodes.openAlone({ ...every(10, 100), storage });
    await proposeOnes(before, 22);
    await until(() => before.status().snapshot?.index === 20);
    expect(before.status().floorIndex).toBe(0);
    await before.close();
    const after = await nodes.open({ ...alone, ...every(10), storage });
    await until(() => after.status().floorIndex === 18);
    expect(after.status().snapshot?.index).toBe(20);
  });

  it('do not accumulate on disk when keepEntries exceeds the distance between them', async () => {
    const directory = temporaryFolder();
    const node = await nodes.open({
      ...alone,
      storage: fileStorage({ directory }),
      snapshots: snapshotPolicy({ bytes: 1_000 }),
    });
    let taken = 0;
    node.on('snapshot-taken', () => {
      taken += 1;
    });
    await node.waitForLeader();
    await proposeOnes(node, 300);
    await until(() => taken >= 5);
    expect(node.status().floorIndex).toBe(0);
    await node.close();
    const files = await readdir(join(directory, 'snapshots-default'));
    expect(files.length).toBeLessThanOrEqual(2);
    expect(files.length).toBeGreaterThan(0);
  });

  it('are taken on demand, only once per state, and not at all without applied entries or a snapshot() method', async () => {
    const node = await nodes.openAlone();
    await node.propose(5);
    const meta = await node.snapshot();
    expect(meta).toMatchObject({ index: node.status().appliedIndex, size: 46 });
    expect(await node.snapshot()).toEqual(meta);
    expect(node.metrics().raft_snapshots_taken_total).toBe(1);
    await node.propose(5);
    expect((await node.snapshot())?.index).toBe((meta?.index ?? 0) + 1);

    const waiting = await nodes.open({ id: 'n2' });
    expect(await waiting.snapshot()).toBeNull();
    const { apply, query } = { apply: () => 0, query: () => 0 };
    const without = await nodes.openAlone({
      id: 'n3',
      bootstrap: { members: [{ id: 'n3', address: 'n3' }] },
      stateMachine: { apply, query },
      ...every(2),
    });
    await proposeOnes(without, 5);
    expect(await without.snapshot()).toBeNull();
    expect(without.status()).toMatchObject({ snapshot: null, floorIndex: 0 });
  });

  it('emit snapshot-failed if the iterator throws, and are retried a few entries later', async () => {
    const stateMachine = new Total();
    let failing = true;
    const realSnapshot = stateMachine.snapshot.bind(stateMachine);
    stateMachine.snapshot = function* () {
      yield Buffer.from('1');
      if (failing) throw new Error('out of pencils');
      yield* realSnapshot();
    };
    const node = await nodes.openAlone({ ...every(10), stateMachine });
    const failed = next(node, 'snapshot-failed');
    await proposeOnes(node, 10);
    expect(await failed).toMatchObject({ index: 10, origin: 'taken', error: { message: 'out of pencils' } });
    await expect(node.snapshot()).rejects.toThrow('out of pencils');
    failing = false;
    const taken = next(node, 'snapshot-taken');
    await proposeOnes(node, 8);
    expect((await taken).index).toBeLessThan(20);
    expect(node.status().state).toBe('running');
    expect(node.metrics()).toMatchObject({ storage_failures_total: 0 });
  });

  it.each([
    ['the state itself', () => ({ total: 1 }), 'found object'],
    ['text', () => '{"total":1}', 'chunks must be Uint8Arrays; found {'],
    ['undefined', () => undefined, 'found undefined'],
    ['null', () => null, 'found object'],
  ])('fail with a descriptive error if snapshot() returns %s', async (_what, snapshot, found) => {
    const stateMachine = Object.assign(new Total(), { snapshot: snapshot as never });
    const node = await nodes.openAlone({ stateMachine });
    await node.propose(1);
    await expect(node.snapshot()).rejects.toThrow(found);
  });

  it('from an async snapshot() match their index, because commands wait until it has resolved', async () => {
    const total = new Total();
    const take = total.snapshot.bind(total);
    const late = {
      async snapshot() {
        await new Promise((resolve) => setTimeout(resolve, 20));
        return take();
      },
    };
    const storage = memoryStorage();
    const options = { ...alone, ...every(10), storage };
    const node = await nodes.open({ ...options, stateMachine: Object.assign(total, late as never) });
    await node.waitForLeader();
    const taken = next(node, 'snapshot-taken');
    await proposeOnes(node, 25);
    await taken;
    await node.close();
    const again = await nodes.open(options);
    await again.waitForLeader();
    expect(await again.read('total')).toBe(25);
  });

  it('that fail to be written cause the storage to reopen, and are then taken again', async () => {
    const faults = { failures: 1 };
    const node = await nodes.openAlone({
      ...every(10),
      storage: withFailingSnapshots(memoryStorage(), faults),
    });
    const failed = next(node, 'storage-failed');
    const taken = next(node, 'snapshot-taken');
    await Promise.allSettled([proposeOnes(node, 8)]);
    expect((await failed).error).toMatchObject({ message: 'input/output error' });
    expect((await taken).index).toBeGreaterThanOrEqual(10);
    expect(node.status()).toMatchObject({ boot: 2, state: 'running' });
  });

  it('make open() fail if the state machine cannot restore them', async () => {
    const storage = memoryStorage();
    const before = await nodes.openAlone({ storage });
    await before.propose(5);
    await before.snapshot();
    await before.close();
    const withoutRestore: StateMachine<number, number, string, number> = { apply: (n) => n, query: () => 0 };
    const opening = nodes.open({ ...alone, storage, stateMachine: withoutRestore });
    await expect(opening).rejects.toThrow(
      /the state machine has no restore\(\), but entries up to 3 are available only in/,
    );
    const throwing = { ...withoutRestore, restore: () => Promise.reject(new Error('what is this?')) };
    await expect(nodes.open({ ...alone, storage, stateMachine: throwing })).rejects.toThrow(
      /failed to restore the snapshot of entry 3 \(term 2\): what is this\?/,
    );
    const lazy = { ...withoutRestore, restore: () => {} };
    const opened = await nodes.open({ ...alone, storage, stateMachine: lazy });
    expect(opened.status().appliedIndex).toBe(3);
  });
});

describe('snapshots sent by the leader', () => {
  it('bring a replica up to date that was down while the log was compacted', async () => {
    const machines = new Map(['n1', 'n2', 'n3'].map((id) => [id, new Total()]));
    const storages = new Map(['n1', 'n2', 'n3'].map((id) => [id, memoryStorage()]));
    const options = (id: string) => ({
      ...every(10),
      stateMachine: machines.get(id) ?? new Total(),
      storage: storages.get(id) ?? memoryStorage(),
      raft: { snapshotChunkBytes: 1 },
    });
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], options);
    const away = followers[0];
    if (away === undefined) throw new Error('no follower');
    await away.close();
    await proposeOnes(leader, 57);
    await until(() => leader.status().snapshot?.index === 50);

    const phases: string[] = [];
    leader.on('snapshot-transfer', ({ peer, phase }) => phases.push(`${peer} ${phase}`));
    const stateMachine = new Total();
    const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
    const countedFrom = new Set<number>();
    const restarted = await nodes.open({
      ...options(away.id),
      id: away.id,
      bootstrap: { members },
      stateMachine,
      snapshots: {
        due: ({ index, entriesSince }) => {
          if (index > 50) countedFrom.add(index - entriesSince);
          return false;
        },
      },
    });
    const installed = next(restarted, 'snapshot-installed');
    expect(await installed).toMatchObject({ index: 50 });
    await until(() => restarted.status().appliedIndex === leader.status().appliedIndex);
    expect(stateMachine.total).toBe(57);
    expect(stateMachine.restored).toBe(1);
    expect([...countedFrom], 'the policy counts from the received snapshot').toEqual([50]);
    expect(restarted.metrics()).toMatchObject({
      raft_snapshots_installed_total: 1,
      raft_snapshot_receiving: 0,
    });
    expect(phases).toEqual([`${away.id} begun`, `${away.id} completed`]);
    expect(await leader.propose(1)).toBe(58);
  });

  it('stop a replica whose state machine cannot restore them', async () => {
    const withoutRestore: StateMachine<number, number, string, number> = { apply: (n) => n, query: () => 0 };
    const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
    const storage = memoryStorage();
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) => ({
      ...every(10),
      ...(id === 'n3' ? { stateMachine: withoutRestore, storage } : {}),
    }));
    const away = [leader, ...followers].find(({ id }) => id === 'n3');
    await away?.close();
    const remaining = [leader, ...followers].filter((node) => node !== away);
    const leading = await electedAmong(remaining);
    await proposeOnes(leading, 30);
    await until(() => leading.status().floorIndex >= 20);
    const restarted = await nodes.open({
      id: 'n3',
      bootstrap: { members },
      stateMachine: { ...withoutRestore },
      storage,
    });
    const { error } = await next(restarted, 'stopped');
    expect(error).toBeInstanceOf(StateMachineFailed);
    expect(error?.message).toMatch(/has no restore\(\)/);
  });
});

describe('opening a node', () => {
  it('refuses a compacted log whose snapshot is missing', async () => {
    const storage = memoryStorage();
    const node = await nodes.openAlone({ ...every(10), storage });
    await proposeOnes(node, 20);
    await until(() => node.status().floorIndex > 0);
    await node.close();
    const withoutSnapshots = {
      open: async (request: Parameters<typeof storage.open>[0]) => {
        const instance = await storage.open(request);
        const snapshots = (group: string) => ({
          ...instance.snapshots(group),
          latest: async () => null,
        });
        return {
          identity: instance.identity,
          failed: instance.failed,
          snapshots,
          adoptCluster: (clusterId: string) => instance.adoptCluster(clusterId),
          openLog: (group: string) => instance.openLog(group),
          stats: () => instance.stats(),
          close: () => instance.close(),
        };
      },
    };
    const opening = nodes.open({ ...alone, storage: withoutSnapshots });
    await expect(opening).rejects.toThrow(/the log begins after entry 18, but there is no intact snapshot/);
    await expect(nodes.open({ ...alone, storage: withoutSnapshots })).rejects.toBeInstanceOf(StorageRefused);
  });
});

describe('a pending proposal whose index is covered by a received snapshot', () => {
  it('is rejected with OutcomeUnknown', async () => {
    // The leader is partitioned with a proposal in its log that the others never receive, and they compact
    // past its index.
    const ids = ['n1', 'n2', 'n3'];
    const { leader, followers } = await nodes.bootstrap(ids, () => every(10));
    const heal = nodes.isolate(leader, followers);
    const proposal = leader.propose(1000, { timeoutMs: 60_000 });
    const settled = expect(proposal).rejects.toThrow(
      /restored a snapshot up to entry \d+ instead of applying the entry/,
    );
    const successor = await electedAmong(followers);
    await proposeOnes(successor, 30);
    await until(() => successor.status().floorIndex >= 20);
    heal();
    await settled;
    await expect(proposal).rejects.toBeInstanceOf(OutcomeUnknown);
    await until(() => leader.status().appliedIndex === successor.status().appliedIndex);
  });
});
