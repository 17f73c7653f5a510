import { describe, expect, it, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { snapshotPolicy } from '../../../src/index.ts';
import { bytesOf } from '../../support/chunks.ts';
import type { Node } from '../nodes.ts';
import { DigestedLedger, Ledger, ones, withLedgers } from './ledgers.ts';

const snapshots = snapshotPolicy({ entries: 10, keepEntries: 0 });

describe('a replica in the minority', () => {
  it('gives up leadership and serves nothing, but still counts towards the quorum', () =>
    withLedgers(DigestedLedger, {}, async (cluster, faulty) => {
      await cluster.write(5);
      cluster.of(faulty).total = 6;
      expect(await faulty.checkConsistency()).toMatchObject({ minority: [faulty.id], isolated: true });
      await cluster.until(() => ![undefined, faulty.id].includes(faulty.status().leader?.id));
      await expect(faulty.read('', { consistency: 'local' })).rejects.toMatchObject({ reason: 'isolated' });
      await expect(bytesOf(faulty.backup())).rejects.toMatchObject({
        name: 'BackupFailed',
        reason: 'isolated',
      });
      await expect(faulty.propose(1, { forward: true })).rejects.toMatchObject({
        leader: { id: cluster.leader.id },
      });
      expect([faulty.status().notReady, faulty.metrics().raft_consistency_isolated]).toEqual([
        expect.stringContaining('isolated'),
        1,
      ]);
      const { leader } = cluster;
      await expect(leader.transferLeadership(faulty.id)).rejects.toMatchObject({ name: 'TransferFailed' });
      cluster.partition(cluster.nodes.filter((node) => node !== leader && node !== faulty));
      expect(await leader.propose(1)).toBe(6);
    }));

  it.each([
    [Ledger, true],
    [DigestedLedger, false],
  ])('follows the option isolateDiverged (%o, %s)', (Machine, isolateDiverged) =>
    withLedgers(Machine, { isolateDiverged }, async (cluster, _, faulty) => {
      cluster.of(faulty as Node).acceptsDebits = true;
      await cluster.write(-1);
      await cluster.until(() => faulty?.status().consistency.minority.length === 1);
      expect(faulty?.status().consistency.isolated).toBe(isolateDiverged);
    }),
  );

  it('stays the only isolated one if the other two then differ as well', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, first, second) => {
      cluster.of(first as Node).total = 1;
      await leader.checkConsistency();
      await cluster.until(() => first?.status().consistency.isolated === true);
      await cluster.write(5);
      cluster.of(second as Node).total = 6;
      await leader.checkConsistency();
      await cluster.sleep(2000);
      expect([leader, second].map((node) => node?.status().consistency.isolated)).toEqual([false, false]);
      expect(await leader.propose(1)).toBe(6);
    }));

  it('fails the reads that were waiting', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, faulty) => {
      cluster.of(faulty as Node).total = 1;
      cluster.fate = ({ kind }) => (kind === 'ReadIndexRequest' ? 0 : 1);
      const read = faulty?.read('').catch((error: unknown) => error);
      await leader.checkConsistency();
      expect(await read).toMatchObject({ reason: 'isolated' });
    }));

  it('sends its clients to another replica', () =>
    withLedgers(DigestedLedger, { serveClients: true }, async (cluster, faulty) => {
      const members = cluster.nodes.map(({ id }) => ({ id, address: id }));
      const client = connect<number, number, string, number>({ members, platform: cluster.clientPlatform });
      await client.propose(5);
      cluster.of(faulty).total = 100;
      await faulty.checkConsistency();
      const answers = [client.read('', { consistency: 'local' }), client.read('')];
      expect([...(await Promise.all(answers)), await client.propose(1)]).toEqual([5, 5, 6]);
      await client.close();
    }));

  it('makes a client back off from reconnecting', () =>
    withLedgers(DigestedLedger, { serveClients: true }, async (cluster, leader, faulty) => {
      const { id } = faulty as Node;
      cluster.of(faulty as Node).total = 100;
      await leader.checkConsistency();
      await cluster.until(() => faulty?.status().consistency.isolated === true);
      const dial = vi.fn(cluster.clientPlatform.dial);
      const client = connect({
        members: [{ id, address: id }],
        platform: { ...cluster.clientPlatform, dial },
      });
      await expect(client.read('', { timeoutMs: 5000 })).rejects.toMatchObject({ name: 'ReadFailed' });
      await client.close();
      expect(dial.mock.calls.length).toBeLessThan(20);
    }));

  it.each([0, 1])('is passed over when the leader chooses a successor (follower %i)', (at) =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, ...followers) => {
      cluster.of(followers[at] as Node).total = 100;
      await leader.checkConsistency();
      await leader.transferLeadership();
      expect(cluster.leader.id).toBe(followers[1 - at]?.id);
    }),
  );

  it('sends no snapshot while it is still the leader', () =>
    withLedgers(DigestedLedger, { size: 5, snapshots }, async (cluster, faulty, behind) => {
      const heal = cluster.partition([behind as Node]);
      await cluster.write(...ones(15));
      cluster.of(faulty).total = 100;
      await faulty.snapshot();
      // No follower ever catches up with the check entries, so the transfer of leadership cannot complete.
      faulty.on('consistency-changed', ({ isolated }) => {
        if (!isolated) return;
        cluster.fate = (message) => (message.kind === 'AppendEntries' && message.entries.length > 0 ? 0 : 1);
        faulty.checkConsistency({ timeoutMs: 1 });
        heal();
      });
      await faulty.checkConsistency({ timeoutMs: 500 });
      await cluster.sleep(500);
      expect(faulty.status()).toMatchObject({ role: 'leader', consistency: { isolated: true } });
      expect(cluster.ofKind('InstallSnapshot').filter(({ data }) => data.length > 0)).toEqual([]);
      cluster.fate = () => 1;
      await cluster.until(() => cluster.of(behind as Node).total > 0);
      expect(cluster.of(behind as Node).total).toBeLessThan(100);
    }));

  it('blocks the cluster if it alone has compacted entries, until a lagging voter is repaired from it', () =>
    withLedgers(DigestedLedger, { snapshots }, async (cluster, lost, ...followers) => {
      const [faulty, behind] = followers as [Node, Node];
      cluster.of(faulty).total = 100;
      await lost.checkConsistency();
      await cluster.until(() => faulty.status().consistency.isolated);
      const heal = cluster.partition([behind]);
      await cluster.write(...ones(25));
      await cluster.until(() => faulty.status().floorIndex > behind.status().lastIndex);
      heal();
      cluster.partition([lost]);
      await cluster.until(() => faulty.status().role === 'leader');
      await expect(behind.read('', { timeoutMs: 2000 })).rejects.toMatchObject({ name: 'ReadFailed' });
      expect(cluster.of(behind).total).toBe(0);
      await behind.repairState({ from: faulty.id, save: bytesOf });
      await cluster.until(() => !faulty.status().consistency.isolated);
      expect(await behind.read('')).toBe(125);
    }));

  it('is isolated again after a restart from its own snapshot', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, faulty) => {
      cluster.of(faulty as Node).total = 1;
      await leader.checkConsistency();
      await faulty?.snapshot();
      const restarted = await cluster.restart(faulty as Node);
      await cluster.until(() => restarted.status().consistency.isolated);
    }));

  it('serves again if a restart has cured it', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, faulty) => {
      cluster.of(faulty as Node).total = 1;
      await leader.checkConsistency();
      await cluster.write(2);
      await cluster.settleAt('diverged');
      const restarted = await cluster.restart(faulty as Node);
      await cluster.settleAt('agreed');
      expect(await restarted.read('')).toBe(2);
    }));

  it('no longer affects the verdict once it is removed', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, faulty) => {
      cluster.of(faulty as Node).total = 1;
      await leader.checkConsistency();
      await leader.changeMembership({ remove: [(faulty as Node).id] });
      await cluster.until(() => leader.status().consistency.verdict === 'agreed');
    }));
});

describe('a replica that was restored from a snapshot', () => {
  it.each([false, true])('is no witness for the source (after a restart: %s)', (restarts) =>
    withLedgers(DigestedLedger, { snapshots }, async (cluster, faulty, copy) => {
      const heal = cluster.partition([copy as Node]);
      cluster.of(faulty).total = 100;
      await cluster.write(...ones(25));
      heal();
      await cluster.until(() => cluster.of(copy as Node).total === 125);
      if (restarts) await cluster.restart(copy as Node);
      const { verdict, divergence } = await faulty.checkConsistency();
      await cluster.settleAt('diverged');
      expect([verdict, divergence?.evidence]).toEqual(['diverged', 'digest']);
      expect(cluster.changes.filter(({ minority }) => minority.length > 0)).toEqual([]);
    }),
  );

  it('is no witness if its snapshot was taken after a check at the same index', () =>
    withLedgers(DigestedLedger, {}, async (cluster, faulty, copy) => {
      await faulty.checkConsistency();
      await cluster.settleAt('agreed');
      cluster.of(faulty).total = 100;
      await copy?.repairState({ from: faulty.id, save: bytesOf });
      expect(await faulty.checkConsistency()).toMatchObject({ verdict: 'diverged', minority: [] });
    }));

  it('is a witness again after the check that the leader then runs', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, restored, faulty) => {
      await cluster.write(1);
      await cluster.settleAt('agreed');
      await restored?.snapshot();
      await cluster.restart(restored as Node);
      await cluster.until(() => cluster.of(leader).digests === 1);
      await cluster.settleAt('agreed');
      cluster.of(faulty as Node).total = 7;
      expect(await leader.checkConsistency()).toMatchObject({ minority: [faulty?.id] });
    }));
});
