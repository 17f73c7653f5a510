import { describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { clientProcess } from '../../support/hosted-cluster.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';

const TIMEOUT_MS = 20_000;
const STEP_MS = 1000;

/** Starts one group on three hosts, and counts the Raft messages that its replicas send. */
async function idleGroup() {
  const world = new SimulatedHosts();
  const hosts = [await world.host('n1'), await world.host('n2'), await world.host('n3')];
  const counted = { messages: 0 };
  const nodes = await world.bootstrap('orders', hosts, {
    sessionTimeoutMs: TIMEOUT_MS,
    sessionTimeStepMaxMs: STEP_MS,
    serveClients: true,
    observer: ({ kind }) => {
      if (kind === 'sent') counted.messages += 1;
    },
  });
  const [leader, follower] = nodes as [Node, Node];
  const sessions = (): number[] => nodes.map((node) => node.status().sessions);
  return { world, nodes, leader, follower, counted, sessions };
}

describe('a client session in an idle hosted group', () => {
  it('causes no Raft message while its client stays connected, and expires on time on every replica', async () => {
    const { world, counted, sessions } = await idleGroup();
    const { platform } = clientProcess(world, 'n1', 'client');
    const members = [{ id: 'n1', address: 'n1' }];
    await world.settle(connect({ members, group: 'orders', platform }).propose(1));
    await world.advance(3000);
    counted.messages = 0;
    await world.advance(TIMEOUT_MS - 3100);
    expect([counted.messages, sessions()]).toEqual([0, [1, 1, 1]]);
    await world.advance(STEP_MS);
    expect(sessions()).toEqual([0, 0, 0]);
  });

  it.each(['leader', 'follower'] as const)(
    'lives for a full timeout after a late command through the %s, while an unused session expires on time',
    async (through) => {
      const group = await idleGroup();
      const { world, sessions } = group;
      const used = await world.settle(group[through].session({ forward: true }));
      await world.settle(group.leader.session());
      await world.advance(TIMEOUT_MS - 2000);
      await world.settle(used.propose(1, { forward: true }));
      await world.advance(2000 + STEP_MS);
      expect(sessions()).toEqual([1, 1, 1]);
      await world.advance(TIMEOUT_MS - 2100 - STEP_MS);
      expect(sessions()).toEqual([1, 1, 1]);
      await world.advance(STEP_MS);
      expect(sessions()).toEqual([0, 0, 0]);
    },
  );

  it.each(['transferLeadership', 'close'] as const)(
    'expires on time after %s on the leader',
    async (call) => {
      const { world, leader, sessions } = await idleGroup();
      await world.settle(leader.session());
      await world.advance(5000);
      await world.settle<unknown>(leader[call]());
      await world.advance(TIMEOUT_MS - 5100);
      expect(sessions().slice(1)).toEqual([1, 1]);
      await world.advance(2 * STEP_MS);
      expect(sessions().slice(1)).toEqual([0, 0]);
    },
  );

  it('expires late, by the time that was not recorded, after the leader has crashed', async () => {
    const { world, leader, sessions } = await idleGroup();
    await world.settle(leader.session());
    await world.advance(5000);
    world.machine('n1').kill();
    await world.advance(TIMEOUT_MS);
    expect(sessions().slice(1)).toEqual([1, 1]);
    await world.advance(4000);
    expect(sessions().slice(1)).toEqual([0, 0]);
  });
});
