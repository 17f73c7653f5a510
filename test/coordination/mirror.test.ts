import { describe, expect, it } from 'vitest';
import { rejectionOf } from '../support/failures.ts';
import { Cluster } from './cluster.ts';

describe.each([
  // A member catches up from the log, so its subscription never falls behind the history.
  ['a member', 'n3', 0],
  ['a client', 'reader', 1],
])('a mirror in %s', (_, name, reloads) => {
  it('bounds its staleness through an outage, and recovers from it and from compaction', async () => {
    const cluster = await Cluster.ready(undefined, { historyRevisions: 4 });
    const { kv } = cluster.user('writer').coordinator;
    const { coordinator } = cluster.user(name);
    for (const key of ['flags/b', 'flags/a', 'other']) await cluster.settle(kv.put(key, { key }));
    const flags = await cluster.settle(coordinator.kv.mirror('flags/'));
    expect([...flags]).toEqual([
      ['flags/a', { key: 'flags/a' }],
      ['flags/b', { key: 'flags/b' }],
    ]);
    await cluster.settle(kv.put('other', 1));
    await cluster.sleep(10_000);
    expect(flags.staleMs).toBeLessThan(1200);

    const heal = cluster.isolate(name);
    await cluster.sleep(30_000);
    await cluster.settle(kv.delete('flags/a'));
    for (let count = 1; count <= 10; count += 1) await cluster.settle(kv.put('flags/c', count));
    expect([...flags.keys()]).toEqual(['flags/a', 'flags/b']);
    expect(flags.staleMs).toBeGreaterThan(30_000);
    expect(coordinator.metrics().coordination_mirror_stale_seconds).toBe(flags.staleMs / 1000);

    heal();
    await cluster.sleep(10_000);
    expect(Object.fromEntries(flags)).toEqual({ 'flags/b': { key: 'flags/b' }, 'flags/c': 10 });
    expect([flags.size, flags.has('flags/a'), flags.get('flags/c'), flags.error]).toEqual([
      2,
      false,
      10,
      null,
    ]);
    expect(flags.staleMs).toBeLessThan(1200);
    expect(coordinator.metrics().coordination_mirror_reloads_total).toBe(reloads);
  });
});

describe('a mirror', () => {
  it('shows a transaction whole, and an iteration stays at its revision', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('n1').coordinator;
    const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);
    const write = (value: number) => kv.transaction({ success: keys.map((put) => ({ put, value })) });
    await cluster.settle(write(1));
    const mirror = await cluster.settle(kv.mirror('k'));
    const before = mirror.values();
    const { revision } = await cluster.settle(write(2));
    await cluster.sleep(10);
    expect([new Set(before), new Set(mirror.values()), mirror.revision]).toEqual([
      new Set([1]),
      new Set([2]),
      revision,
    ]);
  });

  it('follows a restored cluster, and stays fresh after a jump', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { coordinator } = cluster.user('reader');
    await cluster.settle(coordinator.kv.put('a', 'in the backup'));
    const backup = await cluster.backup();
    await cluster.settle(coordinator.kv.put('b', 'lost'));
    const mirror = await cluster.settle(coordinator.kv.mirror(''));
    await cluster.restore(backup);
    await cluster.sleep(10_000);
    expect([...mirror.keys()]).toEqual(['a']);
    await cluster.settle(coordinator.jump(1000));
    await cluster.sleep(5000);
    expect(mirror.staleMs).toBeLessThan(1200);
    await cluster.settle(coordinator.kv.put('c', 'new'));
    await cluster.sleep(100);
    expect([...mirror.keys()]).toEqual(['a', 'c']);
  });

  it('reloads as promptly after many interruptions as after the first', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('reader').coordinator;
    const mirror = await cluster.settle(kv.mirror(''));
    for (let round = 1; round <= 7; round += 1) {
      await cluster.recreate();
      await cluster.settle(kv.put('round', round));
      await cluster.sleep(300);
      expect(mirror.get('round')).toBe(round);
    }
  });

  it('keeps its contents and reports the error while its client refuses a new cluster', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('reader', {}, 'fail').coordinator;
    await cluster.settle(kv.put('a', 1));
    const mirror = await cluster.settle(kv.mirror(''));
    await cluster.recreate();
    await cluster.sleep(20_000);
    expect([mirror.get('a'), mirror.error]).toMatchObject([1, { reason: 'cluster-changed' }]);
    expect(mirror.staleMs).toBeGreaterThan(20_000);
  });

  it('is refused by a replica that has no subscription left', async () => {
    const cluster = new Cluster(['n1']);
    Object.assign(cluster.options, { subscriptionsMax: 1 });
    await cluster.startAll();
    const { kv } = cluster.user('n1').coordinator;
    await cluster.settle(kv.mirror('a'));
    await expect(cluster.settle(kv.mirror('b'))).rejects.toMatchObject({ name: 'Overloaded' });
  });

  it('is bounded by its options only until it is loaded, and closes with its coordinator', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { coordinator } = cluster.user('reader', { watchersMax: 2 });
    const { kv } = coordinator;
    const controller = new AbortController();
    const mirror = await cluster.settle(kv.mirror('', { timeoutMs: 1000, signal: controller.signal }));
    controller.abort();
    await cluster.sleep(2000);
    await cluster.settle(kv.put('a', 1));
    await cluster.sleep(100);
    expect(mirror.get('a')).toBe(1);

    cluster.isolate('reader');
    const timedOut = await cluster.settle(rejectionOf(kv.mirror('', { timeoutMs: 500 })));
    expect(timedOut).toMatchObject({ name: 'ReadFailed', reason: 'timed-out' });
    const loading = rejectionOf(kv.mirror(''));
    expect(await cluster.settle(rejectionOf(kv.mirror('')))).toMatchObject({ reason: 'too-many-watchers' });
    await expect(kv.mirror(undefined as never)).rejects.toThrow('prefix: expected a string');
    await cluster.settle(coordinator.close());
    expect(await cluster.settle(loading)).toMatchObject({ name: 'Closed' });
    expect(coordinator.metrics()).toMatchObject({
      coordination_watchers: 0,
      coordination_mirror_stale_seconds: null,
    });
    expect(mirror.get('a')).toBe(1);
  });
});
