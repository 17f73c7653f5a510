// Ten applications of Hono, Drizzle and `fetch`, each with one typical bug (`isFixed` false) and without it. They were
// written before the search had the faults of the outside world.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { and, eq, ne, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/libsql/web';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { Hono } from 'hono';
import { sign } from 'hono/jwt';
import type { ServiceUnderFaultsOptions } from 'kontiki/lab';
import type { Service } from 'kontiki/service';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';

interface Item {
  readonly id: string;
  readonly value?: number;
}

interface World {
  /** The records of the provider. */
  readonly received: Item[];
  /** The ids of the requests that users sent, and of those that the application confirmed. */
  readonly sent: string[];
  readonly confirmed: string[];
}

export type WebExample = (isFixed: boolean) => ServiceUnderFaultsOptions<World, number>;

const orders = sqliteTable('orders', { id: text().primaryKey(), status: text().notNull() });
const totals = sqliteTable('totals', { value: integer().notNull() });
const SCHEMA = `CREATE TABLE orders (id text PRIMARY KEY, status text NOT NULL);
  CREATE TABLE totals (value integer NOT NULL); INSERT INTO totals VALUES (0)`;

const databaseOf = (cluster: Service<number>) => drizzle({ client: cluster.sql as never });
const totalOf = async (cluster: Service<number>) =>
  (await databaseOf(cluster).select().from(totals))[0]?.value ?? 0;
const ordersWith = (cluster: Service<number>, status: string) =>
  databaseOf(cluster).select().from(orders).where(eq(orders.status, status));
const server = () => new Hono().onError((error, c) => c.text(error.message, 500));
const has = (items: readonly Item[], id: string) => items.some((item) => item.id === id);

function post(url: string, item: Item, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(url, {
    method: 'POST',
    headers,
    body: JSON.stringify(item),
    signal: AbortSignal.timeout(3000),
  });
}

function ok(response: Response): Response {
  if (!response.ok) throw new Error(`the provider answered ${response.status}`);
  return response;
}

/** Sends a request with a new id about every three seconds. */
async function load(app: Hono, { world, signal }: { world: World; signal: AbortSignal }): Promise<void> {
  for (;;) {
    await sleep(Math.random() * 6000, null, { signal });
    const id = randomUUID();
    world.sent.push(id);
    if ((await app.request(`/${id}`, { method: 'POST' })).ok) world.confirmed.push(id);
  }
}

const base = {
  sql: { driver, migrations: [SCHEMA] },
  world: (): World => ({ received: [], sent: [], confirmed: [] }),
  /** A provider that ignores a repeated id. */
  async fetch(request: Request, { received }: World) {
    const item = (await request.json()) as Item;
    if (!has(received, item.id)) received.push(item);
    return Response.json(item);
  },
};

export const webApplications = {
  'the status of a response is not checked': (isFixed) => ({
    ...base,
    app(cluster, context) {
      const db = databaseOf(cluster);
      const app = server().post('/:id', async (c) => {
        const id = c.req.param('id');
        await db.insert(orders).values({ id, status: 'new' });
        const response = await post('https://pay.test/charges', { id });
        if (isFixed) ok(response);
        await db.update(orders).set({ status: 'paid' }).where(eq(orders.id, id));
        return c.json({ id });
      });
      return load(app, context);
    },
    async check(cluster, { received }) {
      for (const { id } of await ordersWith(cluster, 'paid'))
        assert(has(received, id), `order ${id} was not charged`);
    },
  }),

  'a payout that timed out is recorded as failed': (isFixed) => ({
    ...base,
    app(cluster, context) {
      const db = databaseOf(cluster);
      const app = server().post('/:id', async (c) => {
        const id = c.req.param('id');
        const status = await post('https://bank.test/payouts', { id })
          .then(ok)
          .then(
            () => 'paid',
            () => (isFixed ? 'unknown' : 'failed'),
          );
        await db.insert(orders).values({ id, status });
        return c.json({ status });
      });
      return load(app, context);
    },
    async check(cluster, { received }) {
      for (const { id } of await ordersWith(cluster, 'failed'))
        assert(!has(received, id), 'a failed payout was paid');
    },
  }),

  'a confirmation is retried only in memory': (isFixed) => ({
    ...base,
    async app(cluster, context) {
      const db = databaseOf(cluster);
      const confirm = async (id: string) => {
        while (!(await post('https://mail.test/send', { id }).catch(() => null))?.ok) await sleep(1000);
        await db.update(orders).set({ status: 'mailed' }).where(eq(orders.id, id));
      };
      const app = server().post('/:id', async (c) => {
        const id = c.req.param('id');
        await db.insert(orders).values({ id, status: 'new' });
        confirm(id).catch(() => {});
        return c.json({ id });
      });
      if (isFixed) for (const { id } of await ordersWith(cluster, 'new')) await confirm(id);
      return load(app, context);
    },
    check(_cluster, { confirmed, received }) {
      for (const id of confirmed) assert(has(received, id), `order ${id} got no mail`);
    },
  }),

  'a webhook is marked as seen outside its transaction': (isFixed) => ({
    ...base,
    app(cluster, context) {
      const db = databaseOf(cluster);
      const app = server().post('/:id', async (c) => {
        const id = c.req.param('id');
        ok(await post('https://pay.test/verify', { id }));
        const credit = async (tx: Pick<typeof db, 'insert' | 'update'>) => {
          const added = await tx
            .insert(orders)
            .values({ id, status: 'seen' })
            .onConflictDoNothing()
            .returning();
          if (added.length > 0) await tx.update(totals).set({ value: sql`${totals.value} + 1` });
        };
        await (isFixed ? db.transaction(credit) : credit(db));
        return c.body(null, 204);
      });
      return load(app, context);
    },
    check: async (cluster) =>
      assert.equal(await totalOf(cluster), (await ordersWith(cluster, 'seen')).length),
  }),

  'an outbox never takes back the rows that it has claimed': (isFixed) => ({
    ...base,
    app(cluster, context) {
      const db = databaseOf(cluster);
      cluster.jobs.schedule('outbox', 3000, async () => {
        const isDue = isFixed ? ne(orders.status, 'sent') : eq(orders.status, 'new');
        for (const { id } of await db.update(orders).set({ status: 'sending' }).where(isDue).returning()) {
          const response = await post('https://warehouse.test/shipments', { id }).catch(() => null);
          await db
            .update(orders)
            .set({ status: response?.ok ? 'sent' : 'new' })
            .where(eq(orders.id, id));
        }
      });
      const app = server().post('/:id', async (c) => {
        await db.insert(orders).values({ id: c.req.param('id'), status: 'new' });
        return c.body(null, 202);
      });
      return load(app, context);
    },
    check: async (cluster) => assert.deepEqual(await ordersWith(cluster, 'sending'), []),
  }),

  'a search index is updated without a version': (isFixed) => ({
    ...base,
    async fetch(request, { received }) {
      const item = (await request.json()) as Item;
      const version = request.headers.get('version');
      if (version === null || Number(version) > (received.at(-1)?.value ?? 0)) received.push(item);
      return new Response(null, { status: 204 });
    },
    app(cluster, context) {
      const db = databaseOf(cluster);
      const app = server().post('/:id', (c) =>
        cluster.locks.request('likes', { timeoutMs: 5000 }, async (lock) => {
          const [row] = await db
            .update(totals)
            .set({ value: sql`${totals.value} + 1` })
            .returning();
          const value = row?.value ?? 0;
          lock.signal.throwIfAborted();
          ok(
            await post(
              'https://search.test/posts/1',
              { id: '1', value },
              isFixed ? { version: `${value}` } : {},
            ),
          );
          return c.json({ value });
        }),
      );
      return load(app, context);
    },
    check(_cluster, { received }) {
      const values = received.map(({ value = 0 }) => value);
      assert(
        values.every((value, at) => value >= (values[at - 1] ?? 0)),
        'the index went back',
      );
    },
  }),

  'a retry looks for the first attempt instead of sending a key': (isFixed) => ({
    ...base,
    async fetch(request, { received }) {
      if (request.method === 'GET')
        return Response.json(has(received, new URL(request.url).searchParams.get('order') ?? ''));
      const item = (await request.json()) as Item;
      if (!(request.headers.has('idempotency-key') && has(received, item.id))) received.push(item);
      return Response.json(item, { status: 201 });
    },
    app(cluster, context) {
      const db = databaseOf(cluster);
      const app = server().post('/:id', async (c) => {
        const id = c.req.param('id');
        const buy = () =>
          post('https://post.test/labels', { id }, isFixed ? { 'idempotency-key': id } : {}).then(ok);
        try {
          await buy();
        } catch {
          if (!(await ok(await fetch(`https://post.test/labels?order=${id}`)).json())) await buy();
        }
        await db.insert(orders).values({ id, status: 'labelled' });
        return c.json({ id });
      });
      return load(app, context);
    },
    check: (_cluster, { received }) =>
      assert.equal(new Set(received.map(({ id }) => id)).size, received.length),
  }),

  'a lock alone guards a row': (isFixed) => ({
    ...base,
    app(cluster, context) {
      const db = databaseOf(cluster);
      const app = server().post('/:id', (c) =>
        cluster.locks.request('seats', { timeoutMs: 5000 }, async () => {
          const sold = await totalOf(cluster);
          const { rowsAffected } = await db
            .update(totals)
            .set({ value: sold + 1 })
            .where(and(isFixed ? eq(totals.value, sold) : undefined));
          if (rowsAffected === 0) return c.text('try again', 409);
          ok(await post('https://tickets.test/print', { id: c.req.param('id'), value: sold + 1 }));
          return c.text('booked');
        }),
      );
      return load(app, context);
    },
    check: (_cluster, { received }) =>
      assert(new Set(received.map(({ value }) => value)).size === received.length, 'a seat was sold twice'),
  }),

  'a failed request for a token stays in the cache': (isFixed) => ({
    ...base,
    async app(cluster, context) {
      const db = databaseOf(cluster);
      let token: Promise<string> | null = null;
      const logIn = async () => {
        const id = await sign({ sub: cluster.id }, 'secret');
        return ok(await post('https://crm.test/token', { id })).text();
      };
      const app = server().post('/:id', async (c) => {
        const id = c.req.param('id');
        token ??= logIn().catch((error) => {
          if (isFixed) token = null;
          throw error;
        });
        ok(await post('https://crm.test/contacts', { id }, { authorization: await token }));
        await db.insert(orders).values({ id, status: 'synced' });
        return c.json({ id });
      });
      return load(app, context);
    },
    check(_cluster, { sent, confirmed }) {
      for (const id of sent.slice(-4)) assert(confirmed.includes(id), 'requests still fail after the faults');
    },
  }),

  'an import keeps its cursor apart from its data': (isFixed) => ({
    ...base,
    fetch(request, { sent }) {
      sent.push(randomUUID());
      return Response.json(sent.slice(Number(new URL(request.url).searchParams.get('after'))));
    },
    app(cluster) {
      const db = databaseOf(cluster);
      const app = server().post('/import', async (c) => {
        const cursor = isFixed ? await totalOf(cluster) : ((await cluster.kv.get('cursor'))?.value ?? 0);
        const { length } = (await ok(
          await fetch(`https://shop.test/sales?after=${cursor}`),
        ).json()) as string[];
        await db
          .update(totals)
          .set({ value: sql`${totals.value} + ${length}` })
          .where(isFixed ? eq(totals.value, cursor) : undefined);
        if (!isFixed) await cluster.kv.put('cursor', cursor + length);
        return c.json({ length });
      });
      cluster.jobs.schedule('import', '*/5 * * * * *', async () =>
        ok(await app.request('/import', { method: 'POST' })),
      );
    },
    check: async (cluster, { sent }) =>
      assert((await totalOf(cluster)) <= sent.length, 'a sale was counted twice'),
  }),
} satisfies Record<string, WebExample>;
