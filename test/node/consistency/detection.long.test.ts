import { describe, expect, it, vi } from 'vitest';
import { hooks, snapshotPolicy } from '../../../src/index.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { memoryStorage, type Storage, StorageFailed } from '../../../src/storage/index.ts';
import { bytesOf } from '../../support/chunks.ts';
import type { Node } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';
import { consistencyMessageIn, DigestedLedger, Ledger, Ledgers, ones, withLedgers } from './ledgers.ts';

const snapshots = snapshotPolicy({ entries: 10, keepEntries: 0 });

describe('the default comparison', () => {
  it('reports every eighth heartbeat under load, and dates its last agreement while a member is away', () =>
    withLedgers(Ledger, {}, async (cluster, leader, away) => {
      const { heartbeatIntervalMs } = defaultRaftOptions;
      const writeFor = async (heartbeats: number): Promise<void> => {
        for (const amount of ones(heartbeats))
          await Promise.all([cluster.write(amount), cluster.sleep(heartbeatIntervalMs)]);
      };
      await writeFor(8);
      cluster.sent.length = 0;
      await writeFor(16);
      // Each of three members reports to two others, twice.
      expect(cluster.sent.filter(consistencyMessageIn).length).toBeLessThanOrEqual(3 * 2 * 2);
      await cluster.stop((away as Node).id);
      await writeFor(24);
      expect(leader.status().consistency.agreedMsAgo).toBeGreaterThanOrEqual(16 * heartbeatIntervalMs);
    }));

  it('agrees without appending an entry, and then sends nothing', () =>
    withLedgers(Ledger, {}, async (cluster, leader) => {
      const { lastIndex } = leader.status();
      await cluster.write(1, -1, 2);
      await cluster.settleAt('agreed');
      expect(leader.status()).toMatchObject({
        lastIndex: lastIndex + 3,
        consistency: { agreedIndex: lastIndex + 3 },
      });
      expect(leader.metrics().raft_consistency_verdict).toContainEqual({
        labels: { verdict: 'agreed' },
        value: 1,
      });
      await cluster.sleep(2000);
      cluster.sent.length = 0;
      await cluster.sleep(5000);
      expect(cluster.sent.filter(consistencyMessageIn)).toEqual([]);
      expect(leader.status().consistency.agreedMsAgo).toBeGreaterThanOrEqual(7000);
    }));

  it.each([false, true])(
    'names a command that only some refuse, and without isolation stops nothing (in a session: %s)',
    (inSession) =>
      withLedgers(Ledger, { isolateDiverged: false }, async (cluster, leader, ...others) => {
        cluster.of(leader).acceptsDebits = true;
        await (inSession ? await leader.session() : leader).propose(-5);
        const index = leader.status().appliedIndex;
        await cluster.write(1, -1);
        await cluster.settleAt('diverged');
        await cluster.sleep(2000);
        for (const node of cluster.nodes) {
          expect(node.status().consistency).toMatchObject({
            agreedIndex: index - 1,
            divergence: { index, evidence: 'refusal' },
            minority: [leader.id],
            isolated: false,
          });
        }
        expect(leader.status().consistency.divergence?.sides).toEqual(
          expect.arrayContaining([
            { value: 'applied', members: [leader.id] },
            { value: 'refused', members: others.map(({ id }) => id) },
          ]),
        );
        expect([leader.status().role, await leader.read('')]).toEqual(['leader', -5]);
      }),
  );

  it('keeps the verdict through a rolling restart from snapshots, which erases the evidence', () =>
    withLedgers(Ledger, { snapshots, isolateDiverged: false }, async (cluster, leader, ...others) => {
      cluster.of(leader).acceptsDebits = true;
      // No periodic report falls between the command and the first restart.
      await cluster.write(-5, ...ones(15));
      for (const node of [...others, leader]) {
        await cluster.restart(node);
        await cluster.settleAt('diverged');
      }
      for (const node of cluster.nodes) expect(node.status().consistency.minority).toEqual([leader.id]);
    }));

  it('notices a replay that comes out differently, even below an index at which all were equal', () => {
    let isUpgraded = false;
    const cluster = new Ledgers(() => Object.assign(new DigestedLedger(), { acceptsDebits: isUpgraded }));
    return cluster.run({ isolateDiverged: false }, async (leader, follower) => {
      await cluster.write(-5);
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
      isUpgraded = true;
      await cluster.restart(follower as Node);
      await cluster.settleAt('diverged');
      expect(leader.status().consistency.divergence?.evidence).toBe('refusal');
    });
  });

  it('agrees again once the other replicas have replayed the command with the new code', () => {
    let isUpgraded = false;
    const cluster = new Ledgers(() => Object.assign(new Ledger(), { acceptsDebits: isUpgraded }));
    return cluster.run({}, async (leader, ...others) => {
      cluster.of(leader).acceptsDebits = true;
      await cluster.write(-5);
      await cluster.settleAt('diverged');
      isUpgraded = true;
      for (const node of others) await cluster.restart(node);
      await cluster.settleAt('agreed');
    });
  });

  it.each([Ledger, DigestedLedger])(
    'raises no alarm across restarts and installed snapshots (%o)',
    (Machine) =>
      withLedgers(Machine, { snapshots }, async (cluster, _, first, second) => {
        await cluster.write(-1, ...ones(10), -1);
        await cluster.restart(first as Node);
        const heal = cluster.partition([second as Node]);
        await cluster.write(-1, ...ones(25), -1);
        heal();
        await cluster.write(-1, 1);
        await cluster.settleAt('agreed');
        expect([cluster.of(second as Node).restored, cluster.alarms]).toEqual([1, []]);
      }),
  );

  it('finds one differing command among more refusals than a report holds', () =>
    withLedgers(Ledger, {}, async (cluster, leader, follower) => {
      const machine = cluster.of(follower as Node);
      const apply = machine.apply.bind(machine);
      machine.apply = (amount) => (amount === -2 ? 0 : apply(amount));
      const index = leader.status().lastIndex + 11;
      await Promise.allSettled(ones(1500).map((_, at) => leader.propose(at === 10 ? -2 : -1)));
      await cluster.settleAt('diverged');
      expect(leader.status().consistency.divergence?.index).toBe(index);
    }));

  it('reports different snapshot bytes once, as a suspicion that stops nothing', () => {
    const cluster = new Ledgers((id) => {
      const machine = new Ledger();
      machine.snapshot = () => [Buffer.from(`${machine.total}${id === 'n1' ? ' ' : ''}`)];
      return machine;
    });
    return cluster.run({ snapshots, isolateDiverged: true }, async (leader) => {
      await cluster.write(...ones(35));
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'unknown', minority: [] });
      await cluster.settleAt('unknown');
      expect(cluster.alarms.sort()).toEqual(['n1', 'n2', 'n3']);
      expect(await Promise.all(cluster.nodes.map((node) => node.read('')))).toEqual([35, 35, 35]);
    });
  });

  it('stays unknown when a member with other snapshot bytes restarts from a later snapshot', () =>
    withLedgers(Ledger, {}, async (cluster, leader, faulty) => {
      cluster.of(faulty as Node).total = 100;
      await leader.checkConsistency();
      await cluster.write(1);
      await cluster.settleAt('unknown');
      await faulty?.snapshot();
      const restarted = await cluster.restart(faulty as Node);
      await cluster.write(1);
      await cluster.sleep(2000);
      expect(leader.status().consistency.verdict).toBe('unknown');
      await restarted.repairState({ from: leader.id, save: bytesOf });
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    }));

  it('says whether the states were compared, or only the refusals', () =>
    withLedgers(Ledger, {}, async (cluster, leader) => {
      await cluster.settleAt('agreed');
      expect(leader.status().consistency.reason).toContain('their states have not been compared');
      const { reason, index } = await leader.checkConsistency();
      expect(reason).toContain(`their states were equal after entry ${index}`);
    }));

  it('keeps comparing a member that restarts after its storage was wiped and its boot number began again', () =>
    withLedgers(Ledger, { size: 2 }, async (cluster, leader) => {
      const [wiped, storage] = [memoryStorage(), memoryStorage()];
      for (let boot = 1; boot <= 3; boot += 1) await (await wiped.open({ id: 'n3' })).close();
      // The first opening fails at once, and the second finds a new incarnation, as it would after a quarantine.
      let opened = 0;
      const open: Storage['open'] = async (request) => {
        opened += 1;
        if (opened > 1) return storage.open(request);
        return {
          ...wrapInstance(await wiped.open(request), {}),
          failed: Promise.resolve(new StorageFailed('lost')),
        };
      };
      const join = { seeds: [{ id: leader.id, address: leader.id }] };
      const newcomer = await cluster.start('n3', { storage: { open }, join });
      await cluster.until(() => opened > 1);
      await leader.changeMembership({ add: [{ id: 'n3', address: 'n3' }] });
      await cluster.settleAt('agreed');
      await cluster.restart(newcomer);
      await cluster.write(1);
      await cluster.settleAt('agreed');
    }));

  it('turns unknown while a member is silent, and recovers afterwards', () =>
    withLedgers(Ledger, {}, async (cluster, leader, follower) => {
      await cluster.settleAt('agreed');
      const { agreedIndex } = leader.status().consistency;
      const heal = cluster.partition([follower as Node]);
      await cluster.write(1);
      await cluster.until(() => leader.status().consistency.verdict === 'unknown');
      expect(leader.status().consistency).toMatchObject({
        agreedIndex,
        reason: expect.stringContaining(`${follower?.id}`),
      });
      heal();
      await cluster.settleAt('agreed');
    }));

  it('never calls a method of the state machine that is named digest', () => {
    const digest = vi.fn();
    const cluster = new Ledgers(() => Object.assign(new Ledger(), { digest }));
    return cluster.run({ snapshots }, async (leader) => {
      await cluster.write(...ones(10));
      expect([(await leader.checkConsistency()).verdict, digest.mock.calls]).toEqual(['agreed', []]);
    });
  });
});

describe('checkConsistency', () => {
  it.each([Ledger, DigestedLedger])('compares at a new index, when called on a follower (%o)', (Machine) =>
    withLedgers(Machine, {}, async (_cluster, leader, follower) => {
      const index = leader.status().lastIndex + 1;
      expect(await follower?.checkConsistency()).toMatchObject({
        verdict: 'agreed',
        index,
        agreedIndex: index,
      });
    }),
  );

  it('is unknown if a member does not answer', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader) => {
      await cluster.settleAt('agreed');
      cluster.fate = (message) => (consistencyMessageIn(message) === null ? 1 : 0);
      expect(await leader.checkConsistency({ timeoutMs: 300 })).toMatchObject({ verdict: 'unknown' });
      expect(leader.status().consistency.verdict).toBe('unknown');
    }));

  it('is unknown without a leader, although the replicas agreed before', () =>
    withLedgers(DigestedLedger, {}, async (cluster, _, follower) => {
      await cluster.settleAt('agreed');
      cluster.partition([follower as Node]);
      expect(await follower?.checkConsistency()).toMatchObject({ verdict: 'unknown', index: null });
    }));

  it('is unknown in a cluster of one', () =>
    new Ledgers(() => new DigestedLedger()).run({ size: 1 }, async (leader) => {
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'unknown', agreedIndex: 0 });
    }));

  it('appends another entry if a new leader overwrites the first', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader) => {
      const heal = cluster.partition([leader]);
      await Promise.allSettled([1, 1].map((amount) => leader.propose(amount, { timeoutMs: 1 })));
      const check = leader.checkConsistency();
      await cluster.until(() =>
        cluster.nodes.some((node) => node !== leader && node.status().role === 'leader'),
      );
      heal();
      expect(await check).toMatchObject({ verdict: 'agreed' });
    }));

  it('does not leave the verdict unknown when it times out with an entry that is never committed', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, ...others) => {
      const heal = cluster.partition([leader]);
      await Promise.allSettled(ones(10).map((amount) => leader.propose(amount, { timeoutMs: 1 })));
      expect(await leader.checkConsistency({ timeoutMs: 1 })).toMatchObject({ verdict: 'unknown' });
      await cluster.until(() => others.some((node) => node.status().role === 'leader'));
      heal();
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    }));

  it('is unknown if there is neither a digest nor a snapshot, and leaves the standing verdict', () => {
    const cluster = new Ledgers(() => Object.assign(new Ledger(), { snapshot: undefined as never }));
    return cluster.run({}, async (leader) => {
      expect(await leader.checkConsistency()).toMatchObject({
        verdict: 'unknown',
        reason: expect.stringContaining('give the state machine snapshot() or a digest() hook'),
      });
      expect(leader.status().consistency.verdict).toBe('agreed');
      cluster.partition([leader]);
      expect(await leader.checkConsistency({ timeoutMs: 100 })).toMatchObject({ verdict: 'unknown' });
    });
  });

  it('is agreed if there is a digest but no snapshot', () => {
    const cluster = new Ledgers(() => Object.assign(new DigestedLedger(), { snapshot: undefined as never }));
    return cluster.run({}, async (leader) => {
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    });
  });

  it('does not make a replica that catches up compute the digest of every check that it missed', () => {
    const cluster: Ledgers<DigestedLedger> = new Ledgers(() => {
      const machine = new DigestedLedger();
      const { digest } = machine[hooks];
      machine[hooks].digest = () => cluster.sleep(5).then(() => digest?.() as string);
      return machine;
    });
    return cluster.run({}, async (leader, behind) => {
      await cluster.settleAt('agreed');
      const heal = cluster.partition([behind as Node]);
      for (let check = 0; check < 100; check += 1) await leader.checkConsistency({ timeoutMs: 50 });
      await cluster.sleep(5000);
      heal();
      await cluster.settleAt('agreed');
      expect(cluster.of(behind as Node).digests).toBeLessThan(15);
    });
  });

  it('completes more concurrent checks than a report has fingerprints', () =>
    withLedgers(DigestedLedger, {}, async (_cluster, leader, follower) => {
      for (const node of [leader, follower as Node]) {
        const checks = await Promise.all(ones(20).map(() => node.checkConsistency()));
        expect(checks.filter(({ verdict }) => verdict !== 'agreed')).toEqual([]);
      }
    }));

  it('rejects when it is aborted, and when the node closes', () =>
    withLedgers(Ledger, {}, async (cluster, _, follower) => {
      cluster.partition([follower as Node]);
      const controller = new AbortController();
      const checks = [
        follower?.checkConsistency({ signal: controller.signal }),
        follower?.checkConsistency(),
      ];
      const outcomes = Promise.allSettled(checks);
      controller.abort();
      await follower?.close();
      expect(await outcomes).toMatchObject([
        { reason: { reason: 'aborted' } },
        { reason: { name: 'Closed' } },
      ]);
    }));

  it('blames none if apply is random', () => {
    const cluster = new Ledgers(() => {
      const machine = new DigestedLedger();
      machine.apply = () => (machine.total += Math.random());
      return machine;
    });
    return cluster.run({}, async (leader) => {
      await cluster.write(1);
      expect(await leader.checkConsistency()).toMatchObject({ verdict: 'diverged', minority: [] });
      await cluster.settleAt('diverged');
      expect(cluster.changes.filter(({ minority, isolated }) => minority.length > 0 || isolated)).toEqual([]);
    });
  });

  it('applies nothing while an asynchronous digest is pending', () => {
    const cluster: Ledgers<Ledger> = new Ledgers((id) => {
      const machine = new Ledger();
      const digest = () => cluster.sleep(id === 'n1' ? 1 : 150).then(() => String(machine.total));
      return Object.assign(machine, { [hooks]: { digest } });
    });
    return cluster.run({}, async (leader) => {
      const [check] = await Promise.all([leader.checkConsistency(), cluster.write(1, 1, 1)]);
      expect(check.verdict).toBe('agreed');
    });
  });

  it.each([
    ['throws', () => JSON.parse('')],
    ['rejects', () => Promise.reject(new Error('no'))],
    ['returns a number', () => 1 as never],
  ])('is unknown if digest %s, and the replica keeps running', (_, digest) => {
    const cluster = new Ledgers(() => Object.assign(new Ledger(), { [hooks]: { digest } }));
    return cluster.run({}, async (leader) => {
      const failures: number[] = [];
      leader.on('digest-failed', ({ index }) => failures.push(index));
      const { verdict, index } = await leader.checkConsistency();
      expect([verdict, failures, await leader.propose(1)]).toEqual(['unknown', [index], 1]);
    });
  });

  it('calls digest neither for a new term nor for a check that is replayed', () =>
    withLedgers(DigestedLedger, {}, async (cluster, leader, follower) => {
      await leader.checkConsistency();
      await cluster.write(1);
      await cluster.settleAt('agreed');
      const restarted = await cluster.restart(leader);
      await cluster.settleAt('agreed');
      expect([cluster.of(restarted).digests, cluster.of(follower as Node).digests]).toEqual([0, 1]);
    }));
});
