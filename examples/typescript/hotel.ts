// The replicated state of a hotel. A booking is held for a while, and expires unless it is confirmed.
import { CommandRefused, cell, defineStateMachine, queue, stream, table } from 'kontiki';
import { z } from 'zod';

export interface Booking {
  id: number;
  room: string;
  guest: string;
  /** The first night, as the number of a day. */
  from: number;
  nights: number;
  /** The price of the whole stay when it was booked. */
  price: number;
  state: 'held' | 'confirmed';
}

export interface Email {
  to: string;
  text: string;
}

const PRICE_PER_NIGHT = 80;
const HOLD_MS = 10 * 60_000;

const Id = z.int();
const Stay = z.object({
  room: z.string().min(1).max(20),
  guest: z.string().min(1).max(200),
  from: z.int().min(0).max(1_000_000),
  nights: z.int().min(1).max(30),
});

function notFound(id: number): never {
  throw new CommandRefused(`there is no booking ${id}`, { reason: 'not-found' });
}

export const hotel = defineStateMachine({
  tables: {
    bookings: table((booking: Booking) => booking.id, { byRoom: (booking) => [booking.room, booking.from] }),
    mail: queue<Email>(),
    lastId: cell(0),
    revenue: cell(0),
  },
  events: { expired: stream<Booking>() },
  // Input comes from HTTP requests, so every handler that takes any has a schema. The cluster runs it before the handler.
  inputs: { hold: Stay, confirm: Id, cancel: Id, booking: Id },
  commands: {
    hold(db, { room, guest, from, nights }, { timers }) {
      // Only the last booking that begins before this stay ends can overlap it.
      const [last] = db.bookings.list({
        index: 'byRoom',
        prefix: [room],
        to: [room, from + nights],
        reverse: true,
        limit: 1,
      });
      if (last && last.from + last.nights > from)
        throw new CommandRefused(`room ${room} is taken`, { reason: 'taken' });
      // The counter knows nothing of imported bookings, so a new id must also be beyond those.
      const [highest] = db.bookings.list({ reverse: true, limit: 1 });
      const id = db.lastId.set(Math.max(db.lastId.get(), highest?.id ?? 0) + 1);
      timers.set('expire', String(id), HOLD_MS);
      return db.bookings.put({
        id,
        room,
        guest,
        from,
        nights,
        price: PRICE_PER_NIGHT * nights,
        state: 'held',
      });
    },
    confirm(db, id, { timers }) {
      const booking = db.bookings.get(id) ?? notFound(id);
      if (booking.state === 'confirmed')
        throw new CommandRefused(`booking ${id} is confirmed already`, { reason: 'confirmed' });
      timers.cancel('expire', String(id));
      db.revenue.set(db.revenue.get() + booking.price);
      // A handler can run without taking effect, so it only queues the email. A worker in server.ts sends it.
      db.mail.add({ to: booking.guest, text: `Booking ${id} is confirmed.` });
      return db.bookings.put({ ...booking, state: 'confirmed' });
    },
    cancel(db, id, { timers }) {
      const booking = db.bookings.get(id) ?? notFound(id);
      const refund = booking.state === 'confirmed' ? booking.price : 0;
      timers.cancel('expire', String(id));
      db.revenue.set(db.revenue.get() - refund);
      db.bookings.delete(id);
      return { refund };
    },
  },
  timers: {
    expire(db, id, { emit }) {
      const booking = db.bookings.get(Number(id)) ?? notFound(Number(id));
      db.bookings.delete(booking.id);
      emit('expired', booking);
    },
  },
  queries: {
    booking(db, id) {
      return db.bookings.get(id) ?? notFound(id);
    },
    latest(db) {
      return db.bookings.list({ reverse: true, limit: 20 });
    },
    totals(db) {
      return { bookings: db.bookings.size, revenue: db.revenue.get() };
    },
  },
  // Only another shape of the stored rows needs a version: docs/guide/upgrades.md#deploy-version-2 in Kontiki's package.
  versions: {},
});

// `start()` runs the export with this name.
export const machine = hotel;
