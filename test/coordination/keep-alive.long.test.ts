import { describe, expect, it } from 'vitest';
import { Cluster, type User } from './cluster.ts';

const options = { timeoutMs: 60_000 };
const roles = ['a client', 'the leader', 'a follower'] as const;

async function clusterWith(limits: object): Promise<Cluster> {
  const cluster = new Cluster(['n1', 'n2', 'n3']);
  cluster.options = { ...cluster.options, ...limits };
  await cluster.startAll();
  await cluster.settle(cluster.user('first').coordinator.kv.put('ready', 1));
  return cluster;
}

function userOn(cluster: Cluster, role: (typeof roles)[number], ttlMs: number): User {
  const names = { 'a client': 'a', 'the leader': cluster.leader.id, 'a follower': cluster.followers[0]?.id };
  return cluster.user(names[role] as string, { ttlMs });
}

const positionsOf = (cluster: Cluster, name: string): number[] =>
  cluster.applied.flatMap(([applied], position) => (applied === name ? [position] : []));

describe('a renewal', () => {
  it.each([
    ['a client', 600, 1, {}],
    ['a client', 24, 512 * 1024, {}],
    ['a follower', 300, 1, { raft: { messageBytesMax: 8192 } }],
  ] as const)('on %s overtakes %i writes of %i bytes', async (role, count, bytes, limits) => {
    const cluster = await clusterWith(limits);
    const { kv, leases } = userOn(cluster, role, 10_000).coordinator;
    const lease = await cluster.settle(leases.grant());
    const writes = Array.from({ length: count }, () => kv.put('row', 'x'.repeat(bytes), options));
    const renewed = lease.renew();
    await cluster.settle(Promise.all([renewed, ...writes]));
    await cluster.sleep(200);
    const [renewal] = positionsOf(cluster, 'renew');
    expect(renewal).toBeLessThan(positionsOf(cluster, 'put').at(-1) as number);
    expect(positionsOf(cluster, 'renew')).toHaveLength(1);
  });

  it.each(roles)('on %s is accepted by a leader that refuses writes', async (role) => {
    const cluster = await clusterWith({ raft: { uncommittedBytesMax: 256 }, pendingRequestsMax: 1 });
    const { kv, leases } = userOn(cluster, role, 10_000).coordinator;
    const lease = await cluster.settle(leases.grant());
    // Without a quorum, the first write fills the leader's limits for as long as the test needs.
    const holder = role === 'a follower' ? cluster.followers[0] : undefined;
    const heal = cluster.world.network.cut(
      cluster.followers
        .filter((one) => one !== holder)
        .map(({ id }) => ({ from: id, to: cluster.leader.id })),
    );
    const calls = [kv.put('a', 1), kv.put('b', 1), lease.renew(), lease.renew({ timeoutMs: 5000 })];
    const outcomes = Promise.allSettled(calls);
    await cluster.sleep(100);
    heal();
    expect(await cluster.settle(outcomes)).toMatchObject([
      { status: 'fulfilled' },
      { reason: { name: 'Overloaded' } },
      { status: 'fulfilled' },
      { status: 'fulfilled' },
    ]);
  });

  it('is sent in one command with the others of its turn, and only a failed command is repeated', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('n1');
    const leases = await cluster.settle(
      Promise.all(Array.from({ length: 1200 }, () => user.coordinator.leases.grant())),
    );
    const sizes = () =>
      user.proposed.flatMap((command) => (command[0] === 'renew' ? [command[1].length] : []));
    await cluster.settle(Promise.all(leases.map((lease) => lease.renew())));
    expect(sizes()).toEqual([1000, 200]);
    user.intercept = (_command, send) =>
      sizes().length === 4 ? Promise.reject(new Error('refused')) : send();
    await cluster.sleep(1500);
    expect(sizes()).toEqual([1000, 200, 1000, 200, 200]);
  });
});

describe('a write that is still being retried', () => {
  it.each(['release', 'resignation', 'revocation'])('is not overtaken by a %s', async (ending) => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('a');
    const { kv, locks, elections, leases } = user.coordinator;
    user.intercept = async ([name], send) => {
      if (name === 'put' || name === 'transaction')
        await new Promise<void>((resolve) =>
          cluster.world.machine('a').clock.forProcess(user.process).setTimer(200, resolve),
        );
      return send();
    };
    let write: Promise<unknown> | undefined;
    const run = async (): Promise<void> => {
      if (ending === 'release') {
        await locks.request('job', (lock) => {
          write = kv.put('a', 1, { ifLock: lock });
        });
      } else if (ending === 'resignation') {
        const leadership = await elections.campaign('job', 'a');
        write = kv.put('a', 1, { ifLock: leadership });
        await leadership.resign();
      } else {
        const lease = await leases.grant();
        write = kv.put('a', 1, { lease });
        await expect(lease.revoke({ timeoutMs: 50 })).rejects.toMatchObject({ reason: 'timed-out' });
        await lease.revoke();
      }
      await write;
    };
    await cluster.settle(run());
    expect(cluster.applied.slice(-2).map(([name]) => name)).toEqual([
      expect.stringMatching(/put|transaction/),
      ending === 'revocation' ? 'revoke' : 'release',
    ]);
  });
});
