import { describe, expect, it } from 'vitest';
import { hooks } from '../../../src/index.ts';
import { CommitCost } from '../../../src/node/proposals/commit-cost.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { countOf, equals, SlowCluster } from './slow-cluster.ts';

/** Runs the script on three members that each apply 50 commands per second. */
const amongSlowMembers = (script: (cluster: SlowCluster) => Promise<void>) =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    cluster.setApplyMs(20);
    await script(cluster);
  });

describe('members that hold their commands', () => {
  it.each([
    { n1: 300, n2: 25, n3: 25 },
    { n1: 25, n2: 300, n3: 25 },
    { n1: 117, n2: 117, n3: 117 },
  ])('fail no call of the callers %j, who would each wait 7 s of their 10 in order of arrival', (callersOf) =>
    amongSlowMembers(async (cluster) => {
      const outcomes = await Promise.all(
        Object.entries(callersOf).map(([id, callers]) =>
          cluster.keepCalling(cluster.node(id), { callers, seconds: 15 }),
        ),
      );
      expect(new Set(outcomes.flat())).toEqual(new Set(['ok']));
    }),
  );

  it('share the state machine about equally if each of them could fill it', () =>
    amongSlowMembers(async (cluster) => {
      const surges = await Promise.all(
        cluster.nodes.map((node) => cluster.offer(node, { perSecond: 50, seconds: 15 })),
      );
      const served = await Promise.all(surges.map(async ({ outcomes }) => countOf(await outcomes, 'ok')));
      expect(Math.min(...served)).toBeGreaterThan(0.8 * Math.max(...served));
    }));

  it.each(['n1', 'n2'])('serve ordinary commands on %s beside steady work of high priority', (id) =>
    amongSlowMembers(async (cluster) => {
      cluster.keepCalling(cluster.leader, { callers: 75, seconds: 15, priority: 'high' });
      await cluster.sleep(2000);
      const { outcomes } = await cluster.offer(cluster.node(id), {
        perSecond: 2,
        seconds: 8,
        timeoutMs: 5000,
      });
      expect(countOf(await outcomes, 'ok')).toBe(16);
    }),
  );

  // The leader's own commands can wait in its log. A follower keeps them all, up to twice the limit.
  it.each([
    { id: 'n1', queuedMax: 50 },
    { id: 'n2', queuedMax: 170 },
  ])(
    'take an import of 450 commands on $id that fits its timeout, although only $queuedMax may be queued',
    ({ id, queuedMax }) =>
      VirtualCluster.play(async (cluster) => {
        const document = new Uint8Array(10_000);
        await cluster.bootstrap(['n1', 'n2', 'n3'], () => ({
          stateMachine: { apply: () => cluster.sleep(20), query: () => 0 },
          forwardProposals: true,
          raft: { uncommittedBytesMax: queuedMax * document.length, messageBytesMax: 50_000 },
        }));
        expect(cluster.leader.id).toBe('n1');
        const calls: Promise<unknown>[] = [];
        for (let tick = 0; tick < 150; tick += 1) {
          for (let call = 0; call < 3; call += 1) calls.push(cluster.node(id).propose(document));
          await cluster.sleep(20);
        }
        expect(await Promise.all(calls)).toHaveLength(450);
      }),
  );

  it.each([0, 300])("let a follower's calls pass an import, although it once fell %i ms behind", (lagMs) =>
    amongSlowMembers(async (cluster) => {
      void cluster.offer(cluster.leader, { perSecond: 150, seconds: 8, timeoutMs: 600_000 });
      await cluster.sleep(3000);
      cluster.applyMs.n2 += lagMs / 5;
      await cluster.sleep(5 * cluster.applyMs.n2);
      cluster.setApplyMs(20);
      const load = { perSecond: 15, seconds: 10, timeoutMs: 10_000 };
      const timesMs: number[] = [];
      const propose = async (...call) => {
        const begunAt = cluster.clock.now();
        await cluster.node('n2').propose(...call);
        return timesMs.push(cluster.clock.now() - begunAt);
      };
      expect(countOf(await (await cluster.offer({ propose }, load)).outcomes, 'ok')).toBe(150);
      expect(Math.max(...timesMs)).toBeLessThan(1000);
    }),
  );

  it('do not flood the log when a leader that held many returns from a partition', () =>
    amongSlowMembers(async (cluster) => {
      const { leader } = cluster;
      const surge = cluster.offer(leader, { perSecond: 150, seconds: 9, timeoutMs: 10_000 });
      await cluster.sleep(3000);
      const heal = cluster.partition([leader]);
      await cluster.sleep(3000);
      heal();
      await surge;
      await cluster.leader.propose(1, { priority: 'high', timeoutMs: 1500 });
    }));

  it('name the missing leader, and no overload, when a partition follows a surge', () =>
    amongSlowMembers(async (cluster) => {
      const follower = cluster.node('n2');
      await cluster.offer(follower, { perSecond: 100, seconds: 3 });
      cluster.partition([follower]);
      const load = cluster.offer(follower, { perSecond: 100, seconds: 8 });
      await cluster.sleep(3000);
      const { outcomes } = await cluster.offer(follower, { perSecond: 10, seconds: 1 });
      expect(follower.metrics().raft_proposals_held).toBeGreaterThan(0);
      expect(new Set(await outcomes)).toEqual(new Set(['ProposalDropped']));
      await load;
    }));

  it('allow for a slow link, so that most of what a surging follower forwards is answered in time', () =>
    amongSlowMembers(async (cluster) => {
      cluster.fate = () => cluster.sleep(100);
      const { outcomes } = await cluster.offer(cluster.node('n2'), {
        perSecond: 100,
        seconds: 20,
        timeoutMs: 5000,
      });
      expect(countOf(await outcomes, 'ok')).toBeGreaterThan(850);
    }));

  it('refuse a call on a follower at once if it may not be forwarded', () =>
    amongSlowMembers(async (cluster) => {
      const follower = cluster.node('n2');
      await cluster.offer(follower, { perSecond: 150, seconds: 3, timeoutMs: 10_000 });
      expect(follower.metrics().raft_proposals_held).toBeGreaterThan(100);
      const calledAt = cluster.clock.now();
      await expect(follower.propose(1, { forward: false })).rejects.toMatchObject({
        name: 'NotLeader',
        leader: { id: 'n1' },
      });
      expect(cluster.clock.now()).toBe(calledAt);
    }));
});

it('a persistent state machine that is behind gets large batches again if its commit has a fixed cost', () =>
  VirtualCluster.play(async (cluster) => {
    const persistence = {
      open: () => null,
      commit: () => cluster.sleep(600),
      sync() {},
      discard() {},
      close() {},
    };
    const stateMachine = {
      apply: () => 0,
      query: () => 0,
      snapshot: () => [],
      restore() {},
      [hooks]: { persistence },
    };
    const { leader } = await cluster.bootstrap(['n1'], { stateMachine });
    const calls: Promise<unknown>[] = [];
    let held = 0;
    // Commits of single commands make each command seem to cost 600 ms.
    for (const perTick of [...Array(10).fill(1), 5, 5, 5, ...Array(10).fill(50)]) {
      for (let call = 0; call < perTick; call += 1) calls.push(leader.propose(1, { timeoutMs: 5000 }));
      await cluster.sleep(perTick === 1 ? 550 : 300);
      held += leader.metrics().raft_proposals_held;
    }
    expect(held).toBeGreaterThan(0);
    expect(await Promise.all(calls)).toHaveLength(525);
  }));

it.each([
  { cost: 'is fixed', msOf: () => 600, entriesMin: 400 },
  { cost: 'is half fixed', msOf: (entries: number) => 300 + 3 * entries, entriesMin: 100 },
  { cost: 'grows with its entries', msOf: (entries: number) => 6 * entries, entriesMin: 2 },
])('a commit whose cost $cost needs batches of $entriesMin entries', ({ msOf, entriesMin }) => {
  const cost = new CommitCost();
  for (const entries of [50, 100]) cost.onBatch(entries, msOf(entries));
  expect(cost.entriesMin).toBe(entriesMin);
});

it('a slow commit of nearly the same size does not hide a fixed cost', () => {
  const cost = new CommitCost();
  for (const entries of [50, 100]) cost.onBatch(entries, 300 + 3 * entries);
  cost.onBatch(101, 700);
  expect(cost.entriesMin).toBe(100);
});

it('a follower stops holding commands once the backlog has passed, although the leader stays busy', () =>
  amongSlowMembers(async (cluster) => {
    cluster.setApplyMs(100);
    const follower = cluster.node('n2');
    const early = cluster.keepCalling(follower, { callers: 20, seconds: 20 });
    await cluster.sleep(4000);
    expect(follower.metrics().raft_proposals_held).toBeGreaterThan(0);
    cluster.setApplyMs(20);
    await cluster.sleep(4000);
    await cluster.keepCalling(cluster.leader, { callers: 20, seconds: 5 });
    expect(follower.metrics().raft_proposals_held).toBe(0);
    await early;
  }));

it('health checks succeed behind the patient commands of their member, while another member is overloaded', () =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    cluster.setApplyMs(20);
    const [checks] = await Promise.all([
      cluster.offer(cluster.node('n1'), { perSecond: 1, seconds: 20, timeoutMs: 2000 }),
      cluster.offer(cluster.node('n1'), { perSecond: 19, seconds: 20, timeoutMs: 5000 }),
      cluster.offer(cluster.node('n3'), { perSecond: 46, seconds: 20, timeoutMs: 5000 }),
    ]);
    expect(countOf(await checks.outcomes, 'ok')).toBe(20);
  }));
