import { describe, expect, it } from 'vitest';
import { type RaftHost, snapshotPolicy } from '../../../src/index.ts';
import { Total } from '../../node/nodes.ts';
import { linksBetween } from '../../support/cluster.ts';
import { type Node, type Options, SimulatedHosts } from '../../support/simulated-hosts.ts';

/** Starts one group on these hosts. `stepsWhenIdle` counts how often its leader runs in two idle seconds. */
async function group(ids: readonly string[], options: Partial<Options> = {}) {
  const world = new SimulatedHosts();
  const hosts: RaftHost[] = [];
  for (const id of ids) hosts.push(await world.host(id));
  let steps = 0;
  const [leader] = (await world.bootstrap('orders', hosts, {
    ...options,
    observer: (seen) => {
      if (seen.kind === 'step' && seen.state.role === 'leader') steps += 1;
    },
  })) as [Node];
  const stepsWhenIdle = async (): Promise<number> => {
    await world.advance(4000);
    steps = 0;
    await world.advance(2000);
    return steps;
  };
  const join = async (id: string): Promise<Node> => {
    const host = await world.host(id);
    const seeds = [{ id: 'n1', address: 'n1' }];
    return world.settle(host.open('orders', { stateMachine: new Total(), join: { seeds } }));
  };
  return { world, leader, stepsWhenIdle, join };
}

describe('a hosted group becomes quiescent', () => {
  it('if it has a single member, and still serves every kind of request', async () => {
    const { world, leader, stepsWhenIdle } = await group(['n1'], { raft: { clockDriftMaxRatio: 0.01 } });
    const requests = [
      () => leader.propose(5),
      () => leader.read('total'),
      () => leader.read('total', { consistency: 'lease' }),
      () => leader.read('total', { consistency: 'local', maxStalenessMs: 200 }),
    ];
    for (const request of requests) {
      expect(await stepsWhenIdle()).toBe(0);
      expect(leader.status()).toMatchObject({ notReady: null, quorum: { reachable: true } });
      expect(await world.settle(request())).toBe(5);
    }
  });

  it.each([[['n1']], [['n1', 'n2', 'n3']]])(
    'while a learner is down, and brings it up to date when it returns (voters %j)',
    async (voters) => {
      const { world, leader, stepsWhenIdle, join } = await group(voters);
      await join('n4');
      await world.settle(leader.changeMembership({ add: [{ id: 'n4', role: 'learner' }] }));
      world.machine('n4').kill();
      await world.settle(leader.propose(5));
      expect(await stepsWhenIdle()).toBe(0);
      const learner = await join('n4');
      await world.advance(5000);
      expect(learner.status()).toMatchObject({ notReady: null, appliedIndex: leader.status().appliedIndex });
      expect(await stepsWhenIdle()).toBe(0);
    },
  );

  it.each([[['n1']], [['n1', 'n2', 'n3']]])(
    'while a learner is cut off, and brings it up to date when the partition heals (voters %j)',
    async (voters) => {
      const { world, leader, stepsWhenIdle, join } = await group(voters);
      const learner = await join('n4');
      await world.settle(leader.changeMembership({ add: [{ id: 'n4', role: 'learner' }] }));
      const heal = world.network.cut(linksBetween(voters, ['n4']));
      await world.settle(leader.propose(5));
      expect(await stepsWhenIdle()).toBe(0);
      heal();
      await world.advance(5000);
      expect(learner.status()).toMatchObject({ notReady: null, appliedIndex: leader.status().appliedIndex });
    },
  );

  it('after a member that is down has been removed', async () => {
    const { world, leader, stepsWhenIdle } = await group(['n1', 'n2', 'n3']);
    world.machine('n3').kill();
    await world.settle(leader.changeMembership({ remove: ['n3'] }));
    await world.advance(10_000);
    expect(await stepsWhenIdle()).toBe(0);
  });
});

it('a quiescent leader that wakes without an input starts its timers from the present', async () => {
  const world = new SimulatedHosts();
  const steps: { now: number; rests: boolean; writes: number; wokeAt: number | null }[] = [];
  const [leader] = (await world.bootstrap('orders', [await world.host('n1')], {
    snapshots: snapshotPolicy({ keepEntries: 0 }),
    observer: (seen) => {
      if (seen.kind === 'step') steps.push({ ...seen.state, writes: seen.state.writes.length });
    },
  })) as [Node];
  await world.settle(leader.propose(5));
  await world.advance(4000);
  // The compaction after the snapshot is a write that does not end. The next step notices it, and wakes the group.
  leader.once('snapshot-taken', () => world.machine('n1').device.stall());
  await world.settle(leader.snapshot());
  await world.advance(50);
  const before = steps.at(-1);
  expect(before).toMatchObject({ rests: true, writes: 1 });
  // A local read causes a step, but passes nothing to the Raft core.
  await world.settle(leader.read('total', { consistency: 'local' }));
  await world.advance(1);
  expect(Number(steps.at(-1)?.wokeAt) - Number(before?.now)).toBeGreaterThanOrEqual(50);
});
