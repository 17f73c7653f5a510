// The limits in docs/reference/coordination.md. The coordinator shares the replica's process, so its work counts too.
import { Coordinator, coordination } from '../../src/coordination/index.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { fileStorage } from '../../src/storage/index.ts';
import { HOUR_MS, type LimitCases, repeat, Solo, startAll, until } from './set-up.ts';
import { phase } from './turns.ts';

const MIB = 1024 * 1024;
const STEPS = 128;
const KEYS_PER_CALL = 10_000;
const WATCHERS = 10_000;
const LEASES = 100_000;
const LOCK_REQUESTS = 100_000;
const UNRENEWED = { ttlMs: HOUR_MS, keepAlive: false };

export const COORDINATION_CASES: LimitCases = {
  keys: {
    description: '1,000,000 keys',
    async run() {
      const solo = await openStore();
      const coordinator = new Coordinator(solo.node);
      const { kv } = coordinator;
      await phase('write', () => fill(coordinator, 1_000_000));
      await phase('range with limit 1', () => kv.range({ limit: 1 }));
      const { revision } = await kv.put('other', 0);
      await phase('list', () => kv.list({}));
      await phase('128 counts of all keys', () =>
        kv.transaction({ success: times(STEPS, () => ({ get: {}, limit: 1 })) }),
      );
      await phase('delete 16 x 10,000 keys', () =>
        repeat(16, 16, (n) =>
          kv.delete({ from: keyOf(n * KEYS_PER_CALL), to: keyOf((n + 1) * KEYS_PER_CALL) }),
        ),
      );
      await phase('range at an old revision', () => kv.range({ revision, limit: 1 }));
      await phase('refuse to delete all', () => kv.delete({ prefix: 'key/' }).catch(expectRefusal));
      await coordinator.close();
      await solo.measureState();
    },
  },
  values: {
    description: '500 values of 1 MiB, with the log in files',
    async run(directory) {
      const solo = await Solo.open(() => ({ ...coordination(), storage: fileStorage({ directory }) }));
      const coordinator = new Coordinator(solo.node);
      const value = 'v'.repeat(MIB - 2048);
      await phase('write 4 MiB per call', () =>
        repeat(125, 1, (n) =>
          coordinator.kv.transaction({ success: times(4, (k) => ({ put: keyOf(4 * n + k), value })) }),
        ),
      );
      await phase('list', () => coordinator.kv.list({}));
      await coordinator.close();
      await solo.measureState();
    },
  },
  transactions: {
    description: '128 comparisons and 128 operations on keys of 1,024 bytes, and deletes of 10,000 such keys',
    async run() {
      const coordinator = new Coordinator((await openStore()).node);
      const longKey = (n: number): string => keyOf(n).padEnd(1024, '.');
      await phase('transactions', () =>
        repeat(80, 4, (n) =>
          coordinator.kv.transaction({
            compare: times(STEPS, (k) => ({ key: longKey(n * STEPS + k), version: 0 })),
            success: times(STEPS, (k) => ({ put: longKey(n * STEPS + k), value: k })),
          }),
        ),
      );
      await phase('delete 10,000 keys', () =>
        coordinator.kv.delete({ from: keyOf(0), to: keyOf(KEYS_PER_CALL) }).catch(expectRefusal),
      );
    },
  },
  leases: {
    description: '100,000 leases',
    async run() {
      const solo = await openStore();
      const granting = new Coordinator(solo.node);
      // A lease creates its signal when it is first read, and only then has anything to abort.
      const grant = async (): Promise<AbortSignal> => (await granting.leases.grant(UNRENEWED)).signal;
      await phase('grant', () => repeat(LEASES, 256, grant));
      await phase('close the coordinator', () => granting.close());
      await solo.measureState();
      await phase('expire together', () => expireLeases(solo));
    },
  },
  renewals: {
    description: '100,000 leases that one coordinator renews',
    async run() {
      const { node } = await openStore();
      const coordinator = new Coordinator(node, { ttlMs: 45_000 });
      await phase('grant', () => repeat(LEASES, 256, () => coordinator.leases.grant()));
      const renewedAt = performance.now() + 16_000;
      await phase('renew', () => until(() => performance.now() > renewedAt));
      await phase('revoke by closing', () => coordinator.close());
    },
  },
  'lost-leases': {
    description: '100,000 leases that miss their deadline together',
    async run() {
      const { node } = await openStore();
      for (const isObserved of [false, true]) {
        let skippedMs = 0;
        const clock = { ...nodeClock(), wall: () => Date.now() + skippedMs };
        const coordinator = new Coordinator(node, { platform: { clock } });
        await coordinator.configure({ leasesMax: 2 * LEASES });
        const signals: AbortSignal[] = [];
        await repeat(LEASES, 256, async (n) => {
          const lease = await coordinator.leases.grant(UNRENEWED);
          if (isObserved || n === LEASES - 1) signals.push(lease.signal);
        });
        await phase(isObserved ? 'with their signals' : 'without signals', () => {
          skippedMs = 2 * HOUR_MS;
          return until(() => signals.at(-1)?.aborted === true);
        });
        await coordinator.close();
      }
    },
  },
  'lease-keys': {
    description: '50 leases with 10,000 keys each',
    async run() {
      const solo = await openStore();
      const coordinator = new Coordinator(solo.node);
      const kept = await Promise.all(times(25, () => coordinator.leases.grant({ ttlMs: HOUR_MS })));
      const expiring = await Promise.all(times(25, () => coordinator.leases.grant(UNRENEWED)));
      const leases = [...kept, ...expiring];
      await phase('write', () =>
        fill(coordinator, 50 * KEYS_PER_CALL, (n) => leases[Math.floor(n / KEYS_PER_CALL)]?.id),
      );
      await phase('get a lease', () => coordinator.leases.get(leases[0]?.id ?? 0));
      await phase('revoke 25 by closing', () => coordinator.close());
      await phase('expire 25 together', () => expireLeases(solo));
    },
  },
  waiters: {
    description: '100,000 requests for one lock',
    async run() {
      const { node } = await openStore();
      const coordinator = new Coordinator(node, { ttlMs: HOUR_MS });
      const { locks } = coordinator;
      const leadership = await coordinator.elections.campaign('lock', 0);
      const requests = await phase('request', async () => {
        const started = await startAll(LOCK_REQUESTS - 1, () =>
          locks.request('lock', { mode: 'shared' }, () => {}),
        );
        await until(async () => (await coordinator.status()).lockRequests === LOCK_REQUESTS);
        return started;
      });
      await phase('query', () => locks.query('lock'));
      await phase('list', () => locks.list());
      await phase('snapshot', () => node.snapshot());
      await phase('grant to all, and release', async () => {
        await leadership.resign();
        for (const request of requests) await request;
      });
      await coordinator.elections.campaign('lock', 0);
      const waiting = await startAll(LOCK_REQUESTS - 1, () =>
        locks.request('lock', () => {}).catch(() => {}),
      );
      await until(async () => (await coordinator.status()).lockRequests === LOCK_REQUESTS);
      await phase('close while all wait', async () => {
        await coordinator.close();
        for (const request of waiting) await request;
      });
    },
  },
  watchers: {
    description: '10,000 watches of one key each',
    run: () => measureWatchers((n) => ({ key: keyOf(n) }), KEYS_PER_CALL),
  },
  'prefix-watchers': {
    description: '10,000 watches of the same 100 keys',
    run: () => measureWatchers(() => ({ prefix: 'key/' }), 100),
  },
};

async function measureWatchers(
  selectorOf: (n: number) => { key: string } | { prefix: string },
  keys: number,
): Promise<void> {
  const coordinator = new Coordinator((await openStore()).node);
  await fill(coordinator, keys);
  let revisions = 0;
  await phase('watch', () =>
    repeat(WATCHERS, 100, async (n) => {
      const watch = coordinator.kv.watch(selectorOf(n));
      void (async () => {
        for await (const _ of watch.revisions()) revisions += 1;
      })();
      await watch.ready();
    }),
  );
  await phase('delete the prefix', async () => {
    await coordinator.kv.delete({ prefix: 'key/' });
    await until(() => revisions === WATCHERS);
  });
  await phase('close the coordinator', () => coordinator.close());
}

async function expireLeases(solo: Awaited<ReturnType<typeof openStore>>): Promise<void> {
  solo.skip(2 * HOUR_MS);
  const coordinator = new Coordinator(solo.node);
  await coordinator.kv.put('other', 0);
  await until(async () => (await coordinator.status()).leases === 0);
}

function openStore() {
  return Solo.open(() => coordination());
}

function fill(
  coordinator: Coordinator,
  keys: number,
  leaseOf?: (n: number) => number | undefined,
): Promise<void> {
  return repeat(keys / 100, 8, (call) =>
    coordinator.kv.transaction({
      success: times(100, (k) => ({
        put: keyOf(100 * call + k),
        value: 'v'.repeat(20),
        lease: leaseOf?.(100 * call + k),
      })),
    }),
  );
}

function expectRefusal(error: unknown): void {
  if (Reflect.get(Object(error), 'reason') !== 'transaction-too-large') throw error;
}

function keyOf(n: number): string {
  return `key/${String(n).padStart(7, '0')}`;
}

function times<Item>(length: number, make: (n: number) => Item): Item[] {
  return Array.from({ length }, (_, n) => make(n));
}
