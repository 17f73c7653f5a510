import { describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { encodeClientAnswer, failed } from '../../src/common/client-protocol/client-answer.ts';
import { decodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { Overloaded, RaftHost } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import type { ClientRefusal, Dial } from '../../src/transport/client-channel.ts';
import { checkClientVersion, decodeClientAnswer } from '../../src/transport/client-handshake.ts';
import { encodeRefusal } from '../../src/transport/handshake.ts';
import { tcpTransport } from '../../src/transport/index.ts';
import { Total } from '../node/nodes.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { until } from '../support/waiting.ts';
import { VirtualClient } from './virtual-client.ts';

const ids = ['a', 'b', 'c'];

/** Returns a `Dial` that refuses a connection whenever `refusalOf` returns a reason. */
function refusing(cluster: VirtualCluster, refusalOf: (id: string) => ClientRefusal | null): Dial {
  const { clock, dial } = cluster.clientPlatform;
  return (to, hello, owner) => {
    const refusal = refusalOf(to.id);
    if (refusal === null) return dial(to, hello, owner);
    clock.setTimer(1, () => {
      owner.refused?.(refusal);
      owner.closed(`refused: ${refusal}`);
    });
    return { queuedBytes: 0, send: () => {}, close: () => {} };
  };
}

describe('a client that members refuse', () => {
  it.each(['not-trusted', 'not-served', 'other-version', 'other-receiver'] as const)(
    'fails its calls with %s if every member does, and works again as soon as that is corrected',
    (reason) =>
      VirtualCluster.play(async (cluster) => {
        await cluster.bootstrap(['a'], { serveClients: true });
        let refusal: ClientRefusal | null = reason;
        const { client } = new VirtualClient(cluster, ids, {
          platform: { dial: refusing(cluster, () => refusal) },
        });
        await expect(client.propose(1)).rejects.toMatchObject({ code: 'KONTIKI_PROPOSAL_DROPPED', reason });
        await expect(client.read('total')).rejects.toMatchObject({ code: 'KONTIKI_READ_FAILED', reason });
        refusal = null;
        expect(await client.propose(1)).toBe(1);
      }),
  );

  it('keeps waiting while one member is down, because that one may come back and accept it', () =>
    VirtualCluster.play(async (cluster) => {
      const dial = refusing(cluster, (id) => (id === 'a' ? null : 'not-trusted'));
      const remote = new VirtualClient(cluster, ids, { platform: { dial } });
      const proposed = remote.client.propose(1);
      await cluster.until(() => remote.dials > 5 * ids.length);
      await cluster.bootstrap(['a'], { serveClients: true });
      expect(await proposed).toBe(1);
    }));

  it('keeps trying an address at which other replicas sometimes answer, as behind a load balancer', () =>
    VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(['a'], { serveClients: true });
      let attempts = 0;
      // With two replicas behind the address, one client in 32,768 is this unlucky.
      const dial = refusing(cluster, () => (attempts++ < 15 ? 'other-receiver' : null));
      expect(await new VirtualClient(cluster, ['a'], { platform: { dial } }).client.propose(1)).toBe(1);
    }));

  it('backs off from an address at which other replicas keep answering', () =>
    VirtualCluster.play(async (cluster) => {
      const { clock } = cluster.clientPlatform;
      const dial = refusing(cluster, () => 'other-receiver');
      const remote = new VirtualClient(cluster, ['a'], { platform: { dial } });
      await cluster.until(() => clock.now() > 20_000);
      expect(remote.dials).toBeLessThan(50);
    }));

  it.each([
    ['have no serveClients option', {}, {}],
    ['serve another group', { serveClients: true }, { group: 'other' }],
  ])('fails with not-served if the nodes %s', (_name, nodeOptions, clientOptions) =>
    VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(['a'], nodeOptions);
      const { client } = new VirtualClient(cluster, ['a'], clientOptions);
      await expect(client.waitForLeader()).rejects.toMatchObject({ reason: 'not-served' });
    }),
  );

  it.each([
    ['another version', encodeRefusal(checkClientVersion(1003), 1002), 'other-version'],
    ['overloaded', encodeRefusal({ reason: 'overloaded', message: '' }, 1002), null],
  ])('takes a refusal as final only if it cannot pass: %s', (_name, bytes, refusal) => {
    expect(decodeClientAnswer(bytes)).toMatchObject({ refusal });
  });
});

it.each([
  ['disk-nearly-full', { code: 'KONTIKI_OVERLOADED', reason: 'disk-nearly-full' }],
  ['pending-requests', { code: 'KONTIKI_PROPOSAL_DROPPED', reason: 'timed-out' }],
] as const)('a proposal reports why its session could not be opened: %s', (reason, expected) =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(['a'], { serveClients: true });
    const { clock, dial: reach } = cluster.clientPlatform;
    const dial: Dial = (to, hello, owner) => {
      const channel = reach(to, hello, owner);
      channel.send = (message) => {
        const { id } = decodeClientRequest(message).head;
        const answer = encodeClientAnswer({
          id,
          appliedIndex: 0,
          ...failed(new Overloaded(reason, 'the real cause')),
        });
        clock.setTimer(1, () => owner.receive(answer));
      };
      return channel;
    };
    const { client } = new VirtualClient(cluster, ['a'], { platform: { dial }, requestTimeoutMs: 500 });
    await expect(client.propose(1)).rejects.toMatchObject({
      ...expected,
      message: expect.stringContaining('the real cause'),
    });
  }),
);

it.each([
  ['the first follower', 1, 'served'],
  ['both followers', 2, 'disk-nearly-full'],
])('a client that cannot reach the leader asks each follower once, if %s had no space', (_, full, outcome) =>
  VirtualCluster.play(async (cluster) => {
    const { leader } = await cluster.bootstrap(ids, { serveClients: true });
    const { clock, dial: reach } = cluster.clientPlatform;
    const refusers = ids.filter((id) => id !== leader.id).slice(0, full);
    const refusals: string[] = [];
    const dial: Dial = (to, hello, owner) => {
      if (to.id === leader.id) return { send() {}, close() {}, queuedBytes: 0 };
      const channel = reach(to, hello, owner);
      if (refusers.includes(to.id))
        channel.send = (message) => {
          const { id } = decodeClientRequest(message).head;
          const answer = encodeClientAnswer({
            id,
            appliedIndex: 0,
            ...failed(new Overloaded('disk-nearly-full', 'full')),
          });
          refusals.push(to.id);
          clock.setTimer(1, () => owner.receive(answer));
        };
      return channel;
    };
    for (const kind of ['read', 'propose'] as const) {
      const { client } = new VirtualClient(cluster, ids, { platform: { dial } });
      await cluster.sleep(100);
      const call = kind === 'read' ? client.read(null) : client.propose(1);
      expect(
        await call.then(
          () => 'served',
          ({ reason }) => reason,
        ),
      ).toBe(outcome);
      expect(refusals.splice(0)).toEqual(refusers);
    }
  }),
);

it("a host's client waits for a group to open, but not for one that refuses clients or was recreated", async () => {
  const transport = tcpTransport({ listen: '127.0.0.1:0', reconnect: { fromMs: 1, toMs: 5 } });
  const host = await RaftHost.open({ id: 'a', storage: memoryStorage(), transport });
  onTestFinished(() => host.close());
  const members = [{ id: 'a', address: transport.address }];
  const raft = { electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100, heartbeatIntervalMs: 10 };
  const open = (group: string, serveClients: boolean) =>
    host.open(group, { bootstrap: { members }, stateMachine: new Total(), serveClients, raft });
  const clientOf = (group: string) => connect({ members, group, reconnect: { fromMs: 1, toMs: 10 } });

  await using early = clientOf('late');
  await expect(early.read(null, { timeoutMs: 1000 })).rejects.toThrow('it has not opened that group yet');
  const proposed = early.propose(1);
  await until(() => transport.stats().refusedHandshakes >= 3);
  const late = await open('late', true);
  expect(await proposed).toBe(1);

  await open('private', false);
  await using unwanted = clientOf('private');
  await expect(unwanted.propose(1)).rejects.toMatchObject({ reason: 'not-served' });

  await late.close();
  await host.remove('late');
  await open('late', true);
  await expect(early.read(null)).rejects.toMatchObject({ reason: 'cluster-changed' });
});
