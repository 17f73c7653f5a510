// The application, as the guide teaches it. The benchmark copies this file into a project in which `kontiki` is the build under test.
import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { type Service, type ServiceOptions, start } from 'kontiki/service';
import { z } from 'zod';
import type { Booking, Calls } from './workload.ts';

const LOCAL = { consistency: 'local' } as const;

export const defineBookings = (replicate: 'writes' | 'commands') =>
  defineStateMachine({
    replicate,
    tables: { bookings: table((booking: Booking) => booking.id, { stay: ({ room, day }) => [room, day] }) },
    inputs: {
      book: z.object({
        id: z.string(),
        room: z.string(),
        guest: z.string(),
        day: z.int(),
        nights: z.int(),
        price: z.number(),
        state: z.string(),
      }),
      booking: z.string(),
      stays: z.string(),
    },
    commands: {
      book(db, booking) {
        if (db.bookings.get(booking.id)?.state === 'paid') throw new CommandRefused('the booking is paid');
        return db.bookings.put(booking);
      },
      fill(db, bookings: readonly Booking[]) {
        for (const booking of bookings) db.bookings.put(booking);
      },
    },
    queries: {
      booking: (db, id) => db.bookings.get(id),
      stays: (db, room) => db.bookings.list({ index: 'stay', prefix: [room], limit: 50 }),
    },
  });

export const machine = defineBookings('writes');

export async function openCalls(options: ServiceOptions): Promise<Calls> {
  const module = options.thread === 'main' ? { machine } : new URL(import.meta.url);
  return callsOf((await start({ ...options, module })).machine());
}

export function callsOf(
  target: Pick<ReturnType<Service['machine']>, 'propose' | 'read' | 'subscribe'>,
): Calls {
  const desk = machine.bind(target);
  return {
    fill: (bookings) => desk.fill(bookings, { timeoutMs: 60_000 }),
    book: (booking, idempotencyKey) => desk.book(booking, idempotencyKey ? { idempotencyKey } : undefined),
    booking: (id, isLocal) => desk.booking(id, isLocal ? LOCAL : undefined),
    stays: (room) => desk.stays(room),
  };
}
