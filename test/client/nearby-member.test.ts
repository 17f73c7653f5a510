import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { encodeNotice } from '../../src/common/client-protocol/notice.ts';
import { Coordinator, coordination } from '../../src/coordination/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import { type Options, Total } from '../node/nodes.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

/** Starts three members that are 20 ms of round trip apart, and a client that is as far from all but one follower. */
async function setUp(cluster: VirtualCluster, options = (): Partial<Options> => ({})) {
  const servedBy: string[] = [];
  const { leader, followers } = await cluster.bootstrap(['a', 'b', 'c'], (id) => {
    const stateMachine = new Total();
    stateMachine.query = () => {
      servedBy.push(id);
      return stateMachine.total;
    };
    return { stateMachine, serveClients: true, forwardProposals: true, ...options() };
  });
  const links = { near: followers[0].id, frozen: '', slow: '' };
  cluster.fate = () => cluster.sleep(9);
  const platform = cluster.clientPlatform;
  const dial: Dial = (to, hello, owner) => {
    const receive = (message: Uint8Array): void => {
      if (to.id !== links.frozen)
        cluster.clock.setTimer(to.id === links.near ? 0 : to.id === links.slow ? 150 : 18, () =>
          owner.receive(message),
        );
    };
    return platform.dial(to, hello, { ...owner, receive });
  };
  const client = connect<number, number, string, number>({
    members: cluster.members,
    platform: { ...platform, dial },
  });
  const timed = async (call: Promise<unknown>): Promise<number> => {
    const beganAt = cluster.clock.now();
    await call;
    return Math.round(cluster.clock.now() - beganAt);
  };
  /** Returns the member that serves the last of many reads. */
  const readOften = async (): Promise<string | undefined> => {
    for (let count = 0; count < 80; count += 1) await client.read('');
    return servedBy.at(-1);
  };
  const close = (): Promise<void> => client.close().then(() => cluster.close());
  return { client, leader, near: followers[0], links, timed, readOften, close };
}

it('a client reads from a clearly nearer follower in one round trip, and sees its own writes', () =>
  VirtualCluster.play(async (cluster) => {
    const { client, near, timed, readOften, close } = await setUp(cluster);
    expect(await readOften()).toBe(near.id);
    expect(await timed(client.read(''))).toBe(22);
    expect(await client.propose(5)).toBe(await client.read(''));
    await close();
  }));

it.each(['no member is nearer', 'reads are local by default'])(
  'a client stays with the leader if %s',
  (why) =>
    VirtualCluster.play(async (cluster) => {
      const isLocal = why.includes('local');
      const { leader, links, readOften, close } = await setUp(cluster, () =>
        isLocal ? { readConsistency: 'local' } : {},
      );
      if (!isLocal) links.near = '';
      expect(await readOften()).toBe(leader.id);
      await close();
    }),
);

it.each(['frozen', 'cut off from its peers'])(
  'a read soon moves to the leader if the nearby member is %s',
  (how) =>
    VirtualCluster.play(async (cluster) => {
      const { client, leader, near, links, timed, readOften, close } = await setUp(cluster);
      expect(await readOften()).toBe(near.id);
      if (how === 'frozen') links.frozen = near.id;
      else cluster.partition([near]);
      expect(await timed(client.read(''))).toBeLessThan(210);
      expect(await readOften()).toBe(leader.id);
      await close();
    }),
);

it('the leader serves a read that the nearby member has no room for', () =>
  VirtualCluster.play(async (cluster) => {
    const { client, near, readOften, close } = await setUp(cluster, () => ({ pendingRequestsMax: 4 }));
    expect(await readOften()).toBe(near.id);
    expect(await Promise.all(Array.from({ length: 6 }, () => client.read('')))).toEqual(Array(6).fill(0));
    await close();
  }));

it("after the leader goes silent, a client's calls and a member's own end within a few round trips of the election", () =>
  VirtualCluster.play(async (cluster) => {
    const { client, leader, links, timed, close } = await setUp(cluster);
    const { followers } = cluster;
    const sessions = await Promise.all(followers.map((node) => node.session()));
    await client.propose(1);
    links.frozen = leader.id;
    cluster.partition([leader]);
    const calls = Promise.all([
      ...[client, ...sessions].map((caller) => caller.propose(1)),
      ...[client, ...followers].map((caller) => caller.read('')),
    ]);
    await cluster.until(() => followers.some((node) => node.status().role === 'leader'));
    expect(await timed(calls)).toBeLessThan(100);
    expect(await client.read('')).toBe(4);
    await close();
  }));

it('the pages of a range stay on the replica that keeps their revision, while a nearby member is chosen', () =>
  VirtualCluster.play(async (cluster) => {
    const options = () => coordination({ historyRevisions: 2 }) as never;
    const { client, timed, close } = await setUp(cluster, options);
    const coordinator = new Coordinator(client as never, { platform: { clock: cluster.clock } });
    const { kv } = coordinator;
    for (const key of 'abc') await kv.put(key, 'old');
    const first = await kv.range({ limit: 1 });
    const { next } = await kv.range({ ...first.next });
    for (let count = 0; count < 30; count += 1) await kv.put('c', 'new').then(() => kv.get('b'));
    expect([await timed(kv.get('b')), await timed(kv.list())]).toEqual([22, 22]);
    expect((await kv.range({ ...next })).entries).toMatchObject([{ key: 'c', value: 'old' }]);
    await coordinator.close();
    await close();
  }));

it.each([
  { link: 'slow', outcome: { value: 1000 } },
  { link: 'frozen', outcome: { reason: { reason: 'result-dropped' } } },
] as const)(
  'a result that the session cannot keep is briefly awaited from a $link former leader',
  ({ link, outcome }) =>
    VirtualCluster.play(async (cluster) => {
      const { client, leader, near, links, timed, close } = await setUp(cluster, () => ({
        sessionResultBytesMax: 1,
      }));
      await client.propose(0);
      links[link] = leader.id;
      const settled = Promise.allSettled([client.propose(1000)]);
      await cluster.sleep(5);
      await leader.transferLeadership(near.id);
      expect(await timed(settled)).toBeLessThan(300);
      expect(await settled).toMatchObject([outcome]);
      expect(await client.read('')).toBe(1000);
      await close();
    }),
);

it('a barrier and the notice that allows it keep their recorded bytes', () => {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
  const recorded = JSON.parse(
    readFileSync(new URL('../fixtures/clients/barrier.json', import.meta.url), 'utf8'),
  );
  expect(hex(encodeClientRequest({ id: 1, timeoutMs: 2000 }, { kind: 'barrier' }))).toBe(recorded.request);
  // Each later field of the notice appends a byte, which an earlier client ignores.
  const notice = {
    longQueries: 'none',
    takesBarriers: true,
  } as const;
  expect(hex(encodeNotice(notice))).toBe(`${recorded.notice}01`);
});
