import { describe, expect, it } from 'vitest';
import type { RaftHost } from '../../../src/index.ts';
import { Total } from '../../node/nodes.ts';
import { linksBetween } from '../../support/cluster.ts';
import { leaderOf } from '../../support/replicas.ts';
import { type Node, SimulatedHosts } from '../../support/simulated-hosts.ts';

/**
 * Starts three hosts with these groups. `sentInASecond` counts the messages that they send in the next
 * second.
 */
async function world(groups: readonly string[]) {
  const made = new SimulatedHosts();
  const hosts: RaftHost[] = [await made.host('n1'), await made.host('n2'), await made.host('n3')];
  const nodes = new Map<string, Node[]>();
  for (const group of groups) nodes.set(group, await made.bootstrap(group, hosts));
  const sentInASecond = async (): Promise<number> => {
    const sent = (): number =>
      [...nodes.values()][0]?.reduce((sum, node) => sum + node.metrics().transport_messages_sent_total, 0) ??
      0;
    const before = sent();
    await made.advance(1000);
    return sent() - before;
  };
  const nodesOf = (group: string): Node[] => nodes.get(group) ?? [];
  return { world: made, hosts, nodesOf, sentInASecond };
}

describe('idle Raft groups that have paused their heartbeats (quiescent) on three multi-group hosts', () => {
  it('together send no more messages than one active group would, and keep their leaders', async () => {
    const { world: made, hosts, nodesOf, sentInASecond } = await world(['a', 'b', 'c', 'd', 'e', 'f']);
    await made.settle(leaderOf(nodesOf('a')).propose(1));
    const terms = nodesOf('a').map((node) => node.status().term);
    await made.advance(5000);
    // One host heartbeat in each direction between every two hosts, ten times per second.
    expect(await sentInASecond()).toBeLessThanOrEqual(60);
    await made.advance(60_000);
    expect(nodesOf('a').map((node) => node.status().term)).toEqual(terms);
    expect(nodesOf('a').map((node) => node.status().notReady)).toEqual([null, null, null]);
    expect(leaderOf(nodesOf('a')).status().quorum).toEqual({ reachable: true, missing: [] });
    await made.settle(Promise.all(hosts.map((host) => host.close())));
  });

  it('serve proposals and reads without delay, and then become quiescent again', async () => {
    const { world: made, nodesOf, sentInASecond } = await world(['a', 'b']);
    await made.advance(5000);
    const nodes = nodesOf('a');
    const leader = leaderOf(nodes);
    const follower = nodes.find((node) => node !== leader) as Node;
    const beganAt = made.nowMs;
    expect(await made.settle(leader.propose(5))).toBe(5);
    expect(await made.settle(follower.read('total'))).toBe(5);
    await made.advance(5000);
    expect(await made.settle(follower.read('total'))).toBe(5);
    await made.advance(5000);
    expect(await made.settle(follower.read('total', { consistency: 'local', maxStalenessMs: 300 }))).toBe(5);
    await made.advance(5000);
    expect(await made.settle(leader.propose(6))).toBe(11);
    expect(made.nowMs - beganAt).toBeLessThan(15_100);
    await made.advance(5000);
    expect(await sentInASecond()).toBeLessThanOrEqual(60);
    expect(leaderOf(nodes).status().term).toBe(2);
  });

  it('elect a new leader within the usual time when the host of the leader dies', async () => {
    const { world: made, nodesOf } = await world(['a', 'b', 'c']);
    await made.advance(5000);
    const at = made.nowMs;
    made.machine('n1').kill();
    const survivors = (group: string): Node[] => nodesOf(group).slice(1);
    const isLed = (group: string): boolean =>
      survivors(group).some((node) => node.status().role === 'leader');
    await made.until(() => ['a', 'b', 'c'].every(isLed));
    expect(made.nowMs - at).toBeLessThan(2500);
    for (const group of ['a', 'b', 'c'])
      expect(await made.settle(leaderOf(survivors(group)).propose(1))).toBe(1);
  });

  it('elect a new leader when the leading replica is removed from a host that keeps running', async () => {
    const { world: made, hosts, nodesOf } = await world(['a', 'b']);
    await made.advance(5000);
    await made.settle((hosts[0] as RaftHost).remove('a'));
    await made.until(() =>
      nodesOf('a')
        .slice(1)
        .some((node) => node.status().role === 'leader'),
    );
    expect(leaderOf(nodesOf('b')).id).toBe('n1');
  });

  it('elect a new leader when the old one is partitioned, and the old one steps down', async () => {
    const { world: made, nodesOf } = await world(['a']);
    await made.advance(5000);
    made.network.cut(linksBetween(['n1'], ['n2', 'n3']));
    await made.until(() =>
      nodesOf('a')
        .slice(1)
        .some((node) => node.status().role === 'leader'),
    );
    await made.until(() => nodesOf('a')[0]?.status().role !== 'leader');
  });

  it('keep their leader while a follower is paused, and the follower catches up afterwards', async () => {
    const { world: made, nodesOf, sentInASecond } = await world(['a', 'b']);
    await made.advance(5000);
    const resume = made.machine('n3').pause();
    await made.advance(10_000);
    expect(await made.settle(leaderOf(nodesOf('a')).propose(3))).toBe(3);
    await made.advance(5000);
    expect(await sentInASecond()).toBeLessThanOrEqual(30);
    resume();
    await made.until(() => nodesOf('a')[2]?.status().appliedIndex === nodesOf('a')[0]?.status().appliedIndex);
    await made.advance(10_000);
    expect(await sentInASecond()).toBeLessThanOrEqual(60);
    expect(nodesOf('a').map((node) => node.status().term)).toEqual([2, 2, 2]);
  });

  it('do not let a joining server with the same id replace a quiescent member that is still alive', async () => {
    const { world: made, nodesOf } = await world(['a']);
    await made.advance(5000);
    // Start an empty duplicate of a live member, with the same id on another disk.
    const duplicate = await made.host('n4', { id: 'n3' });
    const opening = duplicate.open<number, number, string, number>('a', {
      stateMachine: new Total(),
      join: { seeds: [{ id: 'n1', address: 'n1' }] },
      address: 'n4',
    });
    const [leader, , living] = nodesOf('a');
    await made.until(() => leader?.status().newcomers[0]?.answer === 'member-is-alive');
    await made.advance(5000);
    const { incarnation } = living?.status() ?? {};
    expect(leader?.status().configuration.voters.find(({ id }) => id === 'n3')?.incarnation).toBe(
      incarnation,
    );
    await made.settle(duplicate.close());
    await made.settle(opening.catch(() => null));
  });

  it('wake up to transfer leadership and to change their membership', async () => {
    const { world: made, nodesOf } = await world(['a']);
    await made.advance(5000);
    await made.settle(leaderOf(nodesOf('a')).transferLeadership('n2'));
    expect(leaderOf(nodesOf('a')).id).toBe('n2');
    await made.advance(5000);
    await made.settle(leaderOf(nodesOf('a')).changeMembership({ remove: ['n3'] }));
    expect(
      leaderOf(nodesOf('a'))
        .status()
        .configuration.voters.map(({ id }) => id),
    ).toEqual(['n1', 'n2']);
  });

  it('answer a read on a follower promptly even if its first ReadIndex request to the leader was lost', async () => {
    const { world: made, nodesOf } = await world(['a']);
    await made.advance(5000);
    const heal = made.network.cut([{ from: 'n3', to: 'n1' }]);
    const beganAt = made.nowMs;
    const read = nodesOf('a')[2]?.read('total');
    await made.advance(5);
    heal();
    expect(await made.settle(read ?? Promise.reject())).toBe(0);
    expect(made.nowMs - beganAt).toBeLessThan(400);
  });

  it('keep their followers ready and able to serve bounded-staleness local reads while a proposal wakes the group', async () => {
    const { world: made, nodesOf } = await world(['a']);
    await made.advance(60_000);
    await made.settle(leaderOf(nodesOf('a')).propose(5));
    for (let times = 0; times < 40; times += 1) {
      await made.advance(10);
      const [, follower] = nodesOf('a');
      expect(follower?.status().notReady).toBeNull();
      const read = follower?.read('total', { consistency: 'local', maxStalenessMs: 400 });
      expect(await made.settle(read ?? Promise.reject())).toBe(5);
    }
  });

  it('become quiescent again after a host has lost its disk', async () => {
    const { world: made, nodesOf, sentInASecond } = await world(['a']);
    await made.advance(30_000);
    const machine = made.machine('n3');
    machine.kill();
    machine.disk.wipe();
    const [again] = await made.bootstrap('a', [await made.host('n3')]);
    await made.settle(again?.ready({ timeoutMs: 30_000 }) ?? Promise.reject());
    await made.advance(10_000);
    expect(await sentInASecond()).toBeLessThanOrEqual(30);
    expect(nodesOf('a')[0]?.status().configuration.voters).toHaveLength(3);
  });
});
