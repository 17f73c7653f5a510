// The definition of the case `scans`.
import { defineStateMachine, table } from 'kontiki';
import type { Order } from '../orders.ts';

export const machine = defineStateMachine({
  tables: { orders: table((row: Order) => row.id) },
  commands: {
    put(db, rows: readonly Order[]) {
      for (const row of rows) db.orders.put(row);
    },
  },
  queries: {
    sum(db, limit: number) {
      let sum = 0;
      for (const { total } of db.orders.scan({ limit })) sum += total;
      return sum;
    },
  },
});

export const MODULE = new URL(import.meta.url);
