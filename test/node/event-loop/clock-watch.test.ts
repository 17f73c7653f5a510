import { describe, expect, it } from 'vitest';
import { ClockWatch } from '../../../src/platform/clock-watch.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../../src/platform/system/node-random.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Nodes } from '../nodes.ts';

describe('the detector of machine suspensions, which compares the wall clock with the monotonic clock (ClockWatch)', () => {
  it('measures from the last reported divergence, so that many short suspensions add up', () => {
    const clock = { ...nodeClock(), now: () => 0, wall: () => 100 };
    const watch = new ClockWatch(clock);
    const reported = [
      [1, 101],
      [2, 103.5],
      [3, 105.5],
      [4, 106.5],
      [5, 1107],
      [6, 1000],
    ].map(([now = 0, wall = 0]) => {
      clock.wall = () => wall;
      return watch.divergenceMs(now);
    });
    expect(reported).toEqual([0, 0, 2.5, 0, 999.5, -108]);
  });
});

const nodes = Nodes.perTest();

describe('a leader whose machine was suspended', () => {
  const slept = { forMs: 0 };
  /**
   * A clock whose wall time jumps ahead by `slept.forMs`. The monotonic clock does not advance during a
   * suspension.
   */
  const suspendableClock = () => {
    const clock = nodeClock();
    return { ...clock, wall: () => clock.wall() + slept.forMs };
  };

  it.each([
    { forMs: 10_000, times: 1 },
    { forMs: 240, times: 20 },
  ])(
    'does not serve reads from its old lease after $times suspension(s) of $forMs ms',
    async ({ forMs, times }) => {
      slept.forMs = 0;
      const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({
        raft: { clockDriftMaxRatio: 0.1, electionTimeoutMinMs: 1500, electionTimeoutMaxMs: 1800 },
        platform: { clock: suspendableClock(), random: nodeRandom() },
      }));
      await leader.propose(1);
      const read = () => leader.read('total', { consistency: 'lease', timeoutMs: 200 });
      nodes.isolate(leader, followers);
      expect(await read()).toBe(1);
      slept.forMs += forMs;
      for (let time = 1; time < times; time += 1) {
        // The leader does some work between two suspensions.
        await leader.read('total', { consistency: 'local', maxStalenessMs: 60_000 }).catch(() => {});
        slept.forMs += forMs;
      }
      await expect(read()).rejects.toMatchObject({ code: 'KONTIKI_READ_FAILED' });
    },
  );
});

it.each([
  { of: 'the leader', byMs: 3_600_000 },
  { of: 'the leader', byMs: -3_600_000 },
  { of: 'every member', byMs: 3_600_000 },
])('a step of $byMs ms in the date of $of costs no election, call or session', ({ of, byMs }) =>
  VirtualCluster.play(async (cluster) => {
    const stepsMs = { n1: 0, n2: 0, n3: 0 };
    const { leader } = await cluster.bootstrap(Object.keys(stepsMs), (id) => ({
      sessionTimeoutMs: 60_000,
      platform: {
        clock: { ...cluster.clock, wall: () => cluster.clock.wall() + stepsMs[id] },
        random: cluster.clientPlatform.random,
      },
    }));
    const [session, { term }] = [await leader.session(), leader.status()];
    await session.propose(1);
    for (const id of of === 'the leader' ? [leader.id] : cluster.ids) stepsMs[id] = byMs;
    expect(await leader.read('total', { timeoutMs: 100 })).toBe(1);
    await cluster.sleep(300);
    expect(cluster.nodes.map((node) => node.status().notReady)).toEqual([null, null, null]);
    await cluster.sleep(20_000);
    expect([await session.propose(1), leader.status().term]).toEqual([2, term]);
  }),
);
