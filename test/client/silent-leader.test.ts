import { expect, it } from 'vitest';
import { Client, ROUTE_READER, type Route } from '../../src/client/client.ts';
import { connectAdmin } from '../../src/client/index.ts';
import { clientSettings } from '../../src/client/options.ts';
import { Coordinator } from '../../src/coordination/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import { SilenceWatch } from '../../src/transport/tcp/liveness/silence-watch.ts';
import { Cluster } from '../coordination/cluster.ts';
import { TurnlessClock } from '../node/manual-clock.ts';
import { bytesOf } from '../support/chunks.ts';
import { linksBetween } from '../support/cluster.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

function connectWithRoute<Value>(
  options: Parameters<typeof clientSettings<Value, Value, unknown, unknown>>[0],
) {
  let route!: Route;
  const reader = { [ROUTE_READER]: (given: Route) => (route = given) };
  const client = new Client({ ...clientSettings(options), ...reader });
  return { client, route };
}

it('a client that loses only its link to the leader keeps its lease, and returns to the leader afterwards', async () => {
  const cluster = await Cluster.ready();
  const { leader, members, world } = cluster;
  const platform = cluster.clientPlatform('outside');
  const { client, route } = connectWithRoute<unknown>({ members, group: leader.group, platform });
  const { leases } = new Coordinator(client, { platform });
  const lease = await cluster.settle(leases.grant({ ttlMs: 5000 }));
  const heal = world.network.cut(linksBetween(['outside'], [leader.id]));
  await cluster.sleep(12_000);
  expect(lease.signal.aborted).toBe(false);
  expect(cluster.leader).toBe(leader);
  heal();
  await cluster.until(() => route()?.id === leader.id);
});

it('a follower takes the backup and the check of an operator who cannot reach the leader', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader } = await cluster.bootstrap(['a', 'b', 'c'], { serveAdmin: { insecure: true } });
    await leader.propose(424_242);
    const platform = cluster.clientPlatform;
    const dial: Dial = (to, hello, owner) =>
      to.id === leader.id ? { send() {}, close() {}, queuedBytes: 0 } : platform.dial(to, hello, owner);
    const admin = connectAdmin({ members: cluster.members, platform: { ...platform, dial } });
    expect(String(await bytesOf(admin.backup()))).toContain('424242');
    expect(await admin.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    await expect(bytesOf(admin.backup({ member: leader.id }))).rejects.toThrow('cannot be used');
    await Promise.all([admin.close(), cluster.close()]);
  }));

it.each([
  ['leaves a follower that applies nothing', 1000, true],
  ['keeps its follower after a short timeout', 999, false],
])('a client that cannot reach the leader %s', (_, timeoutMs, leaves) => {
  let hung: string | undefined;
  const cluster = new VirtualCluster((id) => ({
    apply: (command: number) => (id === hung ? cluster.sleep(3000).then(() => command) : command),
    query: () => 0,
  }));
  return cluster.play(async () => {
    const { leader } = await cluster.bootstrap(['a', 'b', 'c'], { serveClients: true });
    const platform = cluster.clientPlatform;
    const dial: Dial = (to, hello, owner) =>
      to.id === leader.id ? { send() {}, close() {}, queuedBytes: 0 } : platform.dial(to, hello, owner);
    const { client, route } = connectWithRoute<number>({
      members: cluster.members,
      platform: { ...platform, dial },
    });
    await client.propose(1);
    hung = route()?.id;
    await expect(client.propose(2, { timeoutMs })).rejects.toMatchObject({ reason: 'timed-out' });
    expect(await client.propose(3, { timeoutMs: 500 }).catch(() => 'failed')).toBe(leaves ? 3 : 'failed');
    await Promise.all([client.close(), cluster.close()]);
  });
});

it.each<[string, number | null, { bytes?: number; answersPings?: boolean; hasRecovered?: boolean }]>([
  ['an unanswered request', 1500, {}],
  ['a slow request to a replica that answers pings', null, { answersPings: true }],
  ['a large request', 4000, { bytes: 1_000_000 }],
  ['a request on a connection that has just recovered', 4000, { hasRecovered: true }],
])(
  'the time after which %s counts as silence is %s',
  (_, expectedMs, { bytes = 100, answersPings, hasRecovered }) => {
    const clock = new TurnlessClock();
    let isSilent = false;
    const watch = new SilenceWatch(clock, {
      ping: () => answersPings && watch.noteReceived(),
      onChange: (value) => {
        isSilent = value;
      },
    });
    const silentAfterMs = (): number | null => {
      watch.noteReceived();
      watch.noteSent(bytes);
      for (let ms = 0; ms < 10_000; ms += 50) {
        if (isSilent) return ms;
        clock.advance(50);
      }
      return null;
    };
    if (hasRecovered) silentAfterMs();
    expect(silentAfterMs()).toBe(expectedMs);
    expect(clock.timersSet).toBe(0);
  },
);
