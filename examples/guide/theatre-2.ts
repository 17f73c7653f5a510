import { CommandRefused, defineStateMachine, stream, table } from 'kontiki';
import { z } from 'zod';

interface Ticket {
  seat: string;
  guest: string;
  state?: 'held' | 'sold';
}

const Order = z.object({ seat: z.string(), guest: z.string() });

export const theatre = defineStateMachine({
  tables: {
    tickets: table((ticket: Ticket) => ticket.seat, { byGuest: (ticket) => ticket.guest }),
  },
  events: { released: stream<Ticket>() },
  inputs: { sell: Order, hold: Order },
  commands: {
    sell(db, { seat, guest }, { timers }) {
      const ticket = db.tickets.get(seat);
      const isOwnHold = ticket?.state === 'held' && ticket.guest === guest;
      if (ticket && !isOwnHold) throw new CommandRefused(`${seat} is taken`);
      timers.cancel('release', seat);
      return db.tickets.put({ seat, guest, state: 'sold' });
    },
    hold(db, { seat, guest }, { timers }) {
      if (db.tickets.get(seat)) throw new CommandRefused(`${seat} is taken`);
      timers.set('release', seat, 600_000);
      return db.tickets.put({ seat, guest, state: 'held' });
    },
  },
  timers: {
    release(db, seat, { emit }) {
      const ticket = db.tickets.get(seat);
      if (ticket) emit('released', ticket);
      db.tickets.delete(seat);
    },
  },
  queries: {
    ticketsOf(db, guest: string) {
      return db.tickets.list({ index: 'byGuest', prefix: [guest] });
    },
  },
  versions: {
    2: {
      async migrate(db) {
        for await (const ticket of db.tickets) db.tickets.put({ state: 'sold', ...ticket });
      },
    },
  },
});
