// The tables, watches and events of a definition, beside Postgres.
import type pg from 'pg';
import { type Application, MODULE, machine } from '../application.ts';
import { startPostgres } from '../baselines.ts';
import { definitionFeature, eachInterface } from '../interfaces.ts';
import { amount, type Case, compare, type Work } from '../measure.ts';
import { order, range } from '../orders.ts';
import { insertOrders, ORDERS_TABLE } from '../postgres-orders.ts';

/** The number of rows in the table, and of events in the stream. */
const ROWS = 10_000;
const BATCH = 2000;

const SCHEMA = `
  ${ORDERS_TABLE}
  CREATE INDEX ON orders (customer);
  CREATE INDEX ON orders (status, total);
  CREATE TABLE documents (id INTEGER PRIMARY KEY, document json);
  ALTER TABLE documents ALTER document SET STORAGE EXTERNAL;`;

interface Operation {
  readonly operation: string;
  readonly sizes: readonly number[];
  readonly unit: string;
  own(app: Application, size: number): Work;
  postgres(client: pg.Client, size: number): Work;
}

const newOrders = (call: number, size: number) => range(size, ROWS + call * BATCH).map(order);
const update = (client: pg.Client, size: number, call: number): Promise<unknown> =>
  client.query('UPDATE orders SET note = $1 WHERE id < $2', [`${call}`, size]);
const select = (client: pg.Client, size: number): Promise<unknown> =>
  client.query('SELECT * FROM orders WHERE id < $1', [size]);
const saveDocument = (client: pg.Client, version: number, body: unknown): Promise<unknown> =>
  client.query('INSERT INTO documents VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET document = $1', [
    JSON.stringify({ version, body }),
  ]);

/** Returns nested objects with about this many kilobytes of JSON. */
function bodyOf(kilobytes: number): object[] {
  return range(6 * kilobytes).map((at) => ({
    id: `block-${at}`,
    type: 'paragraph',
    style: { bold: false, size: 12 },
    children: [{ text: `Sentence number ${at} of this long document.`, marks: ['a'] }],
  }));
}

const OPERATIONS: readonly Operation[] = [
  {
    operation: 'A query returns rows',
    sizes: [100, ROWS],
    unit: 'rows',
    own: (app, size) => ({ run: () => app.list(size) }),
    postgres: (client, size) => ({ run: () => select(client, size) }),
  },
  {
    operation: 'A command adds rows',
    sizes: [10, BATCH],
    unit: 'rows',
    own: (app, size) => ({
      run: (call) => app.put(newOrders(call, size)),
      async finish() {
        while ((await app.trim(ROWS)) > 0);
      },
    }),
    postgres: (client, size) => ({
      run: (call) => insertOrders(client, newOrders(call, size)),
      finish: () => client.query('DELETE FROM orders WHERE id >= $1', [ROWS]),
    }),
  },
  {
    operation: 'A command updates rows',
    sizes: [10, BATCH],
    unit: 'rows',
    own: (app, limit) => ({ run: (call) => app.annotate({ limit, note: `${call}` }) }),
    postgres: (client, size) => ({ run: (call) => update(client, size, call) }),
  },
  {
    operation: 'A command puts a nested row',
    sizes: [1, 100],
    unit: 'kB',
    own(app, size) {
      const body = bodyOf(size);
      return { run: (version) => app.save({ id: 1, version, body }) };
    },
    postgres(client, size) {
      const body = bodyOf(size);
      return { run: (version) => saveDocument(client, version, body) };
    },
  },
  {
    operation: 'A write reaches a watch',
    sizes: [50, 5000],
    unit: 'rows',
    own(app, size) {
      let watch: ReturnType<typeof app.list.watch>;
      return {
        async prepare() {
          watch = app.list.watch(size);
          await watch.next();
        },
        run: (call) => Promise.all([app.annotate({ limit: 1, note: `${call}` }), watch.next()]),
        finish: () => watch.return(),
      };
    },
    postgres: (client, size) => ({ run: (call) => update(client, 1, call).then(() => select(client, size)) }),
  },
  {
    operation: 'A subscription replays events',
    sizes: [50, 5000],
    unit: 'events',
    own: (app, size) => ({
      async run() {
        for await (const { cursor } of app.changed.subscribe({ after: ROWS - size }))
          if (cursor.sequence === ROWS) break;
      },
    }),
    postgres: (client, size) => ({ run: () => select(client, size) }),
  },
];

export async function* timeCase(): Case {
  const client = await startPostgres(SCHEMA);
  if (client !== null) await insertOrders(client, range(ROWS).map(order));
  for await (const { via, api } of eachInterface(definitionFeature(MODULE, machine))) {
    const app = machine.bind(api);
    for (let from = 0; from < ROWS; from += BATCH) {
      await app.put(range(BATCH, from).map(order));
      await app.announce(BATCH);
    }
    for (const { operation, sizes, unit, own, postgres } of OPERATIONS)
      for (const size of sizes)
        yield* compare(
          { operation, via, input: amount(size, unit), baseline: 'Postgres' },
          own(app, size),
          client && postgres(client, size),
        );
  }
}
