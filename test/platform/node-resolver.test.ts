import { AsyncLocalStorage } from 'node:async_hooks';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Resolver } from '../../src/platform/system/node-resolver.ts';
import { FakeDns } from './fake-dns.ts';

let dns: FakeDns;
let resolver: Resolver;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  dns = new FakeDns();
  resolver = new Resolver();
});
afterEach(() => void vi.useRealTimers());

/** Resolves `host` as a socket does, and lets `ms` pass. */
async function dial(host: string, { ms = 0, all = false } = {}) {
  const resolution = resolver.resolution();
  const dialled = { ...resolution, result: undefined as unknown };
  resolution.lookup(host, { all }, (error, addresses) => {
    dialled.result = error?.code ?? addresses;
  });
  await vi.advanceTimersByTimeAsync(ms);
  return dialled;
}

/** Resolves `host` once, and makes its later lookups hang. */
async function knownThenHanging(host: string, ...addresses: string[]): Promise<void> {
  dns.records.set(host, addresses);
  (await dial(host)).release();
  dns.records.set(host, 'hang');
}

it('connections to one name share one lookup, and a closed connection gets no result', async () => {
  dns.records.set('a.test', 'hang');
  const [closed, open] = [await dial('a.test', { ms: 5000 }), await dial('A.test')];
  closed.release();
  expect(dns.pending).toEqual(['a.test']);
  expect(open.problem()).toBe('the DNS lookup of A.test has not finished');
  dns.finish('a.test', ['127.0.0.1']);
  await vi.advanceTimersByTimeAsync(0);
  expect([closed.result, open.result, open.problem()]).toEqual([undefined, '127.0.0.1', null]);
});

it('a name that resolves promptly never gets its previous address', async () => {
  await knownThenHanging('a.test', '127.0.0.1');
  const dialled = await dial('a.test', { ms: 249 });
  dns.finish('a.test', ['127.0.0.2']);
  await vi.advanceTimersByTimeAsync(0);
  expect(dialled.result).toBe('127.0.0.2');
});

it('a slow name gets its last known addresses of both families, and then the changed address', async () => {
  await knownThenHanging('a.test', '::1', '127.0.0.1');
  expect((await dial('a.test', { ms: 250 })).result).toBe('::1');
  const second = await dial('a.test', { ms: 250, all: true });
  expect(second.result).toEqual([
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ]);
  expect(second.problem()).toMatch(/has not finished, so its last known address was tried/);
  dns.finish('a.test', ['127.0.0.2']);
  expect((await dial('a.test', { ms: 250 })).result).toBe('127.0.0.2');
});

it('a lookup that outlives its connection serves the next one', async () => {
  dns.records.set('a.test', 'hang');
  (await dial('a.test', { ms: 5000 })).release();
  dns.finish('a.test', ['127.0.0.1']);
  await vi.advanceTimersByTimeAsync(2000);
  expect((await dial('a.test', { ms: 250 })).result).toBe('127.0.0.1');
});

it('a temporary failure keeps the last known address, and a deleted name loses it', async () => {
  await knownThenHanging('a.test', '127.0.0.1');
  const results = [];
  for (const code of ['EAI_AGAIN', 'ENOTFOUND', 'EAI_AGAIN'] as const) {
    dns.records.set('a.test', code);
    results.push((await dial('a.test')).result);
  }
  expect(results).toEqual(['127.0.0.1', 'ENOTFOUND', 'EAI_AGAIN']);
});

it('slow names take turns, so a new name resolves at once', async () => {
  const slow = ['a.test', 'b.test', 'c.test'];
  for (const host of slow) {
    dns.records.set(host, 'hang');
    await dial(host, { ms: 250 });
  }
  for (const host of slow) dns.finish(host, 'EAI_AGAIN');
  dns.records.set('new.test', ['127.0.0.1']);
  await vi.advanceTimersByTimeAsync(0);
  for (const turn of [...slow, ...slow]) {
    for (const host of slow) (await dial(host, { ms: 250 })).release();
    expect(dns.pending).toEqual([turn]);
    expect((await dial('new.test')).result).toBe('127.0.0.1');
    dns.finish(turn, 'EAI_AGAIN');
    await vi.advanceTimersByTimeAsync(0);
  }
});

it('no queued lookup starts once all connections have closed', async () => {
  for (const host of ['a.test', 'b.test']) {
    dns.records.set(host, 'hang');
    (await dial(host, { ms: 250 })).release();
  }
  dns.finish('b.test', 'EAI_AGAIN');
  await vi.advanceTimersByTimeAsync(0);
  (await dial('b.test')).release();
  dns.finish('a.test', 'EAI_AGAIN');
  await vi.advanceTimersByTimeAsync(0);
  expect(dns.pending).toEqual([]);
});

it('keeps a name while it has a connection, and at most 256 others for ten minutes', async () => {
  const open = await dial('open.test');
  for (let n = 0; n < 300; n += 1) (await dial(`${n}.test`)).release();
  expect(resolver.size).toBe(257);
  await vi.advanceTimersByTimeAsync(10 * 60_000);
  expect(resolver.size).toBe(1);
  open.release();
  await vi.advanceTimersByTimeAsync(10 * 60_000);
  expect([resolver.size, vi.getTimerCount()]).toEqual([0, 0]);
});

it('each connection continues in its own async context', async () => {
  const context = new AsyncLocalStorage<number>();
  const seen: unknown[] = [];
  for (const n of [1, 2]) {
    context.run(n, () => resolver.resolution().lookup('a.test', {}, () => seen.push(context.getStore())));
  }
  await vi.advanceTimersByTimeAsync(0);
  context.disable();
  expect(seen).toEqual([1, 2]);
});
