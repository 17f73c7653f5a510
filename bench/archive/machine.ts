import { defineStateMachine, table, unique } from 'kontiki';

export interface Order {
  readonly id: number;
  readonly code: string;
  readonly version: number;
  readonly note: string;
}

export const orderOf = (id: number, version: number): Order => ({
  id,
  code: `order-${id}`,
  version,
  note: 'n'.repeat(60),
});

export const MODULE = import.meta.url;

export const machine = defineStateMachine({
  tables: {
    orders: table((order: Order) => order.id),
    drafts: table((order: Order) => order.id, { byCode: unique((order: Order) => order.code) }),
  },
  commands: {
    save: (db, order: Order) => void db.orders.put(order),
    fill(db, [name, from, to]: ['orders' | 'drafts', number, number]) {
      for (let id = from; id < to; id += 1) db[name].put(orderOf(id, 0));
    },
    dropDrafts: (db) => db.drafts.clear(),
  },
  queries: { drafts: (db) => db.drafts.count() },
});
