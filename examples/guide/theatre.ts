import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { z } from 'zod';

interface Ticket {
  seat: string;
  guest: string;
}

const Order = z.object({ seat: z.string(), guest: z.string() });

export const theatre = defineStateMachine({
  tables: {
    // The first function returns the key of a row. The others are indexes.
    tickets: table((ticket: Ticket) => ticket.seat, { byGuest: (ticket) => ticket.guest }),
  },
  inputs: { sell: Order },
  commands: {
    sell(db, { seat, guest }) {
      if (db.tickets.get(seat)) throw new CommandRefused(`${seat} is taken`);
      return db.tickets.put({ seat, guest });
    },
  },
  queries: {
    ticketsOf(db, guest: string) {
      return db.tickets.list({ index: 'byGuest', prefix: [guest] });
    },
  },
});
