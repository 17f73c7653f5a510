// Twelve small applications, each with one typical bug (`isFixed` false) and without it. They were written before the search first ran.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceUnderFaultsOptions } from 'kontiki/lab';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';

export type Example = (isFixed: boolean) => ServiceUnderFaultsOptions<unknown[], number>;

/** Handles a request about every two seconds. */
async function serve(signal: AbortSignal, handle: () => Promise<unknown>): Promise<void> {
  for (;;) {
    await sleep(Math.random() * 4000, null, { signal });
    await handle();
  }
}

function assertUnique(values: readonly unknown[]): void {
  assert.equal(
    values.find((value, position) => values.indexOf(value) < position),
    undefined,
    'a value occurs twice',
  );
}

const world = (): unknown[] => [];
const unique = { world, check: (_cluster: unknown, values: unknown[]) => assertUnique(values) };

export const applications = {
  'a write under a lock has no fence': (isFixed) => ({
    ...unique,
    app: ({ locks, kv }, { world, signal }) =>
      serve(signal, () =>
        locks.request('invoice', async (lock) => {
          const number = ((await kv.get('last'))?.value ?? 0) + 1;
          lock.signal.throwIfAborted();
          await kv.put('last', number, isFixed ? { ifLock: lock } : {});
          world.push(number);
        }),
      ),
  }),

  'a daily job is not idempotent': (isFixed) => ({
    world,
    app: ({ jobs }, { world, outside }) =>
      jobs.schedule('billing', '0 3 * * *', ({ scheduledFor }) => {
        const key = isFixed ? scheduledFor.toISOString() : randomUUID();
        return outside('charge', () => world.includes(key) || world.push(key));
      }),
    check: (_cluster, charges) => assert.equal(charges.length, 1),
  }),

  'a job is marked as done before its work': (isFixed) => ({
    world,
    app: ({ jobs, kv }, { world, outside }) =>
      jobs.schedule('report', '0 * * * *', async ({ scheduledFor }) => {
        const key = `sent/${scheduledFor.getTime()}`;
        if (await kv.get(key)) return;
        if (!isFixed) await kv.put(key, 1);
        await outside('mail', () => world.push(key));
        if (isFixed) await kv.put(key, 1);
      }),
    check: (_cluster, mails) => assert(mails.length > 0, 'the report was not sent'),
  }),

  'a counter is read and then written': (isFixed) => ({
    ...unique,
    app: ({ kv }, { world, signal }) =>
      serve(signal, async () => {
        if (isFixed) return world.push(await kv.update('last', (last = 0) => last + 1));
        const number = ((await kv.get('last'))?.value ?? 0) + 1;
        await kv.put('last', number);
        return world.push(number);
      }),
  }),

  'a command is repeated after an unknown outcome': (isFixed) => ({
    module: {
      machine() {
        const orders: string[] = [];
        const apply = (order: string) => (isFixed && orders.includes(order)) || orders.push(order);
        return { stateMachine: { apply, query: () => orders } };
      },
    },
    app: (cluster, { signal }) =>
      serve(signal, () => {
        const order = randomUUID();
        const place = () => cluster.machine().propose(order);
        return place().catch(place);
      }),
    check: async (cluster) => assertUnique((await cluster.machine().read(null)) as string[]),
  }),

  'a payment is retried with a new idempotency key': (isFixed) => ({
    world,
    app: (_cluster, { world, outside, signal }) =>
      serve(signal, () => {
        const order = randomUUID();
        const pay = () => {
          const payment = `${order} ${isFixed ? order : randomUUID()}`;
          return outside('pay', () => world.includes(payment) || world.push(payment));
        };
        return pay().catch(pay);
      }),
    check: (_cluster, payments) => assertUnique(payments.map((payment) => String(payment).split(' ')[0])),
  }),

  'a transfer is two SQL statements': (isFixed) => ({
    sql: {
      driver,
      migrations: ['CREATE TABLE accounts (id, balance); INSERT INTO accounts VALUES (1, 0), (2, 0)'],
    },
    app: ({ sql }, { signal }) =>
      serve(signal, async () => {
        const statements = [
          'UPDATE accounts SET balance = balance - 5 WHERE id = 1',
          'UPDATE accounts SET balance = balance + 5 WHERE id = 2',
        ];
        if (isFixed) await sql.batch(statements);
        else for (const statement of statements) await sql.execute(statement);
      }),
    check: async ({ sql }) =>
      assert.equal((await sql.execute('SELECT sum(balance) FROM accounts')).rows[0]?.[0], 0),
  }),

  'an elected worker ignores the end of its leadership': (isFixed) => ({
    world,
    async app({ elections, id }, { world, outside, signal }) {
      for (;;) {
        const leadership = await elections.campaign('importer', id, { signal });
        while (!(isFixed ? leadership.signal : signal).aborted) {
          await outside('import', () => world.push(leadership.token));
          await sleep(1000, null, { signal });
        }
      }
    },
    check(_cluster, world) {
      // One late request of each former leader cannot be avoided.
      const tokens = world as number[];
      assertUnique(tokens.filter((token, position) => token < Math.max(...tokens.slice(0, position))));
    },
  }),

  'an instance does not register again after losing its lease': (isFixed) => ({
    async app({ leases, kv, id }, { signal }) {
      do {
        const lease = await leases.grant();
        await kv.put(`instances/${id}`, 1, { lease });
        while (!lease.signal.aborted) await sleep(500, null, { signal });
      } while (isFixed);
    },
    check: async ({ kv }) => assert.equal((await kv.list({ prefix: 'instances/' })).entries.length, 3),
  }),

  'updates are ordered by the clocks of the instances': (isFixed) => ({
    world,
    app: ({ kv }, { world, outside, signal }) =>
      serve(signal, async () => {
        const earlier = Math.max(0, ...(world as number[]));
        const { revision } = await kv.put('price', 5);
        const version = isFixed ? revision : Date.now();
        await outside('index', () => {
          assert(version > earlier, 'the search index dropped a newer update');
          world.push(version);
        });
      }),
  }),

  'a counter is kept in a variable of a module': (isFixed) => ({
    ...unique,
    app: new URL(isFixed ? 'modules/stored-tickets.mjs' : 'modules/tickets.mjs', import.meta.url),
  }),

  'a release uses a column before all members have its migration': (isFixed) => {
    const migrations = ['CREATE TABLE users (name)', 'ALTER TABLE users ADD COLUMN email'];
    const insert = "INSERT INTO users (name) VALUES ('Ada')";
    return {
      previous: {
        sql: { driver, migrations: migrations.slice(0, 1) },
        app: ({ sql }, { signal }) => serve(signal, () => sql.execute(insert)),
      },
      sql: { driver, migrations },
      app: ({ sql }, { signal }) =>
        serve(signal, async () => {
          const hasColumn =
            !isFixed || (await sql.execute('SELECT * FROM users LIMIT 1')).columns.includes('email');
          await sql.execute(hasColumn ? "INSERT INTO users VALUES ('Ada', 'ada@example.com')" : insert);
        }),
    };
  },
} satisfies Record<string, Example>;
