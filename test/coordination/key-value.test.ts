import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { type CoordinationQuery, Coordinator, coordination } from '../../src/coordination/index.ts';
import { LIMITS } from '../../src/coordination/protocol.ts';
import { WatchIterator } from '../../src/coordination/watches/watch-iterator.ts';
import { Compacted, ForeignCursor, InvalidOptions, ReadFailed } from '../../src/index.ts';
import { Cluster, collect } from './cluster.ts';
import { Machine } from './machine.ts';

it.each(['client', 'n1'])('the store works from %s', async (name) => {
  const cluster = await Cluster.ready(['n1']);
  const { kv } = cluster.user(name).coordinator;
  const play = async (): Promise<void> => {
    const value = { at: new Date(5), list: [1, null] };
    expect(await kv.put('a', value, { ifRevision: 0 })).toEqual({ revision: 2, previous: null });
    const entry = { key: 'a', value, createRevision: 2, modRevision: 2, version: 1, lease: null };
    expect(await kv.get('a')).toEqual(entry);
    await expect(kv.put('a', 1, { ifRevision: 0 })).rejects.toMatchObject({ reason: 'condition-failed' });
    await expect(kv.put('a', 1, { lease: 9 })).rejects.toMatchObject({ reason: 'lease-not-found' });
    const result = await kv.transaction({
      compare: [
        { key: 'a', value },
        { key: 'a', lease: null },
        { key: 'b/1', version: 1, operator: '<' },
      ],
      success: [
        { put: 'b/1', value: 1 },
        { put: 'b/2', value: 2 },
        { put: 'b0', value: 3 },
        { get: {}, limit: 1 },
      ],
    });
    expect([result.revision, result.succeeded, result.results[3]]).toEqual([
      3,
      true,
      { count: 4, entries: [entry] },
    ]);
    const first = await kv.range({ prefix: 'b/', limit: 1 });
    expect(await kv.delete({ prefix: 'b/' })).toEqual({ revision: 4, deleted: 2, previous: [] });
    const second = await kv.range(first.next ?? {});
    expect([first.count, second.entries.map(({ key }) => key), second.next]).toEqual([2, ['b/2'], null]);
    expect((await kv.get('b/1', { revision: 3 }))?.value).toBe(1);
    await expect(kv.get('a', { revision: 5 })).rejects.toMatchObject({ reason: 'future-revision' });
    expect(await kv.put('a', 0, { previous: true })).toEqual({ revision: 5, previous: entry });
  };
  await cluster.settle(play());
});

it('mistakes that would widen or weaken a write are refused before anything is proposed', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { coordinator, proposed } = cluster.user('n1');
  const { kv } = coordinator;
  const foreign = await cluster.settle(cluster.user('n1').coordinator.leases.grant());
  const calls = [
    kv.put('a', 1, { ifRevison: 1 } as never),
    kv.put('\ud800', 1),
    kv.delete({ prefix: undefined }),
    kv.delete({ prefx: 'a' } as never),
    ...[[], new Set(['a']), Promise.resolve('a')].map((keys) => kv.delete(keys as never)),
    kv.transaction({ success: ['a' as never] }),
    coordinator.status({ consistncy: 'local' } as never),
    coordinator.leases.revoke(undefined as never),
    kv.delete({ key: 'a', prefix: 'a' }),
    kv.delete({ prefix: 'a' }, { ifRevision: 1 }),
    kv.transaction({ if: [] } as never),
    kv.transaction({ compare: [{ key: 'a' } as never] }),
    // Two coordinators number their requests alike, so the second would be given the first one's lock.
    coordinator.locks.request('a', { lease: foreign }, () => {}),
    coordinator.locks.request('a', { mode: 'read' } as never, () => {}),
  ];
  await cluster.settle(Promise.all(calls.map((call) => expect(call).rejects.toThrow(InvalidOptions))));
  expect(proposed).toEqual([]);
  expect(() => coordination({ historyRevisions: 0 })).toThrow(InvalidOptions);
});

it('a coordinator accepts its options up to their limits, and names one that is beyond them', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { ttlMinMs, ttlMaxMs, ownerBytes } = LIMITS;
  for (const [name, valid, invalid] of [
    ['ttlMs', [ttlMinMs, ttlMaxMs], [ttlMinMs - 1, ttlMaxMs + 1, 1000.5]],
    ['clockDriftMaxRatio', [0, 0.25], [-0.01, 0.26, '0.1']],
    ['watchersMax', [1], [0, 1.5]],
    ['owner', ['x'.repeat(ownerBytes)], ['é'.repeat(ownerBytes), 1]],
    ['ttl', [], [1000]],
  ] as const) {
    for (const value of valid)
      await cluster.settle(cluster.user('n1', { [name]: value }).coordinator.close());
    for (const value of invalid) expect(() => cluster.user('n1', { [name]: value })).toThrow(`${name}: `);
  }
  expect(() => new Coordinator({} as never)).toThrow(InvalidOptions);
});

describe('a watch', () => {
  it('delivers every item in order if each must wait for a later turn', async () => {
    const events = [[1, 2], [], [3]].values();
    const iterator = new WatchIterator<number[], number>({
      turns: { admit: () => false, wait: setImmediate } as never,
      isClosed: () => false,
      next: async () => events.next(),
      itemsOf: (event) => event,
      close: () => {},
      throwIfFailed: () => {},
    });
    const { items, ended } = collect(iterator);
    expect([await ended, items]).toEqual([null, [1, 2, 3]]);
  });

  it('equals the log, deletions included, while each replica in turn is killed and restored', async () => {
    const cluster = await Cluster.ready();
    const { kv } = cluster.user('writer').coordinator;
    const watch = cluster.user('watcher').coordinator.kv.watch({ prefix: 'in/' });
    await cluster.settle(watch.ready());
    const seen = collect(watch);
    const expected = [];
    for (const id of cluster.ids) {
      await cluster.settle(cluster.node(id)?.snapshot() as Promise<unknown>);
      cluster.kill(id);
      await cluster.settle(kv.put('out', id));
      const success = ['in/a', 'out', 'in/b'].map((key) => ({ put: key, value: id }));
      const { revision } = await cluster.settle(kv.transaction({ success }));
      await cluster.settle(kv.delete({ prefix: 'in/' }));
      for (const [type, at] of [
        ['put', revision],
        ['delete', revision + 1],
      ] as const)
        expected.push({ type, revision: at, key: 'in/a' }, { type, revision: at, key: 'in/b' });
      await cluster.start(id);
      await cluster.until(() => seen.items.length >= expected.length);
    }
    expect(seen.items).toMatchObject(expected);
    expect(await cluster.settle(cluster.leader.checkConsistency())).toMatchObject({ verdict: 'agreed' });
  });

  it('starts at a past or a future revision, and fails below the history', async () => {
    const cluster = await Cluster.ready(['n1'], { historyRevisions: 3 });
    const { kv } = cluster.user('client').coordinator;
    const future = collect(kv.watch({ fromRevision: 5 }));
    for (let value = 2; value <= 6; value += 1) await cluster.settle(kv.put('key', value));
    const past = collect(kv.watch({ key: 'key', fromRevision: 4 }));
    expect(await cluster.settle(collect(kv.watch({ fromRevision: 3 })).ended)).toBeInstanceOf(Compacted);
    await expect(cluster.settle(kv.get('key', { revision: 2 }))).rejects.toThrow(Compacted);
    await cluster.sleep(100);
    expect([future, past].map(({ items }) => items.map(({ revision }) => revision))).toEqual([
      [5, 6],
      [4, 5, 6],
    ]);
  });

  it('with `initial` continues its listing exactly, while writes go on', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('n1').coordinator;
    const write = async (): Promise<void> => {
      for (let value = 2; value <= 40; value += 1) await kv.put('key', value);
    };
    const writing = write();
    await cluster.settle(kv.put('other', 0));
    const seen = collect(cluster.user('client').coordinator.kv.watch({ key: 'key', initial: true }));
    await cluster.settle(writing);
    await cluster.sleep(100);
    const values = seen.items.map((change) => change.type === 'put' && change.value);
    expect(values.length).toBeGreaterThan(1);
    expect(values).toEqual(values.map((_, at) => 41 - values.length + at));
  });

  it('that is opened during an outage starts when the outage ends', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('client').coordinator;
    await cluster.settle(kv.put('key', 1));
    const heal = cluster.isolate('client');
    const watches = [kv.watch({ initial: true }), kv.watch({ fromRevision: 2 })].map(collect);
    await cluster.sleep(25_000);
    heal();
    await cluster.settle(kv.put('key', 2, { timeoutMs: 60_000 }));
    await cluster.sleep(200);
    expect(watches.map(({ items }) => items.at(-1)?.revision)).toEqual([3, 3]);
  });

  it('or an observer ends at once if the iterator is returned while it waits, as a destroyed stream does', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv, elections } = cluster.user('n1', { watchersMax: 2 }).coordinator;
    const observer = elections.observe('boss');
    await cluster.settle(observer.next());
    const iterators = [kv.watch()[Symbol.asyncIterator](), observer];
    const waiting = iterators.map((iterator) => iterator.next());
    await cluster.sleep(100);
    await cluster.settle(Promise.all(iterators.map((iterator) => iterator.return())));
    expect((await Promise.all(waiting)).map(({ done }) => done)).toEqual([true, true]);
    await kv.watch().revisions().return();
    await expect(kv.watch().revisions().throw('destroyed')).rejects.toBe('destroyed');
    expect(() => [kv.watch(), kv.watch()]).not.toThrow();
  });

  it('answers overlapping calls of `next` in order, and drops the rest of a revision when it is closed', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('client').coordinator;
    const watch = kv.watch({ fromRevision: 2 });
    const iterator = watch[Symbol.asyncIterator]();
    const first = iterator.next();
    const fourth = first.then(() => iterator.next());
    const calls = [first, iterator.next(), iterator.next(), fourth];
    for (const keys of ['ab', 'cde'])
      await cluster.settle(kv.transaction({ success: [...keys].map((put) => ({ put, value: 0 })) }));
    expect((await cluster.settle(Promise.all(calls))).map(({ value }) => value?.key)).toEqual([...'abcd']);
    watch.close();
    expect(await iterator.next()).toEqual({ done: true, value: undefined });
  });

  it('continues when another watch of the same range is closed, and can follow the last one', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { kv } = cluster.user('n1').coordinator;
    let former = kv.watch({ key: 'a' });
    kv.watch({ key: 'b' });
    for (const closesFirst of [false, true]) {
      await cluster.settle(former.ready());
      if (closesFirst) former.close();
      const watch = kv.watch({ key: 'a' });
      const { items } = collect(watch);
      await cluster.settle(watch.ready());
      former.close();
      await cluster.settle(kv.put('a', 1));
      await cluster.sleep(10);
      expect(items).toHaveLength(1);
      former = watch;
    }
  });

  it('or an observer fails, instead of retrying silently, if its client cannot use the cluster', async () => {
    const cluster = await Cluster.ready(['n1']);
    const error = new ReadFailed('the certificate was refused', { reason: 'not-trusted' });
    const refuse = (): Promise<never> => Promise.reject(error);
    const { kv, elections } = new Coordinator(
      {
        get clusterId() {
          return null;
        },
        propose: refuse,
        read: refuse,
        subscribe: (stream) => cluster.leader.subscribe(stream),
      },
      { platform: { clock: cluster.world.machine('n1').platform().clock } },
    );
    const ends = [collect(kv.watch({ initial: true })).ended, collect(elections.observe('boss')).ended];
    expect(await cluster.settle(Promise.all(ends))).toEqual([error, error]);
  });

  it('counts towards watchersMax until it is closed, aborted or left, and an unread one delays nothing', async () => {
    const cluster = await Cluster.ready(['n1']);
    const { coordinator } = cluster.user('client', { watchersMax: 3 });
    const { kv } = coordinator;
    const controller = new AbortController();
    const [closed, aborted, left] = [kv.watch(), kv.watch({ signal: controller.signal }), kv.watch()];
    expect(() => kv.watch()).toThrow('watchersMax');
    await cluster.settle(left.ready());
    for (let at = 0; at < 8; at += 1) await cluster.settle(kv.put('key', 'x'.repeat(100_000)));
    const iterator = left[Symbol.asyncIterator]();
    await cluster.settle(iterator.next());
    await iterator.return();
    closed.close();
    controller.abort('enough');
    const last = [kv.watch(), kv.watch(), kv.watch()].map(collect);
    await cluster.settle(coordinator.close());
    const ends = [collect(closed), collect(aborted), ...last].map(({ ended }) => ended);
    expect(await cluster.settle(Promise.all(ends))).toEqual([null, 'enough', null, null, null]);
  });
});

it('a restore voids leases, never reuses a revision or a token, and fails the watches of the former cluster', async () => {
  const cluster = await Cluster.ready(['n1']);
  const user = cluster.user('client', { ttlMs: 30_000 });
  const { kv, locks } = user.coordinator;
  const holding = await cluster.hold(user);
  await cluster.settle(kv.put('leased', 1, { lease: holding.lock?.lease }));
  const backup = await cluster.backup();
  const { revision } = await cluster.settle(kv.put('undone', 1));
  const running = collect(kv.watch());
  await cluster.sleep(100);
  await cluster.restore(backup);

  const resumed = collect(
    cluster.user('n1').coordinator.kv.watch({ key: 'undone', fromRevision: revision + 1 }),
  );
  expect(await cluster.settle(resumed.ended)).toBeInstanceOf(Compacted);
  expect(await cluster.settle(running.ended)).toBeInstanceOf(ForeignCursor);
  expect(await cluster.settle(kv.list())).toEqual({ entries: [], revision: 1e12 + 3 });
  await cluster.until(() => holding.abortedAt !== undefined);
  expect(await cluster.settle(locks.request('job', ({ token }) => token))).toBe(1e12 + 2);
});

it('`locks.list` returns the selected locks in order, also from several pages', async () => {
  const m = new Machine();
  const lease = m.apply('grant', 1000);
  const names = ['z', ...Array.from({ length: 4100 }, (_, at) => `${9999 - at}`.padEnd(1024))];
  for (const [id, name] of [...names, 'z'].entries()) m.acquire(lease, id, { name });
  const read = vi.fn(async (query: CoordinationQuery) => m.machine.query(query));
  const { locks } = new Coordinator({
    get clusterId() {
      return null;
    },
    read,
    propose: vi.fn(),
    subscribe: vi.fn(),
  });
  expect((await locks.list()).map(({ name }) => name)).toEqual(names.reverse());
  expect(read).toHaveBeenCalledTimes(2);
  expect(await locks.list({ prefix: 'z' })).toEqual([
    { name: 'z', held: [{ mode: 'exclusive', token: 1, lease }], pending: [{ mode: 'exclusive', lease }] },
  ]);
});

it('docs/reference/coordination.md names every option, setting and reason', () => {
  const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
  const files = readdirSync(new URL('../../src/coordination', import.meta.url), {
    recursive: true,
    encoding: 'utf8',
  });
  const source = files.filter((file) => file.endsWith('.ts')).map((file) => read(`src/coordination/${file}`));
  const declarations =
    source.join('').match(/^export interface \w*(?:Options|Settings)\b[\s\S]*?^\}/gm) ?? [];
  const options = declarations.join('').match(/(?<=^ {2}readonly )\w+/gm) ?? [];
  const errors = read('src/coordination/errors.ts') + read('src/common/leases/lease-lost.ts');
  const reasons = errors.match(/(?<=(?:\||reason:) ')[a-z-]+/g) ?? [];
  const page = read('docs/reference/coordination.md');
  expect(Math.min(options.length, reasons.length)).toBeGreaterThan(15);
  expect([...options, ...reasons].filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});

it('a condition that is present but undefined is refused, and nothing is sent', async () => {
  const cluster = await Cluster.ready(['n1']);
  const user = cluster.user('n1');
  const { kv } = user.coordinator;
  const success = [{ put: 'a', value: 1 }];
  const calls = [
    ['write `entry?.modRevision ?? 0`', kv.put('a', 1, { ifRevision: undefined })],
    ['ifRevision: found undefined', kv.delete('a', { ifRevision: undefined })],
    ['ifLock: found undefined', kv.put('a', 1, { ifLock: undefined })],
    ['ifLock: found undefined', kv.delete({ prefix: 'a' }, { ifLock: undefined })],
    ['ifLock: found undefined', kv.update('a', () => 1, { ifLock: undefined })],
    ['compare: found undefined', kv.transaction({ compare: undefined, success })],
    ['write 0', kv.transaction({ compare: [{ key: 'a', version: undefined }], success })],
    ['write null', kv.transaction({ compare: [{ key: 'a', lease: undefined }], success })],
  ] as const;
  const errors = await cluster.settle(Promise.all(calls.map(([, call]) => call.catch((error) => error))));
  expect(errors).toMatchObject(
    calls.map(([text]) => ({ name: 'InvalidOptions', message: expect.stringContaining(text) })),
  );
  expect(user.proposed).toEqual([]);
});

it('other options may be undefined, and so may a value that is compared', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { kv } = cluster.user('n1').coordinator;
  await cluster.settle(kv.put('a', undefined, { lease: undefined, previous: undefined, signal: undefined }));
  const compare = [{ key: 'a', value: undefined, operator: undefined }];
  expect(await cluster.settle(kv.transaction({ compare, failure: undefined }))).toMatchObject({
    succeeded: true,
  });
});

describe('options after a selector', () => {
  async function store() {
    const cluster = await Cluster.ready(['n1']);
    const { kv, locks } = cluster.user('n1').coordinator;
    await cluster.settle(kv.put('other', 0));
    await cluster.settle(kv.put('flags/a', 'old'));
    const { revision } = await cluster.settle(kv.put('flags/b', 'old'));
    await cluster.settle(kv.put('flags/a', 'new'));
    const valuesOf = async (read: Promise<{ entries: readonly { value: unknown }[] }>) =>
      (await cluster.settle(read)).entries.map(({ value }) => value);
    return { cluster, kv, locks, revision, valuesOf };
  }
  const prefix = 'flags/';

  it('take effect in list, range, watch and locks.list', async () => {
    const { cluster, kv, locks, revision, valuesOf } = await store();
    expect(await valuesOf(kv.list({ prefix }, { revision }))).toEqual(['old', 'old']);
    expect(await valuesOf(kv.range({ prefix }, { revision, limit: 1 }))).toEqual(['old']);
    using watch = kv.watch({ prefix }, { initial: true });
    const first = await cluster.settle(watch[Symbol.asyncIterator]().next());
    expect(first.value).toMatchObject({ key: 'flags/a', value: 'new' });
    const signal = AbortSignal.abort();
    await expect(cluster.settle(locks.list({ prefix }, { signal }))).rejects.toMatchObject({
      reason: 'aborted',
    });
  });

  it('replace those in the selector, unless they are undefined', async () => {
    const { kv, revision, valuesOf } = await store();
    const selector = { prefix, revision, limit: 1 };
    expect(await valuesOf(kv.range(selector, { limit: 2, revision: undefined }))).toEqual(['old', 'old']);
  });

  it('keep a bound that the selector inherits', async () => {
    const { kv, valuesOf } = await store();
    expect(await valuesOf(kv.list(Object.create({ prefix }), {}))).toEqual(['new', 'old']);
  });

  it('are refused if they are unknown, or are a second selector', async () => {
    const { kv, locks } = await store();
    for (const options of [{ revison: 2 }, { prefix }] as never[]) {
      for (const read of [kv.list({}, options), kv.range({}, options), locks.list({}, options)])
        await expect(read).rejects.toThrow('no such option');
      expect(() => kv.watch({}, options)).toThrow('no such option');
    }
  });
});
