// The loads that a client process puts on the coordination module. etcd.go has the same ones for etcd.
import type { Coordinator, Lease } from 'kontiki/coordination';
import type { Figures } from '../support/figures.ts';
import { measureCalls } from '../support/load.ts';
import { percentile } from '../support/percentile.ts';

/** The content of the store while it is measured. Each lease renews itself, and has a key attached. */
export interface Population {
  readonly keys: number;
  readonly valueBytes: number;
  readonly leases: number;
}

export interface Load {
  readonly operation: 'put' | 'get' | 'lock' | 'watch' | 'renew' | 'lease';
  /** The number of callers, of contenders for the lock, or of watchers. */
  readonly callers: number;
  readonly seconds: number;
}

export interface LoadResult extends Figures {
  /** The number of calls, including those of the warm-up. */
  readonly calls: number;
}

/** The watchers and the contenders for a lock are spread over this many clients. */
export const CLIENTS = 16;
const KEYS_PER_TRANSACTION = 100;

const keyAt = (index: number): string => `key-${String(index).padStart(7, '0')}`;
const randomBelow = (count: number): number => Math.floor(Math.random() * count);

export class Loads {
  readonly #coordinator: Coordinator<string>;
  readonly #newCoordinator: () => Coordinator<string>;
  readonly #others: Coordinator<string>[] = [];
  readonly #leases: Lease[] = [];
  #keys = 0;
  #value = '';

  constructor(coordinator: Coordinator<string>, newCoordinator: () => Coordinator<string>) {
    this.#coordinator = coordinator;
    this.#newCoordinator = newCoordinator;
  }

  async populate({ keys, valueBytes, leases }: Population): Promise<void> {
    const { kv } = this.#coordinator;
    this.#keys = keys;
    const value = Buffer.alloc(valueBytes, 'x').toString();
    this.#value = value;
    await inParallel(keys / KEYS_PER_TRANSACTION, 8, (batch) => {
      const put = (at: number): string => keyAt(batch * KEYS_PER_TRANSACTION + at);
      return kv.transaction({
        success: Array.from({ length: KEYS_PER_TRANSACTION }, (_, at) => ({ put: put(at), value })),
      });
    });
    await inParallel(leases, 64, async () => this.#leases.push(await this.#grantWithKey()));
  }

  async measure({ operation, callers, seconds }: Load): Promise<LoadResult> {
    if (operation === 'watch') return this.#measureWatchers(callers, seconds);
    const call = this.#callOf(operation);
    let calls = 0;
    const counted = (caller: number): Promise<unknown> => {
      calls += 1;
      return call(caller);
    };
    return { ...(await measureCalls(counted, callers, seconds)), calls };
  }

  async close(): Promise<void> {
    await Promise.all(this.#others.map((other) => other.close()));
  }

  #callOf(operation: Exclude<Load['operation'], 'watch'>): (caller: number) => Promise<unknown> {
    const { kv } = this.#coordinator;
    switch (operation) {
      case 'put':
        return () => kv.put(keyAt(randomBelow(this.#keys)), this.#value);
      case 'get':
        return async () => {
          if ((await kv.get(keyAt(randomBelow(this.#keys))))?.value !== this.#value)
            throw new Error('a key is missing');
        };
      case 'lock':
        return (caller) => this.#other(caller).locks.request('lock', () => {});
      case 'renew':
        return () => (this.#leases[randomBelow(this.#leases.length)] as Lease).renew();
      case 'lease':
        return async () => (await this.#grantWithKey()).revoke();
    }
  }

  /** Starts each write once every watcher has received the previous one, so that no backlog can build up. */
  async #measureWatchers(watchers: number, seconds: number): Promise<LoadResult> {
    const watches = Array.from({ length: watchers }, (_, at) => this.#other(at).kv.watch({ key: 'watched' }));
    await Promise.all(watches.map((watch) => watch.ready()));
    const latencies: number[] = [];
    const countFrom = performance.now() + 500;
    let writtenAt = 0;
    let pending = 0;
    let onDelivered = (): void => {};
    const readers = watches.map(async (watch) => {
      for await (const _change of watch) {
        if (writtenAt >= countFrom) latencies.push(performance.now() - writtenAt);
        if (--pending === 0) onDelivered();
      }
    });
    let calls = 0;
    for (; latencies.length === 0 || performance.now() < countFrom + seconds * 1000; calls += 1) {
      const delivered = new Promise<void>((resolve) => {
        onDelivered = resolve;
      });
      pending = watchers;
      writtenAt = performance.now();
      await this.#other(0).kv.put('watched', this.#value);
      await delivered;
    }
    const perSecond = (latencies.length / (performance.now() - countFrom)) * 1000;
    for (const watch of watches) watch.close();
    await Promise.all(readers);
    const samples = Float64Array.from(latencies);
    return { calls, perSecond, p50Ms: percentile(samples, 0.5), p99Ms: percentile(samples, 0.99) };
  }

  async #grantWithKey(): Promise<Lease> {
    const lease = await this.#coordinator.leases.grant();
    await this.#coordinator.kv.put(`lease-${lease.id}`, this.#value, { lease });
    return lease;
  }

  #other(caller: number): Coordinator<string> {
    this.#others[caller % CLIENTS] ??= this.#newCoordinator();
    return this.#others[caller % CLIENTS] as Coordinator<string>;
  }
}

async function inParallel(
  count: number,
  callers: number,
  call: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const runCaller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: callers }, runCaller));
}
