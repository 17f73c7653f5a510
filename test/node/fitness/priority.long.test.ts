import { describe, expect, it } from 'vitest';
import { encodeReport, parseReport } from '../../../src/node/leadership/fitness-messages.ts';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import type { Message } from '../../../src/raft/message.ts';
import type { Storage } from '../../../src/storage/index.ts';
import { wrapInstance } from '../wrap-instance.ts';
import { equals, SlowCluster } from './slow-cluster.ts';

const isAboutFitness = (message: Message) => ['fitness', 'heir'].includes(extensionIn(message)?.topic ?? '');
const options = (electionPriority: number) => ({ raft: { electionPriority } });

/** Restarts a member, whose writes then take this long. */
async function restartWithSlowDisk(cluster: SlowCluster, id: string, writeMs: number): Promise<void> {
  const storage = cluster.storages.get(id) as Storage;
  await cluster.stop(id);
  await cluster.start(id, {
    storage: {
      open: async (request) =>
        wrapInstance(await storage.open(request), {
          log: (log) => ({ write: (write) => cluster.sleep(writeMs).then(() => log.write(write)) }),
        }),
    },
  });
}

describe('the choice of a successor', () => {
  it.each(['n2', 'n3'])('passes over %s, which has priority 0, when the leader closes', (far) =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { ...equals, [far]: 0 });
      await cluster.stop('n1');
      expect(cluster.transfers.map(({ to }) => to)).toEqual([far === 'n2' ? 'n3' : 'n2']);
    }),
  );

  it.each(['n2', 'n3'])('passes over %s, whose state is far behind, even for one with priority 0', (slow) =>
    SlowCluster.play(async (cluster) => {
      const other = slow === 'n2' ? 'n3' : 'n2';
      await cluster.lead('n1', { ...equals, [other]: 0 });
      cluster.applyMs[slow] = 20;
      await cluster.offer(cluster.leader, { perSecond: 300, seconds: 2 });
      expect((await cluster.leader.transferLeadership()).id).toBe(other);
    }),
  );

  it('passes over a preferred member whose log is far behind', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 100, n3: 50 });
      await restartWithSlowDisk(cluster, 'n2', 1500);
      await cluster.offer(cluster.leader, { perSecond: 50, seconds: 2 });
      expect((await cluster.leader.transferLeadership()).id).toBe('n3');
    }));

  it('prefers a member whose log is only a little behind to one with priority 0', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 100, n3: 0 });
      await restartWithSlowDisk(cluster, 'n2', 60);
      await cluster.offer(cluster.leader, { perSecond: 500, seconds: 2 });
      expect((await cluster.leader.transferLeadership()).id).toBe('n2');
    }));
});

describe('a leader with a low priority', () => {
  it('leads while no other member can, and hands over once a preferred one has been back for a while', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 0, n3: 0 });
      await cluster.stop('n1');
      await cluster.sleep(20_000);
      const { id } = cluster.leader;
      await cluster.start('n1', options(100));
      await cluster.sleep(2500);
      expect(cluster.leader.id).toBe(id);
      await cluster.sleep(2500);
      expect(cluster.leader.id).toBe('n1');
      expect(cluster.transfers.slice(1)).toEqual([
        { from: id, to: 'n1', reason: 'n1 has a higher electionPriority' },
      ]);
    }));

  it('stops handing back to a preferred member that keeps dropping out, until it has been steady for a minute', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 50, n3: 50 });
      let outagesOfTheLeader = 0;
      for (let outage = 0; outage < 6; outage += 1) {
        if (cluster.leader.id === 'n1') outagesOfTheLeader += 1;
        const heal = cluster.partition([cluster.node('n1')]);
        await cluster.sleep(3000);
        heal();
        await cluster.sleep(10_000);
      }
      // The preferred member gets a second chance from each of the others.
      expect(outagesOfTheLeader).toBeOneOf([2, 3]);
      await cluster.sleep(60_000);
      expect(cluster.leader.id).toBe('n1');
    }));

  it('hands back just as soon after each orderly restart of the preferred member', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 50, n3: 0 });
      for (let restart = 0; restart < 3; restart += 1) {
        await cluster.stop('n1');
        await cluster.start('n1', options(100));
        await cluster.sleep(6000);
        expect(cluster.leader.id).toBe('n1');
      }
    }));

  it('stays if an operator has named it, but not once it has fallen behind', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n2', { ...equals, n1: 0 });
      await cluster.leader.transferLeadership('n1');
      cluster.transfers.length = 0;
      await cluster.sleep(30_000);
      expect(cluster.transfers).toEqual([]);
      cluster.applyMs.n1 = 10;
      await cluster.offer(cluster.leader, { perSecond: 300, seconds: 6 });
      expect(cluster.transfers).toMatchObject([
        { from: 'n1', reason: 'its state machine is far behind its log' },
      ]);
    }));

  it('stays if an operator has named it while it led already', () =>
    SlowCluster.play(async (cluster) => {
      const { leader } = await cluster.bootstrap(['n1', 'n2', 'n3'], (id) => options(id === 'n1' ? 0 : 100));
      expect(leader.id).toBe('n1');
      await expect(leader.transferLeadership('n1')).rejects.toMatchObject({ reason: 'already-leader' });
      await cluster.sleep(30_000);
      expect(cluster.transfers).toEqual([]);
    }));

  it('hands over although it has missed both announcements that no operator chose it', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 0, n3: 0 });
      let announcements = 0;
      cluster.fate = (message) => (extensionIn(message)?.topic === 'heir' && ++announcements <= 2 ? 0 : 1);
      await cluster.stop('n1');
      await cluster.start('n1', options(100));
      await cluster.sleep(10_000);
      expect(cluster.leader.id).toBe('n1');
    }));

  it('hands over although it has missed the first announcement, and its predecessor restarts before it can ask', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 0, n3: 0 });
      let announcements = 0;
      cluster.fate = (message) => {
        const topic = extensionIn(message)?.topic;
        return topic === 'fitness' || (topic === 'heir' && ++announcements === 1) ? 0 : 1;
      };
      await cluster.stop('n1');
      cluster.fate = () => 1;
      await cluster.start('n1', options(100));
      await cluster.sleep(10_000);
      expect(cluster.leader.id).toBe('n1');
    }));

  it.each(['stepDown', 'transferLeadership'] as const)(
    'does not undo the %s() of a preferred leader',
    (method) =>
      SlowCluster.play(async (cluster) => {
        await cluster.lead('n1', { n1: 100, n2: 50, n3: 50 });
        await cluster.leader[method]();
        await cluster.sleep(30_000);
        expect(cluster.leader.id).not.toBe('n1');
      }),
  );

  it('stays if all members have that priority', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.bootstrap(['n1', 'n2', 'n3'], options(20));
      await cluster.sleep(30_000);
      expect(cluster.transfers).toEqual([]);
    }));

  it('stays if the other members report nothing', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 0, n3: 0 });
      await cluster.stop('n1');
      cluster.fate = (message) => (isAboutFitness(message) ? 0 : 1);
      await cluster.start('n1', options(100));
      await cluster.sleep(30_000);
      expect(cluster.transfers).toHaveLength(1);
    }));

  it('stays while the preferred member reaches no other follower, and hands over when it does', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 0, n3: 0, n4: 0, n5: 0 });
      await cluster.stop('n1');
      await cluster.settle();
      const links = cluster.followers.map(({ id }) => ({ from: id, to: 'n1' }));
      for (const link of links) cluster.network.cut(link);
      await cluster.start('n1', options(100));
      await cluster.sleep(30_000);
      expect(cluster.transfers).toHaveLength(1);
      for (const link of links) cluster.network.heal(link);
      await cluster.sleep(6000);
      expect(cluster.leader.id).toBe('n1');
    }));

  it('serves between the attempts, and backs off, if the preferred member never takes over', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', { n1: 100, n2: 0, n3: 0 });
      await cluster.stop('n1');
      await cluster.settle();
      cluster.fate = ({ kind }) => (kind === 'TimeoutNow' ? 0 : 1);
      await cluster.start('n1', options(100));
      const { outcomes } = await cluster.offer(cluster.leader, { perSecond: 2, seconds: 120 });
      expect(new Set(await outcomes)).toEqual(new Set(['ok']));
      expect(cluster.transfers.length).toBeGreaterThan(3);
      expect(cluster.transfers.length).toBeLessThan(10);
    }));
});

describe('reports of fitness', () => {
  it('are not sent among fully fit members', () =>
    SlowCluster.play(async (cluster) => {
      await cluster.bootstrap(['n1', 'n2', 'n3']);
      await cluster.offer(cluster.leader, { perSecond: 100, seconds: 5 });
      expect(cluster.sent.filter(isAboutFitness)).toEqual([]);
    }));

  it('have fixed bytes, to which a later release may append', () => {
    const report = { grade: 1, priority: 80, isBusy: false, reachesQuorum: true } as const;
    const body = Buffer.from('401c00000000000001500001', 'hex');
    expect(Buffer.from(encodeReport(7, report))).toEqual(body);
    expect(parseReport(body)).toEqual({ term: 7, report, isAboutSpace: false });
    const asking = Buffer.concat([body, Buffer.of(1)]);
    expect(Buffer.from(encodeReport(7, report, true))).toEqual(asking);
    expect(parseReport(Buffer.concat([asking, Buffer.of(9)]))).toEqual({
      term: 7,
      report,
      isAboutSpace: true,
    });
  });

  it.each([
    { fault: 'is cut short', hex: '401c000000000000015000' },
    { fault: 'has an unknown grade', hex: '401c00000000000003500001' },
    { fault: 'has a priority above 100', hex: '401c00000000000001650001' },
    { fault: 'has a term that is no number', hex: '7ff800000000000001500001' },
  ])('are ignored if the body $fault', ({ hex }) => {
    expect(parseReport(Buffer.from(hex, 'hex'))).toBeNull();
  });
});
