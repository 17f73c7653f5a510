import { CommandRefused, cell, defineStateMachine, type Handlers, table } from 'kontiki';

// Two versions of a bakery's orders, as a user of 0.9.0 writes them.

export interface Order {
  id: number;
  customer: string;
  state?: 'open' | 'baked';
}

const shared = {
  tables: {
    orders: table((order: Order) => order.id, { byCustomer: (order) => order.customer }),
    backfill: cell<{ cursor: string | null } | null>(null),
  },
};

const counter = {
  queries: {
    ordersOf: (db, customer: string) => db.orders.list({ index: 'byCustomer', prefix: [customer] }),
    isConverting: (db) => db.backfill.get() !== null,
    customerOf(db, id: number) {
      const order = db.orders.get(id);
      if (order === undefined) throw new CommandRefused(`there is no order ${id}`);
      return order.customer;
    },
  },
} satisfies Handlers<typeof shared>;

export const deployed = defineStateMachine({
  ...shared,
  ...counter,
  replicate: 'writes',
  commands: {
    order: (db, order: { id: number; customer: string }) => db.orders.put(order).id,
    cancel: (db, id: number) => db.orders.delete(id),
  },
});

/** Version 2 gives every order a state, two orders at a time. */
export const bakery = defineStateMachine({
  ...shared,
  ...counter,
  replicate: 'writes',
  commands: {
    order: (db, order: { id: number; customer: string }) => db.orders.put({ ...order, state: 'open' }).id,
    cancel: (db, id: number) => db.orders.delete(id),
  },
  timers: {
    convert(db, id, { timers }) {
      const { rows, cursor } = db.orders.page({ limit: 2, cursor: db.backfill.get()?.cursor ?? null });
      for (const order of rows) db.orders.put({ ...order, state: order.state ?? 'baked' });
      db.backfill.set(cursor === null ? null : { cursor });
      if (cursor !== null) timers.set('convert', id, 0);
    },
  },
  versions: {
    2: {
      migrate(db, { timers }) {
        db.backfill.set({ cursor: null });
        timers.set('convert', 'orders', new Date(0));
      },
    },
  },
});
