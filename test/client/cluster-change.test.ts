import { describe, expect, it } from 'vitest';
import { connect } from '../../src/client/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import type { Node } from '../node/nodes.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { VirtualClient } from './virtual-client.ts';

const ids = ['a', 'b', 'c'];
const served = { serveClients: true };
const follow = { whenClusterChanges: 'follow' } as const;
const changed = (code: string) => ({ code, reason: 'cluster-changed' });

/** Replaces the cluster with an empty one at the same addresses. */
async function replace(cluster: VirtualCluster): Promise<void> {
  await cluster.close();
  await cluster.bootstrap(ids, served);
}

/** Replaces a member with a single-node cluster whose total is 1000. */
async function replaceWithStray(cluster: VirtualCluster, id: string): Promise<Node> {
  const replaced = cluster.nodes.filter((node) => node.id === id);
  await replaced[0]?.close();
  cluster.partition(replaced);
  const stray = await cluster.open(id, { ...served, bootstrap: { members: [{ id, address: id }] } });
  await stray.propose(1000, { whenNoLeader: 'wait' });
  return stray;
}

describe('when another cluster has replaced the one that a client used', () => {
  it('every kind of call fails with the reason cluster-changed, without waiting for its timeout', () =>
    VirtualCluster.play(async (cluster) => {
      const { client } = new VirtualClient(cluster, ids);
      const reader = new VirtualClient(cluster, ids).client;
      await cluster.bootstrap(ids, served);
      await Promise.all([client.propose(1), reader.read('total')]);
      await replace(cluster);
      const { clock } = cluster.clientPlatform;
      const from = clock.now();
      // The reader has no session yet, so its proposal first tries to open one.
      for (const one of [client, reader])
        await expect(one.propose(1)).rejects.toMatchObject(changed('KONTIKI_PROPOSAL_DROPPED'));
      for (const call of [
        () => client.read('total'),
        () => client.read('total', { consistency: 'local' }),
        () => client.waitForLeader(),
      ])
        await expect(call()).rejects.toMatchObject(changed('KONTIKI_READ_FAILED'));
      expect(clock.now() - from).toBeLessThan(5000);
      expect(cluster.leader.status().sessions).toBe(0);
    }));

  it('a program that retries in a loop neither spins nor floods the members with connections', () =>
    VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(ids, served);
      const remote = new VirtualClient(cluster, ids);
      await remote.client.propose(1);
      await replace(cluster);
      await remote.client.propose(1).catch(() => {});
      const { clock } = cluster.clientPlatform;
      const [until, dials] = [clock.now() + 5000, remote.dials];
      let calls = 0;
      for (; clock.now() < until && calls < 100; calls += 1) await remote.client.propose(1).catch(() => {});
      expect(calls).toBeLessThan(20);
      expect(remote.dials - dials).toBeLessThan(20 * ids.length);
    }));

  it.each(['fail', 'follow'] as const)(
    'a command that may have been applied is not sent to the new cluster (%s)',
    (whenClusterChanges) =>
      VirtualCluster.play(async (cluster) => {
        const { leader } = await cluster.bootstrap(ids, served);
        const remote = new VirtualClient(cluster, ids, { whenClusterChanges, requestTimeoutMs: 60_000 });
        await remote.client.propose(1);
        remote.losesAnswers = true;
        const { appliedIndex } = leader.status();
        const outcome = remote.client.propose(10).catch((error: unknown) => error);
        await cluster.until(() => leader.status().appliedIndex > appliedIndex);
        await cluster.close();
        remote.losesAnswers = false;
        await cluster.bootstrap(ids, served);
        expect(await outcome).toMatchObject(changed('KONTIKI_OUTCOME_UNKNOWN'));
        expect(await cluster.leader.read('total')).toBe(0);
      }),
  );

  it('a following client sends its unsent commands in a new session, and reads the shorter log', () =>
    VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(ids, served);
      const remote = new VirtualClient(cluster, ids, { ...follow, requestTimeoutMs: 60_000 });
      const { client } = remote;
      for (let count = 0; count < 20; count += 1) await client.propose(1);
      const former = client.clusterId;
      remote.reachOnly([]);
      const unsent = [client.propose(5), client.propose(5)];
      await replace(cluster);
      remote.reachOnly(ids);
      expect(await Promise.all(unsent)).toEqual([5, 10]);
      expect(await client.read('total', { consistency: 'local' })).toBe(10);
      expect([former === client.clusterId, client.clusterId]).toEqual([
        false,
        cluster.leader.status().clusterId,
      ]);
    }));

  it('a following client does not send a call that is pinned to the former cluster', () =>
    VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(ids, served);
      const remote = new VirtualClient(cluster, ids, { ...follow, requestTimeoutMs: 60_000 });
      const { client } = remote;
      const pin = { clusterId: null };
      await client.propose(1, { pin });
      expect(pin.clusterId).toBe(cluster.leader.clusterId);
      remote.reachOnly([]);
      const unsent = Promise.allSettled([client.propose(5, { pin }), client.read('total', { pin })]);
      await replace(cluster);
      remote.reachOnly(ids);
      expect(await unsent).toMatchObject([
        { reason: changed('KONTIKI_PROPOSAL_DROPPED') },
        { reason: changed('KONTIKI_READ_FAILED') },
      ]);
      expect(await client.read('total')).toBe(0);
      await expect(client.read('total', { pin: 'a' as never })).rejects.toThrow('pin: expected');
    }));
});

describe('a stray replica of another cluster', () => {
  it.each(['fail', 'follow'] as const)(
    'neither fails nor diverts a client, even while it is the only replica in reach (%s)',
    (whenClusterChanges) =>
      VirtualCluster.play(async (cluster) => {
        await cluster.bootstrap(ids, served);
        const remote = new VirtualClient(cluster, ids, { whenClusterChanges, requestTimeoutMs: 60_000 });
        await remote.client.propose(1);
        const stray = await replaceWithStray(cluster, 'a');
        remote.reachOnly(['a']);
        const proposed = remote.client.propose(1);
        const { dials } = remote;
        await cluster.until(() => remote.dials > dials + 20);
        remote.reachOnly(ids);
        expect([await proposed, await stray.read('total')]).toEqual([2, 1000]);
      }),
  );

  it('does not capture a new client by answering first', () =>
    VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(ids, served);
      const stray = await replaceWithStray(cluster, 'a');
      const { client } = new VirtualClient(cluster, ids);
      expect([await client.propose(1), await stray.read('total')]).toEqual([1, 1000]);
    }));
});

it('a new client uses the only member that answers, although the others stay silent', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(['a'], served);
    const platform = cluster.clientPlatform;
    const dial: Dial = (to, hello, owner) =>
      to.id === 'a'
        ? platform.dial(to, hello, owner)
        : { queuedBytes: 0, send: () => {}, close: owner.closed };
    expect(await new VirtualClient(cluster, ids, { platform: { dial } }).client.propose(1)).toBe(1);
  }));

it('connect refuses an unknown value of whenClusterChanges', () => {
  const members = [{ id: 'a', address: 'a' }];
  expect(() => connect({ members, whenClusterChanges: true as never })).toThrow(
    /whenClusterChanges: expected/,
  );
});
