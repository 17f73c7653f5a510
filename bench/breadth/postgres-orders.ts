// The orders of a definition, as a table in Postgres.
import type pg from 'pg';
import type { Order } from './orders.ts';

export const ORDERS_TABLE =
  'CREATE TABLE orders (id BIGINT PRIMARY KEY, customer TEXT, email TEXT, status TEXT, total REAL, "createdAt" timestamptz, tags jsonb, note TEXT);';

export function insertOrders(client: pg.Client, rows: readonly Order[]): Promise<unknown> {
  return client.query('INSERT INTO orders SELECT * FROM json_populate_recordset(null::orders, $1)', [
    JSON.stringify(rows),
  ]);
}
