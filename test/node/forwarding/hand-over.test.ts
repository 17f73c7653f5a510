import { expect, it } from 'vitest';
import type { Message } from '../../../src/raft/message.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node } from '../nodes.ts';

const three = ['a', 'b', 'c'];
const forwarding = { forwardProposals: true };

/** Delays the next forwarded request by `ms`, as a slow link would. */
function delayNextRequest(cluster: VirtualCluster, ms: number): Promise<void> {
  return new Promise((onSent) => {
    cluster.fate = ({ kind }: Message) => {
      if (kind !== 'ProposeRequest') return undefined;
      cluster.fate = () => undefined;
      onSent();
      return cluster.sleep(ms);
    };
  });
}

it.each([
  ['closes', (leader: Node) => leader.close()],
  ['transfers its leadership', (leader: Node) => leader.transferLeadership()],
  [
    'transfers its leadership and then closes',
    (leader: Node) => leader.transferLeadership().then(() => leader.close()),
  ],
])(
  'forwarded commands that are in transit while the leader %s are applied once, in order',
  async (_, handOver) => {
    // One of the two followers is the successor.
    for (const at of [0, 1]) {
      await VirtualCluster.play(async (cluster) => {
        const { leader, followers } = await cluster.bootstrap(three, forwarding);
        const sent = delayNextRequest(cluster, 60);
        const first = followers[at].propose(1);
        await sent;
        const handedOver = handOver(leader);
        await cluster.sleep(30);
        expect(await Promise.all([first, followers[at].propose(10)])).toEqual([1, 11]);
        await handedOver;
      });
    }
  },
);

it('a leader answers a command that was forwarded with `forward`, once it has had one', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(three);
    await followers[0].propose(1, { forward: true });
    const sent = delayNextRequest(cluster, 60);
    const second = followers[0].propose(1, { forward: true });
    await sent;
    await leader.close();
    expect(await second).toBe(2);
  }));

it('a follower gives up on a former leader that does not answer, and goes on with the next command', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(three, forwarding);
    await followers[0].propose(1);
    cluster.fate = (message) => (message.kind === 'ProposeAnswer' && !message.accepted ? 0 : undefined);
    const closed = leader.close();
    const lost = followers[0].propose(10).catch(({ reason }) => reason);
    await cluster.sleep(30);
    const began = cluster.clock.now();
    expect(await Promise.all([lost, followers[0].propose(100)])).toEqual(['leader-lost', 101]);
    expect(cluster.clock.now() - began).toBeLessThan(350);
    await closed;
  }));

it('a follower does not wait for a leader that has failed', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(three, forwarding);
    await followers[0].propose(1);
    cluster.isolate(leader.id);
    const lost = followers[0].propose(10).catch(() => cluster.clock.now());
    await cluster.until(() => ![undefined, leader.id].includes(followers[0].status().leader?.id));
    const electedAt = cluster.clock.now();
    expect(await lost).toBeLessThanOrEqual(electedAt);
  }));

it('a follower closes at once, and so does a leader to which nothing is forwarded', async () => {
  for (const options of [forwarding, {}]) {
    await VirtualCluster.play(async (cluster) => {
      const { leader, followers } = await cluster.bootstrap(three, options);
      await cluster.sleep(1000);
      const began = cluster.clock.now();
      await (options === forwarding ? followers[0] : leader).close();
      expect(cluster.clock.now() - began).toBeLessThan(20);
    });
  }
});

it('a closing replica that is made the leader again hands over again', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(three, forwarding);
    const closed = leader.close();
    await cluster.sleep(30);
    await cluster.leader.transferLeadership(leader.id);
    await closed;
    await cluster.sleep(30);
    expect(followers.filter((node) => node.status().role === 'leader')).toHaveLength(1);
  }));

it('three replicas that close together wait for no transfer', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(three);
    const closed = Promise.all([leader, ...followers].map((node) => node.close()));
    expect(await Promise.race([closed.then(() => 'closed'), cluster.sleep(50)])).toBe('closed');
  }));

it.each([0, 1])('a closing leader hands over to a follower that stays, if follower %i closes too', (at) =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap([...three, 'd', 'e']);
    for (const node of [leader, followers[at]]) void node.close();
    await cluster.sleep(50);
    expect(leader.status().state).toBe('stopped');
    expect(followers.filter((node) => node.status().role === 'leader')).toHaveLength(1);
  }),
);
