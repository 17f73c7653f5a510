import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { cell, defineStateMachine, queue, seeded, serviceUnderFaults, simulate, table } from './build.mjs';

const ORDERS = ['a', 'b', 'c', 'd', 'e', 'f'];

const shop = defineStateMachine({
  tables: { orders: table((order) => order.id), points: cell(0), todo: queue() },
  commands: {
    order(db, id) {
      db.orders.put({ id });
      db.todo.add(id);
    },
    reward: (db) => void db.points.set(db.points.get() + 1),
    rewardTask(db) {
      db.points.set(db.points.get() + 1);
      db.todo.delete(db.todo.current().id);
    },
  },
  queries: { orders: (db) => db.orders.list().map(({ id }) => id) },
});

/** Starts two workers of the shop, places an order every two seconds, and waits until `eventually` holds. */
function inShop(seed, { world: create = () => ({}), worker, fetch, always, eventually }) {
  return simulate({ stateMachine: shop, ...seeded(seed), ...(fetch && { fetch }) }, async (cluster) => {
    const world = create();
    cluster.worker(worker, world);
    cluster.worker(worker, world);
    if (always) cluster.always((db) => always(db, world));
    const api = shop.bind(cluster.client());
    for (const id of ORDERS) {
      await cluster.sleep(2000);
      await api.order(id);
    }
    await cluster.sleep(3000);
    await cluster.eventually((db) => eventually(db, world));
  });
}

export const bugs = {
  // The idempotency key of a charge includes the attempt, so a repeated task charges again.
  'key-includes-attempt': (fixed, seed) =>
    inShop(seed, {
      world: () => ({ charges: new Map() }),
      worker: (cluster, { world, outside, signal }) =>
        shop.bind(cluster.machine()).todo.work(
          async ({ id, attempt, payload }) => {
            await outside('charge', () => void world.charges.set(fixed ? id : `${id}/${attempt}`, payload));
          },
          { signal },
        ),
      always: (_db, { charges }) => new Set(charges.values()).size === charges.size,
      eventually: (_db, { charges }) => charges.size === ORDERS.length,
    }),

  // A task counts every response as a success, whatever its status.
  'status-not-checked': (fixed, seed) =>
    inShop(seed, {
      world: () => ({ mailed: new Set() }),
      async fetch(request, { mailed }) {
        mailed.add(await request.text());
        return new Response('queued');
      },
      worker: (cluster, { signal }) =>
        shop.bind(cluster.machine()).todo.work(
          async (task) => {
            const options = { method: 'POST', body: task.payload, signal: task.signal };
            const response = await fetch('https://mail.example/send', options);
            if (fixed && !response.ok) throw new Error(`the provider answered ${response.status}`);
          },
          { signal },
        ),
      eventually: (_db, { mailed }) => mailed.size === ORDERS.length,
    }),

  // Tasks end once their rows are in a batch in memory. The batch is retried, and flushed at shutdown.
  'batch-in-memory': (fixed, seed) =>
    inShop(seed, {
      world: () => ({ rows: new Set() }),
      async worker(cluster, { world, outside, signal }) {
        const batch = new Set();
        async function flush() {
          const rows = [...batch];
          if (rows.length === 0) return;
          await outside('warehouse', () => {
            for (const row of rows) world.rows.add(row);
          });
          for (const row of rows) batch.delete(row);
        }
        const timer = setInterval(() => flush().catch(() => {}), 1000);
        await shop.bind(cluster.machine()).todo.work(
          async (task) => {
            batch.add(task.payload);
            while (fixed && batch.has(task.payload)) await sleep(500, null, { signal: task.signal });
          },
          { signal, concurrency: 4 },
        );
        clearInterval(timer);
        await flush().catch(() => {});
      },
      eventually: (_db, { rows }) => rows.size === ORDERS.length,
    }),

  // A task stores its result with a plain command, which no fence ties to the attempt.
  'result-outside-the-task': (fixed, seed) =>
    inShop(seed, {
      worker(cluster, { signal }) {
        const api = shop.bind(cluster.machine());
        return api.todo.work((task) => (fixed ? shop.bind(task).rewardTask() : api.reward()), { signal });
      },
      always: (db) => db.points.get() <= db.orders.size,
      eventually: (db) => db.points.get() === ORDERS.length,
    }),

  // A worker claims an order with a key that has no lease. It deletes the key after an error, but cannot after a crash.
  'claim-never-expires': (fixed, seed) =>
    inShop(seed, {
      world: () => ({ printed: new Set() }),
      async worker(cluster, { world, outside, signal }) {
        const { kv, leases } = cluster;
        const lease = await leases.grant();
        async function print(id) {
          const key = `claims/${id}`;
          const claim = { put: key, value: cluster.id, ...(fixed && { lease }) };
          const { succeeded } = await kv.transaction({ compare: [{ key, version: 0 }], success: [claim] });
          if (!succeeded) return;
          try {
            await outside('print', () => void world.printed.add(id));
            await kv.put(`done/${id}`, true);
          } finally {
            await kv.delete(key);
          }
        }
        try {
          for (; !signal.aborted; await sleep(1500)) {
            lease.signal.throwIfAborted();
            const done = (await kv.list({ prefix: 'done/' })).entries.map(({ key }) => key);
            const orders = await shop.bind(cluster.machine()).orders();
            for (const id of orders.filter((id) => !done.includes(`done/${id}`))) await print(id);
          }
        } finally {
          await lease.revoke();
        }
      },
      eventually: (_db, { printed }) => printed.size === ORDERS.length,
    }),

  // A worker takes a new lease when it has lost one, but still remembers that it owns the feed.
  'ownership-outlives-lease': (fixed, seed) => {
    const feed = defineStateMachine({
      tables: { owner: cell(null) },
      commands: {
        take(db, _input, { lease }) {
          if (db.owner.get() === null) db.owner.set(lease);
          return db.owner.get() === lease;
        },
      },
      leaseEnded(db, lease) {
        if (db.owner.get() === lease) db.owner.set(null);
      },
      queries: {},
    });
    async function poller(cluster, { world, outside, signal }) {
      let isOwner = false;
      while (!signal.aborted) {
        await using lease = await feed.lease(cluster.machine(), { ttlMs: 5000 });
        if (fixed) isOwner = false;
        for (; !signal.aborted && !lease.signal.aborted; await sleep(1000)) {
          isOwner ||= await feed.bind(lease).take();
          if (isOwner) await outside('poll', () => world.polls.push(cluster.id));
        }
      }
    }
    return simulate({ stateMachine: feed, ...seeded(seed) }, async (cluster) => {
      const world = { polls: [] };
      cluster.worker(poller, world);
      cluster.worker(poller, world);
      await cluster.sleep(15_000);
      await cluster.eventually(async () => {
        const from = world.polls.length;
        await cluster.sleep(4000);
        assert.equal(new Set(world.polls.slice(from)).size, 1, 'the feed must have one poller');
      });
    });
  },

  // A store refuses old fencing tokens, but the holder of the lock sends the date as its token.
  'date-as-fencing-token': (fixed, seed) =>
    inShop(seed, {
      world: () => ({ highest: 0, editions: [] }),
      async worker({ kv, locks }, { world, outside, signal }) {
        for (; !signal.aborted; await sleep(2000)) {
          await locks.request('catalog', async (lock) => {
            const edition = await kv.update('edition', (last) => (last ?? 0) + 1, { ifLock: lock });
            const token = fixed ? lock.token : Date.now();
            await outside('publish', () => {
              if (token < world.highest) return;
              world.highest = token;
              world.editions.push(edition);
            });
          });
        }
      },
      always: (_db, { editions }) => editions.length < 2 || editions.at(-2) < editions.at(-1),
      eventually: (_db, { editions }) => editions.length > 0,
    }),

  // A client of the instances' API draws its idempotency key inside the loop that retries.
  'new-key-for-each-retry': (fixed, seed) =>
    serviceUnderFaults({
      ...seeded(seed),
      app: ({ kv }, { serve }) =>
        serve('api.example', async (request) => {
          await kv.put(`orders/${request.headers.get('idempotency-key')}`, await request.text());
          return new Response('created', { status: 201 });
        }),
      workers: [
        async (_cluster, { signal }) => {
          for (; !signal.aborted; await sleep(3000)) {
            const [cart, key] = [crypto.randomUUID(), crypto.randomUUID()];
            for (let attempt = 0; attempt < 3; attempt++) {
              const headers = { 'idempotency-key': fixed ? key : crypto.randomUUID() };
              const options = { method: 'POST', headers, body: cart };
              const response = await fetch('http://api.example/orders', options).catch(() => null);
              if (response?.ok) break;
              await sleep(500);
            }
          }
        },
      ],
      async check({ kv }) {
        const carts = (await kv.list({ prefix: 'orders/' })).entries.map(({ value }) => value);
        assert.equal(new Set(carts).size, carts.length, 'a cart was ordered twice');
      },
    }),

  // A job exports the five seconds before its occurrence, although occurrences can be skipped.
  'window-from-the-schedule': (fixed, seed) => {
    function exporter({ jobs, kv }, { world, outside }) {
      async function run({ scheduledFor, lock }) {
        const to = scheduledFor.getTime();
        const from = (fixed && (await kv.get('exported'))?.value) || to - 5000;
        if (fixed) await kv.put('exported', from, { ifLock: lock });
        await outside('export', () => world.push({ from, to }));
        if (fixed) await kv.put('exported', to, { ifLock: lock });
      }
      jobs.schedule('export', 5000, run, { onError() {} });
    }
    return serviceUnderFaults({
      ...seeded(seed),
      world: () => [],
      workers: [exporter, exporter],
      check(_cluster, windows) {
        let end;
        for (const { from, to } of windows.toSorted((a, b) => a.from - b.from)) {
          assert(from <= (end ?? from), 'the export has a gap');
          end = Math.max(end ?? to, to);
        }
      },
    });
  },

  // An indexer watches from the time of its start, so it misses what was written while it was down.
  'watch-starts-now': (fixed, seed) =>
    serviceUnderFaults({
      ...seeded(seed),
      world: () => ({ indexed: new Set() }),
      workers: [
        async ({ kv }, { signal }) => {
          for (await sleep(2000); !signal.aborted; await sleep(3000)) {
            await kv.put(`posts/${crypto.randomUUID()}`, 'text');
          }
        },
        async ({ kv }, { world, outside, signal }) => {
          const watch = kv.watch({ prefix: 'posts/' }, { initial: fixed });
          signal.addEventListener('abort', () => watch.close());
          for await (const { key } of watch) {
            const index = () => outside('index', () => world.indexed.add(key)).catch(() => null);
            while (!(await index())) await sleep(1000);
          }
        },
      ],
      async eventually(_state, { indexed }, { kv }) {
        return (await kv.list({ prefix: 'posts/' })).entries.every(({ key }) => indexed.has(key));
      },
    }),
};
