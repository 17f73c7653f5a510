import { expect, it } from 'vitest';
import { type ClientAnswer, decodeClientAnswer } from '../../src/common/client-protocol/client-answer.ts';
import { encodeClientRequest } from '../../src/common/client-protocol/client-request.ts';
import { hooks, type TimedMeta } from '../../src/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import type { Node, Options } from '../node/nodes.ts';
import {
  Emitter,
  type Numbered,
  numbers,
  proposeAll,
  Reader,
  withStreams,
} from '../node/subscriptions/streams.ts';
import { withChannel } from './manual-channel.ts';
import { VirtualClient } from './virtual-client.ts';

const ids = ['a', 'b', 'c'];
const defaults = () => ({});
const served = (node: Node): number => node.metrics().raft_subscriptions;

it('a subscription continues without a gap or duplicate through lost messages, a partition and a shutdown', () =>
  withStreams(defaults, async ({ cluster, leader, follower, sleep }) => {
    const virtual = new VirtualClient(cluster, ids);
    const reader = new Reader(virtual.client.subscribe('numbers', { after: 0 }));
    await proposeAll(leader, numbers(1, 5));
    await cluster.until(() => reader.values.length === 5);

    virtual.losesAnswers = true;
    await proposeAll(leader, numbers(6, 10));
    await sleep(50);
    virtual.reachOnly([follower.id]);
    virtual.losesAnswers = false;
    await cluster.until(() => reader.values.length >= 10);
    expect([served(leader), served(follower)]).toEqual([0, 1]);

    virtual.reachOnly(ids);
    await cluster.until(() => served(leader) === 1 && served(follower) === 0);
    const heal = cluster.partition([leader]);
    await cluster.until(() =>
      cluster.nodes.some((node) => node !== leader && node.status().role === 'leader'),
    );
    for (const value of numbers(11, 15)) await virtual.client.propose(value);
    await cluster.until(() => reader.values.length >= 15);
    expect(served(leader)).toBe(0);

    heal();
    await sleep(1000);
    await cluster.leader.close();
    for (const value of numbers(16, 20)) await virtual.client.propose(value);
    await cluster.until(() => reader.values.length >= 20);
    expect(reader).toMatchObject({ values: numbers(1, 20), error: null });
    await virtual.client.close();
  }));

it.each([{ historyEvents: 16 }, { historyBytes: 16 * 1024 }])(
  'a filtered subscription can move after a history of %j has turned over',
  (limit) =>
    withStreams(
      () => ({
        stateMachine: Object.assign(new Emitter(undefined, 1024), {
          [hooks]: { events: { numbers: limit } },
        }),
      }),
      async ({ cluster, leader, follower }) => {
        const virtual = new VirtualClient(cluster, ids);
        const subscription = virtual.client.subscribe<Numbered>('numbers', {
          keys: { from: 'k3', to: 'k4' },
        });
        await subscription.ready();
        for (let count = 0; count < 50; count += 1) await leader.propose(0);
        virtual.reachOnly([follower.id]);
        await leader.propose(3);
        expect((await subscription.next()).value.cursor.sequence).toBe(51);
        await virtual.client.close();
      },
    ),
);

it('a client checks its idle connections only while it has a subscription', () =>
  withStreams(defaults, async ({ cluster, sleep }) => {
    const platform = cluster.clientPlatform;
    let checks = 0;
    const dial: Dial = (...args) =>
      Object.assign(platform.dial(...args), { expectNews: () => (checks += 1) });
    const { client } = new VirtualClient(cluster, ids, { platform: { ...platform, dial } });
    const subscription = client.subscribe('numbers');
    await subscription.ready();
    checks = 0;
    await sleep(2000);
    subscription.close();
    await sleep(2000);
    expect(checks).toBe(2 * ids.length);
    await client.close();
  }));

const KiB = 1024;

it('the subscriptions of one client share a message and the bytes of an event, and end with its connection', () =>
  withChannel(new Emitter(10, 10 * KiB), async (node, channel, sleep) => {
    for (const id of numbers(1, 100)) channel.subscribe(id);
    await sleep(10);
    channel.take();
    await node.propose(1);
    await sleep(10);
    expect(channel.queuedBytes).toBeLessThan(11 * KiB);
    expect(channel.take()).toMatchObject([
      { shipments: numbers(1, 100).map((id) => ({ id, events: [{ sequence: 1 }] })) },
    ]);
    channel.close('gone');
    expect(served(node)).toBe(0);
  }));

it('events do not fill the channel of a client that does not read, and follow when it does', () =>
  withChannel(new Emitter(100, 100 * KiB), async (node, channel, sleep) => {
    await proposeAll(node, numbers(1, 3));
    for (const id of numbers(1, 3)) channel.subscribe(id);
    await sleep(10);
    channel.take();
    await proposeAll(node, numbers(4, 30));
    for (const id of numbers(4, 9)) channel.subscribe(id, `last/${id}`);
    channel.read(100);
    await sleep(1000);
    expect(channel.queuedBytes).toBeLessThanOrEqual(512 * KiB);
    const answers = channel.take();
    expect(answers).toContainEqual(expect.objectContaining({ kind: 'answered' }));
    for (await sleep(200); channel.queue.length > 0; await sleep(200)) answers.push(...channel.take());
    const shipments = answers.flatMap((answer) => (answer.kind === 'events' ? answer.shipments : []));
    const ofLast = shipments.filter(({ id }) => id === 9).flatMap(({ events }) => events);
    expect(ofLast.map(({ sequence }) => sequence)).toEqual([9, 19, 29]);
  }));

it('a subscription with a backlog does not starve the others of its client', () =>
  withChannel(new Emitter(100, 10 * KiB), async (node, channel, sleep) => {
    channel.messageBytesMax = 16 * KiB;
    channel.subscribe(1);
    channel.subscribe(2, 'last/9');
    await sleep(10);
    channel.take();
    await proposeAll(node, numbers(1, 9));
    const ids: number[] = [];
    for (await sleep(200); channel.queue.length > 0; await sleep(200))
      for (const answer of channel.take())
        if (answer.kind === 'events')
          ids.push(...answer.shipments.flatMap(({ id, events }) => events.map(() => id)));
    expect(ids).toHaveLength(10);
    expect(ids.slice(0, 5)).toContain(2);
  }));

it('a request whose client has disconnected is not answered', () =>
  withChannel(new Emitter(), async (_node, channel, sleep) => {
    channel.read(1);
    channel.close('gone');
    await sleep(10);
    expect(channel.take()).toEqual([]);
  }));

it('answers that keep the channel full do not starve events', () => {
  const stateMachine = Object.assign(new Emitter(), { query: () => Buffer.alloc(1024 * KiB) as never });
  return withChannel(stateMachine, async (node, channel, sleep) => {
    channel.subscribe(1);
    await sleep(10);
    for (const id of numbers(2, 11)) channel.read(id);
    await sleep(10);
    await node.propose(1);
    await sleep(10);
    expect(channel.take().at(-1)).toMatchObject({ shipments: [{ events: [{ sequence: 1 }] }] });
  });
});

it('an event of an entry that is still being applied carries the index of that entry', () => {
  let emittedAt = 0;
  const fire = ({ name }: { name: string }, meta: TimedMeta): Promise<void> | undefined => {
    if (name === 'hangs') return new Promise(() => {});
    emittedAt = meta.index;
    meta.emit('numbers', 0, { keys: ['k'] });
  };
  const apply = (_command: number, meta: TimedMeta): number => {
    for (const name of ['emits', 'hangs']) meta.timers.set(name, 0);
    return 0;
  };
  const stateMachine = { apply, query: () => 0, [hooks]: { events: { numbers: {} }, timers: { fire } } };
  return withChannel(stateMachine as Options['stateMachine'], async (node, channel, sleep) => {
    channel.subscribe(1);
    await node.propose(1);
    await sleep(100);
    expect(node.status().appliedIndex).toBe(emittedAt - 1);
    expect(channel.take().at(-1)).toMatchObject({ appliedIndex: emittedAt, shipments: [{ sequence: 1 }] });
  });
});

it('an event that exceeds the frame size fails the subscription', () =>
  withChannel(new Emitter(10, 2 * KiB), async (node, channel, sleep) => {
    channel.messageBytesMax = KiB;
    channel.subscribe(1);
    await node.propose(1);
    await sleep(10);
    expect(channel.take().at(-1)).toMatchObject({ id: 1, failure: { reason: 'too-large' } });
    expect(served(node)).toBe(0);
  }));

it('a replica that is cut off from its leader ends its streams, and refuses new ones', () =>
  withStreams(defaults, async ({ cluster, follower, sleep }) => {
    const outcomes: ClientAnswer[] = [];
    const receive = (message: Uint8Array): void => {
      const answer = decodeClientAnswer(message);
      if ('id' in answer) outcomes.push(answer);
    };
    const to = { id: follower.id, address: follower.id };
    const channel = cluster.clientPlatform.dial(
      to,
      { group: 'default' },
      { opened() {}, closed() {}, receive },
    );
    const request = { kind: 'subscribe', stream: 'numbers', after: 0, keys: null, credit: 1 } as const;
    await sleep(10);
    channel.send(encodeClientRequest({ id: 1, timeoutMs: 1 }, request));
    await cluster.until(() => served(follower) === 1);
    cluster.partition([follower]);
    await cluster.until(() => outcomes.length === 1);
    channel.send(encodeClientRequest({ id: 2, timeoutMs: 1 }, request));
    await cluster.until(() => outcomes.length === 2);
    expect(outcomes).toMatchObject([1, 2].map((id) => ({ id, failure: { code: 'KONTIKI_NOT_LEADER' } })));
    expect(served(follower)).toBe(0);
  }));

it.each([
  ['follow', { code: 'KONTIKI_FOREIGN_CURSOR' }],
  ['fail', { reason: 'cluster-changed' }],
] as const)(
  'a subscription does not continue in a cluster that has replaced its own (%s)',
  (whenClusterChanges, error) =>
    withStreams(defaults, async ({ cluster, leader }) => {
      const { client } = new VirtualClient(cluster, ids, { whenClusterChanges });
      const reader = new Reader(client.subscribe('numbers', { after: 0 }));
      await leader.propose(1);
      await cluster.until(() => reader.values.length === 1);
      await cluster.close();
      const successor = await cluster.bootstrap(ids, () => ({
        serveClients: true,
        stateMachine: new Emitter(),
      }));
      await proposeAll(successor.leader, [7, 8]);
      await cluster.until(() => reader.isDone || reader.values.length > 1);
      expect(reader).toMatchObject({ values: [1], error });
      await client.close();
    }),
);
