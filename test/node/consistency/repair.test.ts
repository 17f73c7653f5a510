import { describe, expect, it } from 'vitest';
import { snapshotPolicy } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { bytesOf } from '../../support/chunks.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import type { Node } from '../nodes.ts';
import { consistencyMessageIn, DigestedLedger, Ledger, Ledgers, ones, withLedgers } from './ledgers.ts';

const save = bytesOf;

describe('repairState', () => {
  it('repairs a replica that a check has named, without a restart, and saves its old state', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, faulty, source) => {
      await cluster.write(5);
      await cluster.settleAt('agreed');
      cluster.of(faulty as Node).total = 424242;
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'diverged', minority: [faulty?.id] });
      await cluster.until(() => faulty?.status().consistency.isolated === true);
      const events: unknown[] = [];
      faulty?.on('state-repaired', (event) => events.push(event));
      let saved = '';
      const repaired = await faulty?.repairState({
        from: (source as Node).id,
        save: async (backup) => (saved = String(await bytesOf(backup))),
      });
      expect([saved, events]).toEqual([expect.stringContaining('424242'), [repaired]]);
      expect(await faulty?.read('')).toBe(5);
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
      await cluster.settleAt('agreed');
      expect(await (await cluster.restart(faulty as Node)).read('')).toBe(5);
    }));

  it.each([false, true])('can copy the minority onto the majority (isolated: %s)', (isolateDiverged) =>
    withLedgers(Ledger, { isolateDiverged }, async (cluster, right, ...wrong) => {
      cluster.of(right).acceptsDebits = true;
      await cluster.write(-5);
      await cluster.settleAt('diverged');
      for (const node of wrong) await node.repairState({ from: right.id, save });
      await cluster.until(() => cluster.nodes.every((node) => node.status().notReady === null));
      await cluster.write(1);
      await cluster.settleAt('agreed');
      expect(await Promise.all(cluster.nodes.map((node) => node.read('')))).toEqual([-4, -4, -4]);
    }),
  );

  it('uses the present states, not the snapshots that exist at the same index', () =>
    withLedgers(Ledger, {}, async (cluster, source, target) => {
      await cluster.settleAt('agreed');
      await Promise.all([source.snapshot(), target?.snapshot()]);
      cluster.of(source).total = 111222;
      cluster.of(target as Node).total = 333444;
      let saved = '';
      await target?.repairState({
        from: source.id,
        save: async (backup) => (saved = String(await bytesOf(backup))),
      });
      expect([saved, await target?.read('')]).toEqual([expect.stringContaining('333444'), 111222]);
    }));

  it('survives lost and repeated messages while commands and snapshots continue', () => {
    const cluster = new Ledgers(() => new Ledger());
    const options = {
      snapshots: snapshotPolicy({ entries: 5, keepEntries: 0 }),
      raft: { snapshotChunkBytes: 8 },
    };
    return cluster.run(options, async (leader, faulty) => {
      cluster.of(faulty as Node).total = 1000;
      let count = 0;
      cluster.fate = (message) => {
        if (consistencyMessageIn(message)?.kind.startsWith('state') !== true) return 1;
        count += 1;
        return count % 3;
      };
      await Promise.all([faulty?.repairState({ from: leader.id, save }), cluster.write(...ones(100))]);
      expect(await faulty?.read('')).toBe(100);
    });
  });

  it('waits for a source whose snapshot takes longer than the timeout', () =>
    withLedgers(Ledger, {}, async (cluster, target, source) => {
      Object.assign(cluster.of(source as Node), {
        async *snapshot() {
          await cluster.sleep(3000);
          yield Buffer.from('7');
        },
      });
      await target.repairState({ from: (source as Node).id, save, timeoutMs: 500 });
      expect(await target.read('')).toBe(7);
    }));

  it('leaves the state alone when it fails, and lets snapshots resume', () =>
    withLedgers(Ledger, {}, async (cluster, leader, follower) => {
      const target = follower as Node;
      const from = leader.id;
      cluster.of(target).total = 9;
      const reasonOf = (options: Parameters<Node['repairState']>[0]) =>
        target
          .repairState(options)
          .catch((error: { name: string; reason?: string }) => error.reason ?? error.name);
      expect(await reasonOf({ from: target.id, save })).toBe('InvalidOptions');
      expect(await reasonOf({ from } as never)).toBe('InvalidOptions');
      expect(await reasonOf(undefined as never)).toBe('InvalidOptions');
      expect(await reasonOf({ from, save: async () => {} })).toBe('not-saved');
      expect(await reasonOf({ from, save: () => Promise.reject(new Error('disk full')) })).toBe('not-saved');
      expect(await reasonOf({ from, save, signal: AbortSignal.abort() })).toBe('aborted');
      cluster.fate = (message) => (consistencyMessageIn(message)?.kind === 'state-chunk' ? 0 : 1);
      expect(await Promise.all([reasonOf({ from, save }), reasonOf({ from, save })])).toEqual([
        'timed-out',
        'in-progress',
      ]);
      cluster.of(leader).snapshot = () => JSON.parse('');
      expect(await reasonOf({ from, save })).toBe('source-refused');
      await cluster.write(1);
      expect(await target.read('')).toBe(10);
      expect((await target.snapshot())?.index).toBe(target.status().appliedIndex);
    }));

  it('rejects with Closed if the node closes meanwhile', () =>
    withLedgers(Ledger, {}, async (cluster, leader, target) => {
      cluster.fate = (message) => (consistencyMessageIn(message)?.kind === 'state-chunk' ? 0 : 1);
      const repair = target?.repairState({ from: leader.id, save }).catch((error: unknown) => error);
      await cluster.sleep(500);
      await target?.close();
      expect(await repair).toMatchObject({ name: 'Closed' });
    }));

  it('rejects with Closed at once if the node closes while its storage is reopening', () =>
    withLedgers(Ledger, {}, async (cluster, leader, follower) => {
      const storage = memoryStorage();
      const node = await cluster.restart(follower as typeof leader, { storage });
      await cluster.sleep(5_000);
      storage.open = () => Promise.reject(new Error('the disk is away'));
      let outcome: unknown;
      node.repairState({ from: leader.id, save }).catch((error: unknown) => {
        outcome = error;
      });
      await new Promise((resolve) => node.once('storage-reopen-failed', resolve));
      await node.close();
      await cluster.sleep(0);
      expect(outcome).toMatchObject({ name: 'Closed' });
    }));

  it('repairs one group of a host on disk, leaves the others alone, and lets the group quiesce again', async () => {
    const world = new SimulatedHosts();
    const ids = ['a', 'b', 'c'];
    const bootstrap = { members: ids.map((id) => ({ id, address: id })) };
    const hosts = [await world.host('a'), await world.host('b'), await world.host('c')];
    const others = await world.bootstrap('other', hosts);
    const machines = ids.map(() => new DigestedLedger());
    let sent = 0;
    const observer = ({ kind }: { kind: string }) => (sent += Number(kind === 'sent'));
    const [a, b] = (await world.settle(
      Promise.all(
        hosts.map((host, at) =>
          host.open('g', { stateMachine: machines[at] as Ledger, bootstrap, observer }),
        ),
      ),
    )) as [Node, Node];
    await world.settle(a.propose(5, { forward: true }));
    await world.advance(3000);
    const before = others.map((node) => [node.status().boot, node.status().term]);
    (machines[0] as Ledger).total = 6;
    expect(await world.settle(b.checkConsistency())).toMatchObject({ minority: ['a'] });
    await world.settle(a.repairState({ from: 'b', save }));
    expect(await world.settle(a.read(''))).toBe(5);
    await world.advance(5000);
    sent = 0;
    await world.advance(10_000);
    expect([sent, a.status().consistency.verdict]).toEqual([0, 'agreed']);
    expect(others.map((node) => [node.status().boot, node.status().term])).toEqual(before);
  });
});
