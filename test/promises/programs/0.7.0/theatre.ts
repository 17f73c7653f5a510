import {
  CommandRefused,
  cell,
  type DefinedCall,
  type Definition,
  defineStateMachine,
  type HandlerMeta,
  RaftNode,
  type ReadonlyTables,
  stream,
  type Tables,
  table,
} from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { z } from 'zod';

// Two versions of a theatre's box office, as a user of 0.7.0 writes them.

export interface Ticket {
  seat: number;
  guest: string;
  state?: 'held' | 'sold';
}

export const tables = {
  tickets: table((ticket: Ticket) => ticket.seat, { byGuest: (ticket) => [ticket.guest, ticket.seat] }),
  issued: cell(0),
};
export const events = { released: stream<Ticket>({ historyEvents: 100 }) };
const Order = z.object({ seat: z.number().min(1), guest: z.string().default('anonymous') });

function issue(db: Tables<typeof tables>, ticket: Ticket): number {
  if (db.tickets.get(ticket.seat)) throw new CommandRefused('the seat is taken', { seat: ticket.seat });
  db.tickets.put(ticket);
  return db.issued.set(db.issued.get() + 1);
}

function release(
  db: Tables<typeof tables>,
  seat: string,
  { emit }: HandlerMeta<'release', typeof events>,
): void {
  const ticket = db.tickets.get(Number(seat));
  if (ticket) emit('released', ticket, { keys: [ticket.guest] });
  db.tickets.delete(Number(seat));
}

const queries = {
  ticketsOf: (db: ReadonlyTables<typeof tables>, guest: string) =>
    db.tickets.list({ index: 'byGuest', prefix: [guest] }),
  issued: (db: ReadonlyTables<typeof tables>) => db.issued.get(),
};

export const deployed = defineStateMachine({
  tables,
  inputs: { sell: Order },
  commands: { sell: (db, order) => issue(db, order) },
  queries,
});

export const theatre = defineStateMachine({
  tables,
  events,
  inputs: { sell: Order, hold: Order },
  commands: {
    sell: (db, order, { version }) => issue(db, version < 2 ? order : { ...order, state: 'sold' }),
    hold(db, order, { timers }) {
      timers.set('release', String(order.seat), 2000);
      return issue(db, { ...order, state: 'held' });
    },
  },
  timers: { release },
  queries,
  versions: {
    2: {
      commands: ['hold'],
      async migrate(db) {
        for await (const ticket of db.tickets) db.tickets.put({ ...ticket, state: 'sold' });
      },
    },
  },
  minVersion: 1,
  idempotencyMs: 3_600_000,
});

export const open = (
  definition: Definition,
  directory: string,
): Promise<RaftNode<DefinedCall, unknown, DefinedCall, unknown>> =>
  RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport('a'),
    stateMachine: definition.create(),
  });
