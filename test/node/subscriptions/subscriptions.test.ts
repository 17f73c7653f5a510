import { describe, expect, it, vi } from 'vitest';
import { CREDIT_MAX } from '../../../src/common/subscriptions/credit.ts';
import {
  Closed,
  Compacted,
  ForeignCursor,
  InvalidOptions,
  type SubscribeOptions,
  type Subscription,
  snapshotPolicy,
} from '../../../src/index.ts';
import { Subscriber } from '../../../src/node/events/subscriber.ts';
import { VirtualClient } from '../../client/virtual-client.ts';
import type { Options } from '../nodes.ts';
import { Emitter, type Numbered, numbers, proposeAll, Reader, type Streams, withStreams } from './streams.ts';

interface Subscribed extends Streams {
  subscribe(options?: SubscribeOptions, stream?: string): Subscription<Numbered>;
  /** Closes the node or client that has subscribed. */
  close(): Promise<void>;
  served(): number;
}

describe.each(['node', 'client'] as const)('a subscription on a %s', (where) => {
  const play = (script: (streams: Subscribed) => Promise<void>, options = (): Partial<Options> => ({})) =>
    withStreams(options, async (streams) => {
      const { cluster, follower } = streams;
      const client = where === 'client' ? new VirtualClient(cluster, ['a', 'b', 'c']).client : null;
      const source = client ?? follower;
      await script({
        ...streams,
        subscribe: (given, stream = 'numbers') => source.subscribe<Numbered>(stream, given),
        close: () => source.close(),
        served: () => cluster.nodes.reduce((sum, node) => sum + node.metrics().raft_subscriptions, 0),
      });
      await client?.close();
    });

  it('starts after every acknowledged command, and delivers later events with their cursors', () =>
    play(async ({ leader, subscribe }) => {
      await proposeAll(leader, [1, 2]);
      const subscription = subscribe();
      const cluster = leader.status().clusterId;
      expect(subscription.cursor).toBe(null);
      expect(await subscription.ready()).toEqual({ cluster, sequence: 2 });
      await proposeAll(leader, [7, 8]);
      expect((await subscription.next()).value).toMatchObject({
        event: { value: 7 },
        cursor: { cluster, sequence: 3 },
      });
      expect(subscription.cursor).toEqual({ cluster, sequence: 3 });
    }));

  it('continues after a cursor, after 0, and after a sequence in the future', () =>
    play(async ({ cluster, leader, subscribe }) => {
      await proposeAll(leader, numbers(1, 3));
      const { value } = await subscribe({ after: 0 }).next();
      const readers = [value.cursor, 0, 5].map((after) => new Reader(subscribe({ after })));
      await proposeAll(leader, numbers(4, 6));
      await cluster.until(() => readers.every(({ values }) => values.includes(6)));
      expect(readers.map(({ values }) => values)).toEqual([numbers(2, 6), numbers(1, 6), [6]]);
    }));

  it('filters old and new events by key, and delivers an event with two matching keys once', () =>
    play(async ({ cluster, leader, subscribe }) => {
      await proposeAll(leader, numbers(1, 10));
      const subscriptions = [{ from: 'k2', to: 'k4' }, { from: 'k' }].map((keys) =>
        subscribe({ after: 0, keys }),
      );
      const [some, all] = subscriptions.map((subscription) => new Reader(subscription));
      await cluster.until(() => all?.values.length === 10);
      await proposeAll(leader, numbers(11, 20));
      await cluster.until(() => all?.values.includes(20) === true);
      expect([some?.values, all?.values]).toEqual([[2, 3, 12, 13], numbers(1, 20)]);
    }));

  it('accepts the lowest cursor of the history, and fails below it', () =>
    play(
      async ({ leader, subscribe, sleep, served }) => {
        await proposeAll(leader, numbers(1, 10));
        await sleep(500);
        const tooOld = await subscribe({ after: 5 })
          .ready()
          .catch((error: unknown) => error);
        expect(tooOld).toBeInstanceOf(Compacted);
        expect([(tooOld as Compacted).compactedSequence, served()]).toEqual([6, 0]);
        expect((await subscribe({ after: 6 }).next()).value.event.value).toBe(7);
      },
      () => ({ stateMachine: new Emitter(4) }),
    ));

  it('loses nothing to a burst that is larger than the history', () =>
    play(
      async ({ cluster, leader, subscribe }) => {
        const subscription = subscribe();
        await subscription.ready();
        const reader = new Reader(subscription);
        await proposeAll(leader, numbers(1, 50));
        await cluster.until(() => reader.isDone || reader.values.length === 50);
        expect(reader.values).toEqual(numbers(1, 50));
      },
      () => ({ stateMachine: new Emitter(4) }),
    ));

  it('moves the cursor of a filtered reader, but not past an event that it has not read', () =>
    play(async ({ leader, subscribe, sleep }) => {
      const subscription = subscribe({ keys: { from: 'k3', to: 'k4' } });
      await subscription.ready();
      await proposeAll(leader, numbers(1, 2));
      await sleep(6000);
      expect(subscription.cursor?.sequence).toBe(2);
      await proposeAll(leader, numbers(3, 6));
      await sleep(6000);
      expect(subscription.cursor?.sequence).toBe(2);
      await subscription.next();
      expect(subscription.cursor?.sequence).toBe(6);
    }));

  it('sends a reader that does not read only its credit, and the rest when it reads', () =>
    play(
      async ({ cluster, leader, subscribe, sleep }) => {
        const total = (name: 'raft_subscription_events_total' | 'raft_subscriptions_behind'): number =>
          cluster.nodes.reduce((sum, node) => sum + node.metrics()[name], 0);
        const subscription = subscribe();
        await subscription.ready();
        await proposeAll(leader, numbers(1, 40));
        await sleep(500);
        expect([total('raft_subscription_events_total'), total('raft_subscriptions_behind')]).toEqual([8, 1]);
        const reader = new Reader(subscription);
        await cluster.until(() => reader.values.length >= 40);
        expect([reader.values, total('raft_subscriptions_behind')]).toEqual([numbers(1, 40), 0]);
      },
      () => ({ stateMachine: new Emitter(100, CREDIT_MAX / 8) }),
    ));

  it('gives a reader that falls behind the history its buffered events, and then Compacted', () =>
    play(
      async ({ cluster, leader, subscribe, sleep, served }) => {
        const subscription = subscribe();
        await subscription.ready();
        for (const value of numbers(1, 12)) await leader.propose(value);
        await sleep(500);
        expect(served()).toBe(0);
        const reader = new Reader(subscription);
        await cluster.until(() => reader.isDone);
        expect(reader.values).toEqual([1, 2]);
        expect(reader.error).toBeInstanceOf(Compacted);
      },
      () => ({ stateMachine: new Emitter(4, CREDIT_MAX / 2) }),
    ));

  it('refuses a foreign cursor, an undeclared stream and invalid options', () =>
    play(async ({ subscribe, served }) => {
      await expect(subscribe({ after: { cluster: '0123456789abcdef', sequence: 0 } }).next()).rejects.toThrow(
        ForeignCursor,
      );
      await expect(subscribe({}, 'other').next()).rejects.toThrow('declares no stream "other"');
      const invalid = [
        { after: -1 },
        { after: null },
        { keys: { from: '\ud800' } },
        { keys: 'k' },
        { from: 1 },
        null,
      ];
      for (const options of invalid)
        await expect(subscribe(options as never).ready()).rejects.toThrow(InvalidOptions);
      await expect(subscribe({ timeoutMs: 0 }).next()).rejects.toThrow(RangeError);
      await expect(subscribe({ signal: AbortSignal.abort() }).next()).rejects.toMatchObject({
        reason: 'aborted',
      });
      expect(served()).toBe(0);
    }));

  it('is refused at subscriptionsMax, until another one ends', () =>
    play(
      async ({ subscribe }) => {
        const [first, second] = [subscribe(), subscribe()];
        await Promise.all([first.ready(), second.ready()]);
        await expect(subscribe().next()).rejects.toMatchObject({
          code: 'KONTIKI_OVERLOADED',
          reason: 'subscriptions',
        });
        first.close();
        await subscribe().ready();
      },
      () => ({ subscriptionsMax: 2 }),
    ));

  it('is released by leaving the loop, by close, by an abort and by closing its owner', () =>
    play(async ({ leader, subscribe, sleep, served, close }) => {
      const controller = new AbortController();
      const [left, closed, last] = [subscribe(), subscribe(), subscribe()];
      const readers = [closed, subscribe({ signal: controller.signal }), last].map((one) => new Reader(one));
      subscribe().close();
      await last.ready();
      expect(served()).toBe(4);
      await leader.propose(1);
      for await (const _delivery of left) break;
      closed.close();
      controller.abort('enough');
      await sleep(50);
      expect(served()).toBe(1);
      await close();
      await sleep(50);
      expect(served()).toBe(0);
      expect(readers).toMatchObject([
        { isDone: true, error: null },
        { error: { reason: 'aborted', cause: 'enough' } },
        { error: expect.any(Closed) },
      ]);
      await expect(subscribe().next()).rejects.toThrow(Closed);
    }));

  it('waits through an outage, unless it has a timeout', () =>
    play(async ({ cluster, subscribe, sleep }) => {
      const [patient, impatient] = [subscribe(), subscribe({ timeoutMs: 2000 })];
      const readers = [new Reader(patient), new Reader(impatient)];
      await sleep(3000);
      expect(readers).toMatchObject([{ isDone: false }, { isDone: false }]);
      cluster.fate = () => 0;
      await sleep(5000);
      const late = subscribe();
      await sleep(11_000);
      expect(readers).toMatchObject([{ isDone: false }, { error: { reason: 'timed-out' } }]);
      cluster.fate = () => undefined;
      await late.ready();
      await cluster.leader.propose(1);
      await cluster.until(() => readers[0]?.values.length === 1);
    }));
});

describe('a node that catches up from a snapshot', () => {
  it.each([
    [100, { values: numbers(1, 30), error: null }],
    [4, { values: [1], error: expect.any(Compacted) }],
  ])('continues from the history in it, if %d events are enough', (historyEvents, expected) =>
    withStreams(
      () => ({ stateMachine: new Emitter(historyEvents), snapshots: snapshotPolicy({ keepEntries: 0 }) }),
      async ({ cluster, leader, follower, sleep }) => {
        const reader = new Reader(follower.subscribe('numbers', { after: 0 }));
        await leader.propose(1);
        await cluster.until(() => reader.values.length === 1);
        const installed = vi.fn();
        follower.on('snapshot-installed', installed);
        const heal = cluster.partition([follower]);
        await proposeAll(leader, numbers(2, 30));
        await sleep(5000);
        await leader.snapshot();
        await sleep(500);
        heal();
        await cluster.until(() => reader.isDone || reader.values.length >= 30);
        expect(installed).toHaveBeenCalled();
        expect(reader).toMatchObject(expected);
      },
    ),
  );
});

it('a follower delivers an event without waiting for the next heartbeat', () =>
  withStreams(
    () => ({}),
    async ({ leader, follower, sleep }) => {
      const subscription = follower.subscribe<Numbered>('numbers');
      await subscription.ready();
      const reader = new Reader(subscription);
      for (const value of numbers(1, 10)) {
        await leader.propose(value);
        await sleep(7);
        expect(reader.values.at(-1)).toBe(value);
      }
    },
  ));

it('an event is offered only to the subscriptions whose keys match', () =>
  withStreams(
    () => ({}),
    async ({ leader }) => {
      const all = numbers(0, 299).map((n) =>
        leader.subscribe('numbers', { keys: { from: `k${n}`, to: `k${n}\0` } }),
      );
      await Promise.all(all.map((subscription) => subscription.ready()));
      const spies = [vi.spyOn(Subscriber.prototype, 'offer'), vi.spyOn(Subscriber.prototype, 'take')];
      await leader.propose(7);
      await all[7]?.next();
      expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
      vi.restoreAllMocks();
    },
  ));
