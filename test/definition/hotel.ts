import { CommandRefused, cell, defineStateMachine, stream, table } from 'kontiki';
import { z } from 'zod';

export interface Booking {
  id: string;
  room: string;
  nights: number;
  guests: string[];
  isPaid?: boolean;
}

const Stay = z.object({
  room: z.string(),
  nights: z.int().min(1),
  guests: z.array(z.string()).default([]),
  ttlMs: z.int().default(600_000),
});

export const hotel = defineStateMachine({
  replicate: 'commands',
  tables: {
    bookings: table((booking: Booking) => booking.id, { stay: ({ room, nights }) => [room, nights] }),
    lastId: cell(0),
  },
  events: { changed: stream<Booking>() },
  inputs: { hold: Stay, byRoom: z.string() },
  commands: {
    hold(db, { ttlMs, ...stay }, { timers, emit }) {
      const booking = db.bookings.put({ id: `b${db.lastId.set(db.lastId.get() + 1)}`, ...stay });
      timers.set('expire', booking.id, ttlMs);
      emit('changed', booking, { keys: [booking.room] });
      if (db.bookings.list({ index: 'stay', prefix: [stay.room] }).length > 1)
        throw new CommandRefused(`${stay.room} is taken`, { room: stay.room, since: new Date(5) });
      return booking;
    },
    pay(db, id: string, { timers }) {
      const booking = db.bookings.get(id);
      if (booking === undefined) throw new CommandRefused('no such booking');
      booking.isPaid = true;
      timers.cancel('expire', id);
      return db.bookings.put(booking);
    },
    cancel: (db, id: string) => db.bookings.delete(id),
  },
  timers: {
    expire(db, id, { emit }) {
      const booking = db.bookings.get(id);
      if (booking === undefined) throw new CommandRefused('no such booking');
      db.bookings.delete(id);
      emit('changed', booking);
    },
  },
  queries: {
    booking(db, id: string) {
      const booking = db.bookings.get(id);
      if (booking === undefined) throw new CommandRefused('no such booking', { id });
      return booking;
    },
    byRoom: (db, room) => db.bookings.list({ index: 'stay', prefix: [room] }),
    count: (db) => db.bookings.size,
  },
});
