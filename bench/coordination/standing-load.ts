import type { Coordinator } from 'kontiki/coordination';

export interface StandingLoad {
  readonly watchers: number;
  readonly leases: number;
  readonly writers: number;
}

export interface Losses {
  writes: number;
  failedWrites: number;
  failedWatches: number;
  lostLeases: number;
}

/** The first watchers follow the writers' keys, and all others are idle. */
const keyOf = (number: number): string => `key/${number}`;

/** Starts a load that runs until the returned function is called. That function resolves with what was lost. */
export async function startStandingLoad(
  { kv, leases }: Coordinator<string>,
  load: StandingLoad,
): Promise<() => Promise<Losses>> {
  const losses: Losses = { writes: 0, failedWrites: 0, failedWatches: 0, lostLeases: 0 };
  const held = await Promise.all(Array.from({ length: load.leases }, () => leases.grant({ ttlMs: 3000 })));
  const watches = Array.from({ length: load.watchers }, (_, at) => kv.watch({ key: keyOf(at) }));
  await Promise.all(watches.map((watch) => watch.ready()));
  // A watch succeeds only if it delivers every version of its key, up to a last write.
  const reading = watches.map(async (watch) => {
    let version = 0;
    for await (const change of watch) {
      if (change.type !== 'put' || change.version !== ++version) throw new Error('the watch has a gap');
      if (change.value === 'last') return;
    }
  });
  const read = Promise.allSettled(reading);
  let isStopped = false;
  const writing = Array.from({ length: load.writers }, async (_, at) => {
    for (; !isStopped; losses.writes += 1) {
      await kv.put(keyOf(at), 'value').catch(() => {
        losses.failedWrites += 1;
      });
    }
  });
  return async () => {
    isStopped = true;
    await Promise.all([...writing, ...watches.map((_, at) => kv.put(keyOf(at), 'last'))]);
    losses.failedWatches = (await read).filter(({ status }) => status === 'rejected').length;
    losses.lostLeases = held.filter(({ signal }) => signal.aborted).length;
    return losses;
  };
}
