import type * as Kontiki from 'kontiki';

export interface Ticket {
  readonly seat: string;
  readonly guest: string;
  readonly price: number;
}

export const SLOW_QUERY_MS = 50;

/** Takes the library, so that another build can run the same definition. */
export function defineTheatre({ cell, defineStateMachine, table }: typeof Kontiki) {
  return defineStateMachine({
    replicate: 'writes',
    tables: { tickets: table((one: Ticket) => one.seat, { byGuest: (one) => one.guest }), notice: cell(0) },
    commands: {
      sell(db, tickets: readonly Ticket[]) {
        for (const ticket of tickets) db.tickets.put(ticket);
      },
      announce: (db) => db.notice.set(db.notice.get() + 1),
    },
    queries: {
      ticketsOf: (db, guest: string) => db.tickets.list({ index: 'byGuest', prefix: [guest] }),
      /** One announcement changes this result for every guest. */
      page: (db, guest: string) => [db.notice.get(), db.tickets.list({ index: 'byGuest', prefix: [guest] })],
      /** Every sale invalidates this result. */
      slow(db) {
        const endAt = performance.now() + SLOW_QUERY_MS;
        while (performance.now() < endAt);
        return [db.tickets.size, endAt];
      },
    },
  });
}
