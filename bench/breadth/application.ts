// The definition that the cases call.
import { defineStateMachine, stream, table } from 'kontiki';
import { type Order, order, range } from './orders.ts';

interface Document {
  readonly id: number;
  readonly version: number;
  readonly body: unknown;
}

export const machine = defineStateMachine({
  replicate: 'writes',
  tables: {
    orders: table((row: Order) => row.id, {
      byCustomer: (row) => row.customer,
      byStatus: (row) => [row.status, row.total],
    }),
    documents: table((document: Document) => document.id),
  },
  events: { changed: stream<Order>({ historyEvents: 100_000, historyBytes: 64 * 2 ** 20 }) },
  commands: {
    put(db, rows: readonly Order[]) {
      for (const row of rows) db.orders.put(row);
    },
    annotate(db, { limit, note }: { limit: number; note: string }) {
      for (const row of db.orders.list({ limit })) db.orders.put({ ...row, note });
    },
    /** Deletes some of the orders from an id on, and returns their number. */
    trim(db, from: number) {
      const rows = db.orders.list({ from, limit: 2000 });
      for (const { id } of rows) db.orders.delete(id);
      return rows.length;
    },
    save(db, document: Document) {
      db.documents.put(document);
    },
    announce(_db, count: number, { emit }) {
      for (const id of range(count)) emit('changed', order(id));
    },
  },
  queries: {
    size: (db) => db.orders.size,
    list: (db, limit: number) => db.orders.list({ limit }),
    document: (db, id: number) => db.documents.get(id),
  },
});

export type Application = ReturnType<typeof machine.bind>;

/** The value of the option `module`. */
export const MODULE = new URL(import.meta.url);
