import { describe, expect, it } from 'vitest';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import { countOf, equals, SlowCluster } from './slow-cluster.ts';

const backlogOf = ({ leader }: SlowCluster) => leader.status().lastIndex - leader.status().appliedIndex;

const withoutForwarding = (node: SlowCluster['leader']) => ({
  propose: (amount: number, options?: object) => node.propose(amount, { ...options, forward: false }),
});

/** Runs the script on three members that each apply 100 commands per second. */
const amongSlowMembers = (script: (cluster: SlowCluster) => Promise<void>) =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    cluster.setApplyMs(10);
    await script(cluster);
  });

describe('a leader that applies more slowly than its followers', () => {
  it('hands over during a lasting surge', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 10;
      await cluster.offer(cluster.followers[0], { perSecond: 300, seconds: 5 });
      const { outcomes } = await cluster.offer(cluster.node('n2'), { perSecond: 300, seconds: 5 });
      expect(countOf(await outcomes, 'ok')).toBe(1500);
      expect(cluster.transfers).toMatchObject([{ from: 'n1' }]);
    }));

  it.each([
    { load: 'a rate that it sustains', perSecond: 90, seconds: 10 },
    { load: 'a short surge', perSecond: 250, seconds: 1 },
  ])('stays under $load', ({ perSecond, seconds }) =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 10;
      const { outcomes } = await cluster.offer(cluster.leader, { perSecond, seconds });
      expect(countOf(await outcomes, 'ok')).toBe(perSecond * seconds);
      await cluster.sleep(10_000);
      expect(cluster.transfers).toEqual([]);
    }),
  );

  it('completes a burst that fits its timeout and may not be forwarded', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 10;
      const { outcomes } = await cluster.offer(withoutForwarding(cluster.leader), {
        perSecond: 900,
        seconds: 1,
        timeoutMs: 10_000,
      });
      expect(countOf(await outcomes, 'ok')).toBe(900);
    }));

  it('completes that burst also beside calls whose timeout is too short', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 20;
      const leader = withoutForwarding(cluster.leader);
      const burst = await cluster.offer(leader, { perSecond: 450, seconds: 1, timeoutMs: 10_000 });
      await cluster.offer(leader, { perSecond: 1, seconds: 8, timeoutMs: 2000 });
      expect(countOf(await burst.outcomes, 'ok')).toBe(450);
    }));

  it('has no successor after the first if whichever member leads is slower', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 50, n3: 50 });
      for (const id of cluster.ids)
        Object.defineProperty(cluster.applyMs, id, {
          get: () => (cluster.node(id).status().role === 'leader' ? 100 : 0),
        });
      await cluster.keepCalling(
        { propose: (amount) => cluster.leader.propose(amount) },
        { callers: 30, seconds: 100 },
      );
      expect(cluster.transfers).toMatchObject([{ from: 'n1' }]);
    }));

  it('has a second successor at once if the first is faster, but too slow as well', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 100, n3: 50 });
      Object.assign(cluster.applyMs, { n1: 200, n2: 80, n3: 10 });
      await cluster.keepCalling(
        { propose: (amount) => cluster.leader.propose(amount) },
        { callers: 30, seconds: 15 },
      );
      expect(cluster.transfers.map(({ to }) => to)).toEqual(['n2', 'n3']);
    }));

  it('has a second successor if the first becomes slow later', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      for (let round = 0; round < 2; round += 1) {
        cluster.setApplyMs(0);
        await cluster.sleep(10_000);
        cluster.applyMs[cluster.leader.id] = 100;
        await cluster.keepCalling(cluster.leader, { callers: 30, seconds: 6 });
      }
      expect(cluster.transfers).toHaveLength(2);
    }));

  it('hands over during a lasting surge that may not be forwarded', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 10;
      await cluster.offer(withoutForwarding(cluster.leader), { perSecond: 300, seconds: 7 });
      expect(cluster.transfers).toMatchObject([{ from: 'n1' }]);
    }));

  it('stays, and fails no call, if a few slow commands precede many quick ones', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 150;
      const offered = cluster.offer(cluster.leader, { perSecond: 500, seconds: 2 });
      await cluster.sleep(600);
      cluster.applyMs.n1 = 0;
      expect(countOf(await (await offered).outcomes, 'ok')).toBe(1000);
      await cluster.sleep(10_000);
      expect(cluster.transfers).toEqual([]);
    }));

  it('stays, and holds nothing, during one long command', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n1 = 8000;
      const long = cluster.leader.propose(1);
      await cluster.sleep(100);
      cluster.applyMs.n1 = 0;
      const { outcomes } = await cluster.offer(cluster.leader, {
        perSecond: 100,
        seconds: 7,
        timeoutMs: 10_000,
      });
      expect(cluster.leader.metrics().raft_proposals_held).toBe(0);
      await long;
      expect(countOf(await outcomes, 'ok')).toBe(700);
      expect(cluster.transfers).toEqual([]);
    }));
});

describe('a slow leader without a fitter follower', () => {
  it.each(['n1', 'n2'])('keeps its rate and its role during a surge on %s, and recovers at once', (id) =>
    amongSlowMembers(async (cluster) => {
      const surge = await cluster.offer(cluster.node(id), { perSecond: 300, seconds: 15 });
      expect(backlogOf(cluster)).toBeLessThan(100);
      await cluster.offer(cluster.node(id), { perSecond: 20, seconds: 4 });
      const after = await cluster.offer(cluster.node(id), { perSecond: 20, seconds: 3, timeoutMs: 200 });
      expect(countOf(await surge.outcomes, 'ok')).toBeGreaterThan(1500);
      expect(countOf(await surge.outcomes, 'OutcomeUnknown')).toBeLessThan(150);
      expect(countOf(await after.outcomes, 'ok')).toBe(60);
      expect(cluster.transfers).toEqual([]);
    }),
  );

  it('keeps its role if the followers are only a little faster', () =>
    amongSlowMembers(async (cluster) => {
      cluster.applyMs.n1 = 14;
      await cluster.offer(cluster.leader, { perSecond: 300, seconds: 15 });
      expect(cluster.transfers).toEqual([]);
    }));

  it('bounds its log also for a follower that takes no partial answers, as in release 0.5.0', () =>
    amongSlowMembers(async (cluster) => {
      // The leader never learns the follower's features, and the follower finds out through its probe.
      cluster.fate = (message) => (extensionIn(message)?.topic === 'features' ? 0 : 1);
      await cluster.offer(cluster.node('n2'), { perSecond: 300, seconds: 15, timeoutMs: 1000 });
      expect(backlogOf(cluster)).toBeLessThan(400);
    }));

  it.each(['n1', 'n2'])('completes a burst on %s that just fits its timeout, in call order', (id) =>
    amongSlowMembers(async (cluster) => {
      const totals: Promise<number>[] = [];
      for (let turn = 0; turn < 30; turn += 1) {
        for (let call = 0; call < 30; call += 1)
          totals.push(cluster.node(id).propose(1, { timeoutMs: 9000 }));
        await cluster.sleep(20);
      }
      expect(await Promise.all(totals)).toEqual(totals.map((_, at) => at + 1));
    }),
  );

  it.each([
    { surging: 'n1', quiet: 'n2' },
    { surging: 'n2', quiet: 'n1' },
  ])('serves the few calls of $quiet beside a surge on $surging', ({ surging, quiet }) =>
    amongSlowMembers(async (cluster) => {
      const surge = cluster.offer(cluster.node(surging), { perSecond: 300, seconds: 15 });
      await cluster.sleep(3000);
      const { outcomes } = await cluster.offer(cluster.node(quiet), {
        perSecond: 10,
        seconds: 10,
        timeoutMs: 1500,
      });
      expect(countOf(await outcomes, 'ok')).toBe(100);
      await surge;
    }),
  );

  it.each(['n1', 'n2'])('holds no high-priority command of %s, and no membership change', (id) =>
    amongSlowMembers(async (cluster) => {
      const surge = cluster.offer(cluster.node(id), { perSecond: 300, seconds: 12, timeoutMs: 10_000 });
      await cluster.sleep(6000);
      expect(cluster.node(id).metrics().raft_proposals_held).toBeGreaterThan(0);
      for (let call = 0; call < 5; call += 1)
        await cluster.node(id).propose(1, { priority: 'high', timeoutMs: 650 });
      await cluster.leader.changeMembership({ demote: ['n3'] }, { timeoutMs: 1500 });
      await surge;
    }),
  );

  it.each(['n1', 'n2'])('goes on serving a surge on %s after a transfer has failed', (id) =>
    amongSlowMembers(async (cluster) => {
      await cluster.offer(cluster.node(id), { perSecond: 300, seconds: 4 });
      cluster.fate = ({ kind }) => (kind === 'TimeoutNow' ? 0 : 1);
      const transfer = cluster.leader.transferLeadership('n3').catch((error) => error.name);
      await cluster.offer(cluster.node(id), { perSecond: 300, seconds: 1.5 });
      expect(await transfer).toBe('TransferFailed');
      const { appliedIndex } = cluster.leader.status();
      await cluster.offer(cluster.node(id), { perSecond: 300, seconds: 2 });
      expect(cluster.leader.status().appliedIndex - appliedIndex).toBeGreaterThan(150);
      expect(backlogOf(cluster)).toBeLessThan(150);
    }),
  );

  it('serves the commands that wait behind many aborted ones', () =>
    amongSlowMembers(async (cluster) => {
      const { leader } = cluster;
      for (let call = 0; call < 150; call += 1) leader.propose(1);
      await cluster.sleep(400);
      for (let turn = 0; turn < 200; turn += 1) {
        const controller = new AbortController();
        for (let call = 0; call < 20; call += 1)
          leader.propose(1, { signal: controller.signal }).catch(() => {});
        controller.abort();
        await cluster.sleep(10);
      }
      const { outcomes } = await cluster.offer(leader, { perSecond: 20, seconds: 3, timeoutMs: 500 });
      expect(countOf(await outcomes, 'ok')).toBe(60);
      expect(cluster.transfers).toEqual([]);
    }));

  it('admits everything again soon after its commands have become quick', () =>
    amongSlowMembers(async (cluster) => {
      await cluster.offer(cluster.leader, { perSecond: 1000, seconds: 5, timeoutMs: 10_000 });
      cluster.setApplyMs(0);
      await cluster.sleep(300);
      expect(cluster.leader.metrics().raft_proposals_pending).toBe(0);
    }));

  it('rejects the commands that it holds when it closes, and says that they were not proposed', () =>
    SlowCluster.play(async (cluster) => {
      const { leader } = await cluster.bootstrap(['n1']);
      cluster.setApplyMs(10);
      const { outcomes } = await cluster.offer(leader, { perSecond: 300, seconds: 5, timeoutMs: 60_000 });
      const held = leader.metrics().raft_proposals_held;
      await leader.close();
      expect(held).toBeGreaterThan(800);
      expect(countOf(await outcomes, 'Closed')).toBe(held);
    }));
});

describe('a follower whose state is far behind', () => {
  it.each(['normal', 'high'] as const)(
    'campaigns as early as ever if %s commands have left its leader behind too',
    (priority) =>
      amongSlowMembers(async (cluster) => {
        cluster.keepCalling(cluster.node('n2'), { callers: 400, seconds: 3, priority });
        await cluster.sleep(2000);
        cluster.isolate('n1');
        await cluster.sleep(1010);
        expect(['n2', 'n3'].map((id) => cluster.node(id).status().role)).toContain('leader');
      }),
  );

  it('is passed over by a closing leader that has a short backlog itself', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      Object.assign(cluster.applyMs, { n1: 20, n2: 200, n3: 18 });
      await cluster.offer(cluster.leader, { perSecond: 100, seconds: 6 });
      await cluster.stop('n1');
      expect(cluster.transfers.map(({ to }) => to)).toEqual(['n3']);
    }));

  it('holds nothing while its leader keeps up, so its calls wait only for its own backlog', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs.n2 = 50;
      const load = { perSecond: 13, seconds: 20, timeoutMs: 10_000 };
      const [, { outcomes }] = await Promise.all([
        cluster.offer(cluster.leader, load),
        cluster.offer(cluster.node('n2'), load),
      ]);
      expect(cluster.node('n2').metrics().raft_proposals_held).toBe(0);
      expect(countOf(await outcomes, 'ok')).toBe(260);
    }));

  it.each(['n2', 'n3'])('lets the other follower win the election, if it is %s', (slow) =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.applyMs[slow] = 20;
      await (await cluster.offer(cluster.leader, { perSecond: 300, seconds: 2 })).outcomes;
      await cluster.sleep(200);
      cluster.isolate('n1');
      await cluster.until(() => ['n2', 'n3'].some((id) => cluster.node(id).status().role === 'leader'));
      expect(cluster.node(slow).status().role).not.toBe('leader');
    }),
  );
});

it('a successor stays if its reads slow it only after the backlog that it has taken over', () =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    cluster.setApplyMs(40);
    cluster.applyMs.n1 = 160;
    const load = cluster.offer(cluster.node('n1'), { perSecond: 40, seconds: 25, timeoutMs: 20_000 });
    await cluster.until(() => cluster.transfers.length > 0);
    cluster.setApplyMs(40);
    await cluster.sleep(500);
    const { leader } = cluster;
    await leader.read('total');
    cluster.applyMs[leader.id] = 160;
    await load;
    expect(cluster.transfers).toHaveLength(1);
  }));
