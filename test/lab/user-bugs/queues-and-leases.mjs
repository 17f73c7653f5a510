import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import axios from 'axios';
import got from 'got';
import Stripe from 'stripe';
import { CommandRefused, cell, defineStateMachine, queue, seeded, simulate, table } from './build.mjs';

const IDS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const byId = () => table((row) => row.id);

/** Starts the workers, calls `add` every two seconds, and waits until `eventually` holds. */
function check(seed, machine, { world = () => ({}), workers = 2, worker, fetch, add, always, eventually }) {
  return simulate({ stateMachine: machine, ...seeded(seed), ...(fetch && { fetch }) }, async (cluster) => {
    const shared = world();
    for (let count = 0; count < workers; count += 1) cluster.worker(worker, shared);
    if (always) cluster.always((db) => always(db, shared));
    const api = machine.bind(cluster.client());
    for (const [index, id] of IDS.entries()) {
      await cluster.sleep(2000);
      await add?.(api, id, index + 1);
    }
    await cluster.sleep(3000);
    await cluster.eventually((db) => eventually(db, shared));
  });
}

/** A queue with one task for each call of `add`. */
const todoList = (options) =>
  defineStateMachine({
    tables: { todo: queue(options) },
    commands: { add: (db, { payload, ...rest }) => void db.todo.add(payload, rest) },
  });

export const bugs = {
  // Stripe: the key is stable, but the parameters hold the date. Stripe refuses the repetition, and the paid order counts as failed.
  'date-in-keyed-request': (fixed, seed) => {
    const machine = defineStateMachine({
      tables: { orders: byId(), charges: queue() },
      commands: {
        order(db, id) {
          db.orders.put({ id, status: 'open' });
          db.charges.add(id);
        },
        settle(db, status) {
          const task = db.charges.current();
          db.orders.put({ id: task.payload, status });
          db.charges.delete(task.id);
        },
      },
    });
    return check(seed, machine, {
      world: () => ({ requests: new Map(), paid: [] }),
      async fetch(request, { requests, paid }) {
        const [key, body] = [request.headers.get('idempotency-key'), await request.text()];
        if (!requests.has(key)) {
          requests.set(key, body);
          paid.push(new URLSearchParams(body).get('metadata[order]'));
        }
        if (requests.get(key) === body) return Response.json({ id: `pi_${key}`, status: 'succeeded' });
        const error = { type: 'idempotency_error', message: 'The key was used with other parameters.' };
        return Response.json({ error }, { status: 400 });
      },
      worker(cluster, { signal }) {
        const stripe = new Stripe('sk_test_example', { host: 'stripe.test' });
        return machine.bind(cluster.machine()).charges.work(
          async (task) => {
            const metadata = { order: task.payload, ...(!fixed && { chargedAt: new Date().toISOString() }) };
            let status = 'paid';
            try {
              await stripe.paymentIntents.create(
                { amount: 500, currency: 'eur', confirm: true, metadata },
                { idempotencyKey: task.id },
              );
            } catch (error) {
              if (error.statusCode !== 400 && error.statusCode !== 402) throw error;
              status = 'failed';
            }
            await machine.bind(task).settle(status);
          },
          { signal },
        );
      },
      add: (api, id) => api.order(id),
      always: (_db, { paid }) => new Set(paid).size === paid.length,
      eventually: (db, { paid }) =>
        IDS.every((id) => db.orders.get(id).status === 'paid' && paid.includes(id)),
    });
  },

  // axios: a task creates an account and gives it a seat. It takes a 409 for the account as proof that both steps are done.
  'conflict-skips-second-step': (fixed, seed) => {
    const machine = todoList();
    return check(seed, machine, {
      world: () => ({ accounts: new Set(), seats: new Set() }),
      async fetch(request, { accounts, seats }) {
        const { name } = await request.json();
        const records = request.url.endsWith('/accounts') ? accounts : seats;
        if (records.has(name)) return Response.json({ error: 'exists' }, { status: 409 });
        records.add(name);
        return Response.json({ name }, { status: 201 });
      },
      worker(cluster, { signal }) {
        const crm = axios.create({
          baseURL: 'https://crm.test',
          timeout: 5000,
          proxy: false,
          validateStatus: (status) => status === 201 || status === 409,
        });
        return machine.bind(cluster.machine()).todo.work(
          async ({ payload: name, signal }) => {
            const { status } = await crm.post('/accounts', { name }, { signal });
            if (!fixed && status === 409) return;
            await crm.post('/seats', { name }, { signal });
          },
          { signal },
        );
      },
      add: (api, id) => api.add({ payload: id }),
      eventually: (_db, { seats }) => seats.size === IDS.length,
    });
  },

  // got: an ordered queue publishes prices with a plain PUT. A request that has timed out can still overwrite a later price.
  'late-put-overwrites': (fixed, seed) => {
    const machine = todoList({ ordered: true });
    return check(seed, machine, {
      world: () => ({ shown: [0], token: 0 }),
      async fetch(request, world) {
        const { price, token } = await request.json();
        if (token !== undefined && token < world.token) return new Response('outdated', { status: 412 });
        world.token = token ?? world.token;
        world.shown.push(price);
        return Response.json({});
      },
      worker: (cluster, { signal }) =>
        machine.bind(cluster.machine()).todo.work(
          async ({ payload: price, token, signal }) => {
            const json = { price, ...(fixed && { token }) };
            await got.put('https://catalog.test/prices/tea', { json, signal, timeout: { request: 3000 } });
          },
          { signal },
        ),
      add: (api, _id, price) => api.add({ payload: price, group: 'tea' }),
      always: (_db, { shown }) => assert(shown.at(-1) >= (shown.at(-2) ?? 0), 'an old price came back'),
      eventually: (_db, { shown }) => shown.at(-1) === IDS.length,
    });
  },

  // Changes of stock are added under the id of their product, so one replaces another that still waits.
  'id-replaces-a-change': (fixed, seed) => {
    const machine = todoList();
    return check(seed, machine, {
      world: () => ({ booked: new Map() }),
      worker: (cluster, { world, outside, signal }) =>
        machine.bind(cluster.machine()).todo.work(
          async ({ payload: { sale, units } }) => {
            await outside('warehouse', () => void world.booked.set(sale, units));
          },
          { signal },
        ),
      add: (api, sale) => api.add({ payload: { sale, units: 1 }, id: fixed ? sale : 'tea' }),
      eventually: (_db, { booked }) => booked.size === IDS.length,
    });
  },

  // A task leaves its loop over the recipients when the process shuts down, and so counts as done.
  'shutdown-ends-the-loop': (fixed, seed) => {
    const machine = todoList();
    const readers = ['ada', 'bob', 'cy'];
    return check(seed, machine, {
      world: () => ({ sent: new Set() }),
      worker: (cluster, { world, outside, signal }) =>
        machine.bind(cluster.machine()).todo.work(
          async (task) => {
            for (const reader of readers) {
              if (fixed) task.signal.throwIfAborted();
              else if (signal.aborted) break;
              await outside('mail', () => void world.sent.add(`${task.payload}/${reader}`));
            }
          },
          { signal },
        ),
      add: (api, id) => api.add({ payload: id }),
      eventually: (_db, { sent }) => sent.size === IDS.length * readers.length,
    });
  },

  // An import discards its partial output only if `attempt` is above 1, but an attempt that a deploy ends does not count.
  'first-attempt-starts-clean': (fixed, seed) => {
    const pages = [1, 2, 3, 4];
    const machine = defineStateMachine({
      tables: { files: byId(), imports: queue() },
      commands: {
        upload(db, id) {
          db.files.put({ id, pages: [] });
          db.imports.add(id);
        },
        discard: (db) => void db.files.put({ id: db.imports.current().payload, pages: [] }),
        append(db, page) {
          const file = db.files.get(db.imports.current().payload);
          db.files.put({ ...file, pages: [...file.pages, page] });
        },
      },
    });
    return check(seed, machine, {
      worker: (cluster, { signal }) =>
        machine.bind(cluster.machine()).imports.work(
          async (task) => {
            if (fixed || task.attempt > 1) await machine.bind(task).discard();
            for (const page of pages) {
              await sleep(2000, undefined, { signal: task.signal }); // The source allows one page in two seconds.
              await machine.bind(task).append(page);
            }
          },
          { signal, concurrency: 4 },
        ),
      add: (api, id) => api.upload(id),
      always: (db) => db.files.list().every((file) => new Set(file.pages).size === file.pages.length),
      eventually: (db) => db.imports.size === 0 && db.files.list().every((file) => file.pages.length === 4),
    });
  },

  // A campaign counts down in `taskEnded`, although `succeeded` can follow `dead` for one task.
  'task-ends-twice': (fixed, seed) => {
    const machine = defineStateMachine({
      tables: { open: cell(0), ended: byId(), texts: queue({ attemptsMax: 1 }) },
      commands: {
        text(db, id) {
          db.open.set(db.open.get() + 1);
          db.texts.add(id);
        },
      },
      taskEnded(db, { task }) {
        if (fixed && db.ended.get(task.id)) return;
        db.ended.put({ id: task.id });
        db.open.set(db.open.get() - 1);
      },
    });
    return check(seed, machine, {
      world: () => ({ sent: [] }),
      worker: (cluster, { world, outside, signal }) =>
        machine
          .bind(cluster.machine())
          .texts.work(({ payload }) => outside('sms', () => void world.sent.push(payload)), { signal }),
      add: (api, id) => api.text(id),
      always: (db) => db.open.get() >= 0,
      eventually: (db) => db.open.get() === 0 && db.ended.size === IDS.length,
    });
  },

  // A standby loads the last invoice number before it waits for the lease, and goes on from there when it takes over.
  'loaded-before-the-lease': (fixed, seed) => {
    const machine = defineStateMachine({
      tables: { owner: cell(null), numbers: cell([]) },
      commands: {
        take(db, _input, { lease }) {
          if (db.owner.get() === null) db.owner.set(lease);
          return db.owner.get() === lease;
        },
        issue(db, number, { lease }) {
          if (db.owner.get() !== lease) throw new CommandRefused('not the owner');
          db.numbers.set([...db.numbers.get(), number]);
        },
      },
      leaseEnded(db, lease) {
        if (db.owner.get() === lease) db.owner.set(null);
      },
      queries: { last: (db) => db.numbers.get().at(-1) ?? 0 },
    });
    return check(seed, machine, {
      async worker(cluster, { signal }) {
        await using lease = await machine.lease(cluster.machine(), { ttlMs: 5000 });
        const api = machine.bind(lease);
        let last = await api.last();
        while (!signal.aborted && !(await api.take())) await sleep(1000);
        if (fixed) last = await api.last();
        for (; !signal.aborted; await sleep(1000)) await api.issue(++last);
      },
      always: (db) => db.numbers.get().every((number, index) => number === index + 1),
      eventually: (db) => db.numbers.get().length >= 10,
    });
  },

  // Needs a failover: a worker names each file after the tenth of a second in which its task was added. Timers that an election has delayed fire together.
  'late-timers-share-a-name': (fixed, seed) => {
    const parts = [1, 2, 3, 4];
    const machine = defineStateMachine({
      tables: { uploads: queue() },
      commands: {
        record(_db, id, { timers }) {
          for (const part of parts) timers.set('cut', `${id}${part}`, 500 * part);
        },
      },
      timers: { cut: (db, segment, { stamp }) => void db.uploads.add({ segment, at: stamp.time }) },
    });
    return check(seed, machine, {
      world: () => ({ files: new Map() }),
      worker: (cluster, { world, outside, signal }) =>
        machine.bind(cluster.machine()).uploads.work(
          async ({ id, payload: { segment, at } }) => {
            await outside('bucket', () => void world.files.set(fixed ? id : Math.floor(at / 100), segment));
          },
          { signal },
        ),
      add: (api, id) => api.record(id),
      eventually: (_db, { files }) => files.size === IDS.length * parts.length,
    });
  },

  // Needs a failover: the shards of a lease that ends go to a survivor, and there is none if an election outlasts all short leases.
  'no-heir-for-the-shards': (fixed, seed) => {
    const shards = ['s1', 's2', 's3'];
    const machine = defineStateMachine({
      tables: { members: byId(), shards: byId() },
      commands: {
        join(db, _input, { lease }) {
          db.members.put({ id: lease });
          for (const id of shards) {
            const shard = db.shards.get(id);
            if (!shard || (fixed && shard.owner === null)) db.shards.put({ id, owner: lease });
          }
        },
      },
      leaseEnded(db, lease) {
        db.members.delete(lease);
        const heir = db.members.list({ limit: 1 })[0]?.id ?? null;
        for (const { id, owner } of db.shards.list()) if (owner === lease) db.shards.put({ id, owner: heir });
      },
      queries: { owned: (db, lease) => db.shards.list().filter(({ owner }) => owner === lease) },
    });
    return check(seed, machine, {
      workers: 3,
      world: () => ({ polled: new Set() }),
      async worker(cluster, { world, outside, signal }) {
        await using lease = await machine.lease(cluster.machine(), { ttlMs: 1000 });
        const api = machine.bind(lease);
        await api.join();
        for (; !signal.aborted; await sleep(500)) {
          for (const { id } of await api.owned(lease.id))
            await outside('poll', () => void world.polled.add(id));
        }
      },
      eventually: (db, { polled }) =>
        shards.every((id) => polled.has(id) && db.shards.get(id).owner !== null),
    });
  },
};
