import { describe, expect, it, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { Coordinator, coordination } from '../../src/coordination/index.ts';
import { KEY_STREAM } from '../../src/coordination/protocol.ts';
import { Compacted, hooks } from '../../src/index.ts';
import { rejectionOf } from '../support/failures.ts';
import { Cluster, collect } from './cluster.ts';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

describe('watches', () => {
  it('of idle keys survive leader changes while the history turns over', async () => {
    const cluster = await Cluster.ready(undefined, { historyRevisions: 400 });
    const [reader, writer] = [cluster.user('reader'), cluster.user('writer')];
    const watches = numbers(300).map((at) => reader.coordinator.kv.watch({ key: `idle/${at}` }));
    await cluster.settle(Promise.all(watches.map((watch) => watch.ready())));
    const seen = watches.map(collect);
    let writes = 0;
    let isWriting = true;
    const writing = numbers(8).map(async (at) => {
      for (; isWriting; writes += 1) await writer.coordinator.kv.put(`busy/${at}`, writes);
    });
    for (const round of [1, 2]) {
      await cluster.until(() => writes > 450 * round);
      await cluster.settle(cluster.leader.transferLeadership());
    }
    await cluster.until(() => writes > 1400);
    isWriting = false;
    await cluster.settle(
      Promise.all([...writing, ...numbers(300).map((at) => writer.coordinator.kv.put(`idle/${at}`, at))]),
    );
    await cluster.sleep(100);
    expect(seen.map(({ items }) => items.map(({ key }) => key))).toEqual(
      numbers(300).map((at) => [`idle/${at}`]),
    );
  });

  it.each(['client', 'n1'])(
    'from %s each get their own part of a large revision, in its order',
    async (name) => {
      const cluster = await Cluster.ready(['n1']);
      const { kv } = cluster.user(name).coordinator;
      const watches = [{ key: 'k7' }, { prefix: 'k1' }, { key: 'k7' }, { from: 'k98' }].map((keys) =>
        kv.watch(keys),
      );
      await cluster.settle(Promise.all(watches.map((watch) => watch.ready())));
      const seen = watches.map(collect);
      const keys = numbers(100).map((at) => `k${99 - at}`);
      await cluster.settle(kv.transaction({ success: keys.map((key) => ({ put: key, value: { key } })) }));
      await cluster.sleep(100);
      const expected = [['k7'], keys.filter((key) => key.startsWith('k1')), ['k7'], ['k99', 'k98']];
      expect(seen.map(({ items }) => items)).toMatchObject(
        expected.map((some) => some.map((key) => ({ key, value: { key } }))),
      );
      const [first, second] = [0, 2].map(
        (at) => (seen[at]?.items[0] as { value: object } | undefined)?.value,
      );
      expect(first).not.toBe(second);
    },
  );

  it('add the changes that happen during their listing, even beyond the history', async () => {
    const cluster = await Cluster.ready(['n1'], { historyRevisions: 2 });
    const [reader, { kv }] = [cluster.user('reader'), cluster.user('writer').coordinator];
    for (const key of ['a', 'c', 'e', 'g']) await cluster.settle(kv.put(key, 'old'));
    let answer = (): void => {};
    reader.afterRead = new Promise((resolve) => {
      answer = resolve;
    });
    const { items } = collect(reader.coordinator.kv.watch({ initial: true }).revisions());
    await cluster.sleep(500);
    for (const key of ['b', 'c', 'h', 'x', 'h']) await cluster.settle(kv.put(key, 'new'));
    for (const key of ['e', 'x']) await cluster.settle(kv.delete(key));
    await cluster.sleep(100);
    answer();
    await cluster.sleep(100);
    await cluster.settle(kv.put('a', 'later'));
    await cluster.sleep(100);
    const listing = Object.entries({ a: 'old', b: 'new', c: 'new', g: 'old', h: 'new' });
    expect(items).toMatchObject([
      { revision: 12, changes: listing.map(([key, value]) => ({ type: 'put', key, value, revision: 12 })) },
      { revision: 13, changes: [{ key: 'a', value: 'later' }] },
    ]);
  });

  it.each([
    ['continue after their listing if the history has lost only what it reflects', 2, [2, 3], 'running'],
    ['fail after their listing if the history has lost a later change', 3, [2], expect.any(Compacted)],
  ])('%s', async (_, compacted, revisions, end) => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('n1').coordinator;
    await cluster.settle(kv.put('a', 'listed'));
    const lost = cluster.world.simulation.sleep(500).then(() => Promise.reject(new Compacted(1, compacted)));
    const subscribe = cluster.leader.subscribe.bind(cluster.leader);
    vi.spyOn(cluster.leader, 'subscribe').mockImplementationOnce((...args) =>
      Object.assign(subscribe(...args), { next: () => lost }),
    );
    const { items, ended } = collect(kv.watch({ initial: true }).revisions());
    await cluster.sleep(100);
    await cluster.settle(kv.put('a', 'later'));
    await cluster.sleep(1000);
    expect(items.map(({ revision }) => revision)).toEqual(revisions);
    expect(await Promise.race([ended, 'running'])).toEqual(end);
  });

  it.each(['client', 'n1'])(
    'from %s fail after timeoutMs without a leader, whether they have started or not',
    async (name) => {
      const cluster = await Cluster.ready();
      const { kv } = cluster.user(name).coordinator;
      await cluster.settle(kv.put('a', 1));
      const starts = [{}, { initial: true }, { fromRevision: 2 }];
      const watchAll = () => starts.map((start) => collect(kv.watch({ ...start, timeoutMs: 3000 })).ended);
      const established = watchAll();
      const patient = collect(kv.watch());
      await cluster.sleep(5000);
      const heal = cluster.isolate(name);
      await cluster.sleep(2000);
      const errors = await cluster.settle(Promise.all([...established, ...watchAll()]));
      expect(errors).toMatchObject(Array(6).fill({ name: 'ReadFailed', reason: 'timed-out' }));
      heal();
      await cluster.sleep(5000);
      await cluster.settle(kv.put('a', 2));
      await cluster.until(() => patient.items.length === 1);
    },
  );
});

it('a client moves its subscriptions to a new leader in slices', async () => {
  const cluster = await Cluster.ready();
  const platform = cluster.clientPlatform('client');
  const held: (() => void)[] = [];
  const clock = {
    ...platform.clock,
    slices: { stepsMax: 10, schedule: (resume: (sliceMs: number) => void) => held.push(() => resume(10)) },
  };
  const client = connect({
    members: cluster.members,
    group: 'coordination',
    platform: { ...platform, clock },
  });
  const release = async () => {
    for (await cluster.sleep(100); held.length > 0; await cluster.sleep(20)) held.shift()?.();
  };
  await cluster.settle(client.waitForLeader());
  for (const _ of numbers(100)) client.subscribe(KEY_STREAM);
  await release();
  const served = () => cluster.leader.metrics().raft_subscriptions;
  expect(served()).toBe(100);
  await cluster.settle(cluster.leader.transferLeadership());
  await cluster.sleep(1000);
  expect(served()).toBeLessThan(50);
  await release();
  expect(served()).toBe(100);
});

it('a coordinator ends hundreds of watches and leases in slices', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { clock } = cluster.clientPlatform('n1');
  const slices = {
    stepsMax: 1,
    schedule: (resume: (sliceMs: number) => void) => clock.endOfTurn(() => resume(10)),
  };
  const coordinator = new Coordinator(cluster.leader, { platform: { clock: { ...clock, slices } } });
  const { kv, leases } = coordinator;
  const watches = numbers(300).map(() => kv.watch());
  await cluster.settle(Promise.all(watches.map((watch) => watch.ready())));
  const ends = watches.map((watch) => collect(watch).ended);
  const held = await cluster.settle(Promise.all(numbers(250).map(() => leases.grant())));
  // Asking a lease's signal after `close` would end that lease at once.
  let living = held.length;
  for (const { signal } of held) signal.addEventListener('abort', () => (living -= 1));
  const open = () => [cluster.leader.metrics().raft_subscriptions, living];
  const closing = coordinator.close();
  expect(open()).toEqual([300 - 256, 250]);
  await cluster.settle(closing);
  expect(open()).toEqual([0, 0]);
  expect(await Promise.all(ends)).toEqual(Array(300).fill(null));
});

describe('puts that are made in one go', () => {
  it.each(['client', 'n1'])(
    'from %s share commands, but keep their order, revisions and refusals',
    async (name) => {
      const cluster = await Cluster.ready(['n1']);
      const user = cluster.user(name);
      const { kv } = user.coordinator;
      await cluster.settle(kv.put('warm', 0));
      await cluster.settle(Promise.all([kv.put('warm', 1), kv.put('warm', 2)]));
      await cluster.sleep(100);
      user.proposed.length = 0;
      const calls = [
        kv.put('a', 1),
        kv.put('b', 2),
        rejectionOf(kv.put('', 3)),
        kv.put('a', 4),
        kv.delete('b'),
        kv.put('b', 5),
      ];
      expect(await cluster.settle(Promise.all(calls))).toMatchObject([
        { revision: 5 },
        { revision: 6 },
        { name: 'CoordinationRefused', reason: 'invalid' },
        { revision: 7 },
        { revision: 8, deleted: 1 },
        { revision: 9 },
      ]);
      expect(user.proposed.map(([kind]) => kind)).toEqual(['put', 'puts', 'transaction', 'put']);
    },
  );

  it('stay in one batch while their callers keep writing', async () => {
    const cluster = await Cluster.ready(['n1']);
    const user = cluster.user('client');
    const writeRounds = () =>
      Promise.all(
        numbers(64).map(async (caller) => {
          for (const round of numbers(5)) await user.coordinator.kv.put(`k${caller}`, round);
        }),
      );
    await cluster.settle(writeRounds());
    await cluster.settle(Promise.all(numbers(3).map((at) => user.coordinator.kv.put('warm', at))));
    user.proposed.length = 0;
    await cluster.settle(writeRounds());
    expect(user.proposed.map(([kind]) => kind)).toEqual(Array(5).fill('puts'));
  });

  it('are sent before their client closes', async () => {
    const cluster = await Cluster.ready(['n1']);
    const platform = cluster.clientPlatform('client');
    const client = connect({ members: cluster.members, group: 'coordination', platform });
    const { kv } = new Coordinator(client as never, { platform });
    for (const _ of numbers(2)) await cluster.settle(Promise.all([kv.put('warm', 1), kv.put('warm', 2)]));
    await cluster.sleep(100);
    const calls = [kv.put('a', 1), kv.put('b', 1), kv.put('c', 1), client.close()];
    expect(await cluster.settle(Promise.allSettled(calls))).toMatchObject(
      Array(4).fill({ status: 'fulfilled' }),
    );
    expect(cluster.applied.at(-1)?.[0]).toBe('puts');
  });

  it('keep their order on a node whose commandBytesMax admits no batch', async () => {
    const cluster = new Cluster(['n1']);
    cluster.options = { ...cluster.options, commandBytesMax: 4096 };
    await cluster.startAll();
    const { clock } = cluster.clientPlatform('n1');
    const { kv } = new Coordinator(cluster.leader, { platform: { clock } });
    await cluster.settle(Promise.all([kv.put('warm', 1), kv.put('warm', 2)]));
    await cluster.sleep(100);
    const puts = await cluster.settle(Promise.all(numbers(36).map(() => kv.put('a', 'x'.repeat(200)))));
    expect(puts.map(({ revision }) => revision)).toEqual(numbers(36).map((at) => 4 + at));
  });
});

it('a coordinator sends the commands of version 1 until version 2 is activated, and then names the owners of locks', async () => {
  const cluster = new Cluster(['n1']);
  cluster.stateMachineHooks = { startsAtHighestVersion: false };
  await cluster.startAll();
  const user = cluster.user('client', { owner: 'web-1' });
  const { kv, locks } = user.coordinator;
  const putSome = () => cluster.settle(Promise.all(numbers(4).map((at) => kv.put('a', at))));
  const kinds = () => new Set(user.proposed.splice(0).map(([kind]) => kind));
  const { wall } = user.clock.forProcess(user.process);
  const first = await cluster.hold(user);
  await putSome();
  await putSome();
  expect(kinds()).toEqual(new Set(['grant', 'acquire', 'put']));

  await cluster.settle(cluster.leader.activateVersion(2));
  await cluster.sleep(10_000);
  const askedAt = wall();
  await cluster.hold(user);
  await putSome();
  expect(kinds()).toEqual(new Set(['renew', 'request', 'put', 'puts']));
  const before = await cluster.settle(locks.query('job'));
  expect(before.held).toEqual([{ mode: 'exclusive', token: 1, lease: 1 }]);
  expect(before.pending).toEqual([
    { mode: 'exclusive', lease: 1, owner: 'web-1', since: expect.closeTo(askedAt, -2) },
  ]);
  await cluster.sleep(2000);
  const releasedAt = wall();
  first.release();
  await cluster.sleep(100);
  expect((await cluster.settle(locks.query('job'))).held).toMatchObject([
    { owner: 'web-1', since: expect.closeTo(releasedAt, -2) },
  ]);
});

it('a new cluster starts at the highest version', async () => {
  const cluster = await Cluster.ready();
  await cluster.settle(cluster.user('client').coordinator.kv.put('a', 1));
  expect(cluster.leader.status().versions.active.stateMachine).toBe(
    coordination().stateMachine[hooks].versions?.max,
  );
});
