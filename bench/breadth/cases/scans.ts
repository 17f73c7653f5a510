// A query that adds up rows with `scan`, beside an aggregate of Postgres.
import { startPostgres } from '../baselines.ts';
import { MODULE, machine } from '../definitions/ledger.ts';
import { definitionFeature, eachInterface } from '../interfaces.ts';
import { amount, type Case, compare } from '../measure.ts';
import { type Order, order, range } from '../orders.ts';
import { insertOrders, ORDERS_TABLE } from '../postgres-orders.ts';

const ROWS = 50_000;
const BATCH = 2000;

async function fill(put: (rows: readonly Order[]) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < ROWS; from += BATCH) await put(range(BATCH, from).map(order));
}

export async function* timeCase(): Case {
  const client = await startPostgres(ORDERS_TABLE);
  if (client !== null) {
    await fill((rows) => insertOrders(client, rows));
    await client.query('VACUUM ANALYZE orders');
  }
  for await (const { via, api } of eachInterface(definitionFeature(MODULE, machine))) {
    const ledger = machine.bind(api);
    await fill((rows) => ledger.put(rows));
    for (const size of [100, ROWS])
      yield* compare(
        {
          operation: 'A query sums rows with `scan`',
          via,
          input: amount(size, 'rows'),
          baseline: 'Postgres',
        },
        { run: () => ledger.sum(size) },
        client && { run: () => client.query('SELECT sum(total) FROM orders WHERE id < $1', [size]) },
      );
  }
}
