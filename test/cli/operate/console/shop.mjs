// The application that the console's tests look at. As a program, it runs one member.
import { CommandRefused, cell, defineStateMachine, queue, table } from 'kontiki';
import { start } from 'kontiki/service';

export const machine = defineStateMachine({
  tables: {
    orders: table((order) => order.id, { byCustomer: (order) => order.customer }),
    taxRate: cell(0.19),
    mail: queue({ attemptsMax: 1 }),
    invoices: queue({ attemptsMax: 1, groupConcurrency: 2 }),
  },
  commands: {
    placeOrders(db, orders) {
      for (const order of orders) db.orders.put(order);
    },
    ship(db, id) {
      const order = db.orders.get(id);
      if (order === undefined) throw new CommandRefused('no such order');
      db.orders.put({ ...order, status: 'shipped' });
    },
    enqueue(db, [name, tasks]) {
      for (const { payload, ...options } of tasks) db[name].add(payload, options);
    },
  },
  queries: {
    order: (db, id) => db.orders.get(id),
    task: (db, id) => db.mail.get(id),
  },
});

if (import.meta.main) await start({ module: { machine }, thread: 'main', handleSignals: true });
