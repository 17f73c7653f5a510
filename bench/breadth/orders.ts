// The rows that the cases store, in Kontiki and in the baselines.
import { createRequire } from 'node:module';
import { sqliteDriverName } from '../support/sqlite-driver.ts';

export interface Order {
  readonly id: number;
  readonly customer: string;
  readonly email: string;
  readonly status: string;
  readonly total: number;
  readonly createdAt: Date;
  readonly tags: readonly string[];
  readonly note: string;
}

export const DRIVER = createRequire(import.meta.url).resolve(sqliteDriverName);

export const SCHEMA = `
  CREATE TABLE orders (id INTEGER PRIMARY KEY, customer TEXT, email TEXT, status TEXT, total REAL, createdAt BIGINT, tags TEXT, note TEXT);
  CREATE INDEX byCustomer ON orders (customer);
  CREATE INDEX byStatus ON orders (status, total);
  CREATE TABLE blobs (id INTEGER PRIMARY KEY, version INTEGER, bytes BYTEA);`;

export const SQL_OPTIONS = { driver: DRIVER, migrations: [SCHEMA] };

export function order(id: number): Order {
  return {
    id,
    customer: `c${(id * 7919) % 5000}`,
    email: `user${id}@example.com`,
    status: ['open', 'paid', 'sent'][id % 3] as string,
    total: ((id * 104_729) % 100_000) / 100,
    createdAt: new Date(1.8e12 + id * 1001),
    tags: ['web', `t${id % 7}`],
    note: `Please leave the parcel at the door of flat ${id % 90}`,
  };
}

/** Returns the values of an order for SQL, without its id. */
export function columnsOf(id: number): (string | number)[] {
  const { customer, email, status, total, createdAt, tags, note } = order(id);
  return [customer, email, status, total, createdAt.getTime(), JSON.stringify(tags), note];
}

/** Returns a statement that adds `count` orders to a table in SQLite. */
export function fillStatement(count: number): string {
  return `WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ${count})
    INSERT INTO orders SELECT NULL, 'c' || (id * 7919 % 5000), 'user' || id || '@example.com', 's' || (id % 3), id * 104729 % 100000 / 100.0,
      1800000000000 + id * 1001, '["web"]', 'Please leave the parcel at the door of flat ' || (id % 90) FROM ids`;
}

export function range(length: number, from = 0): number[] {
  return Array.from({ length }, (_, at) => from + at);
}
