// One state machine in several forms, for the benchmark `definitions`. Its command reads a booking, and replaces it.
import {
  CommandRefused,
  decodeItems,
  defineStateMachine,
  encodeItems,
  RaftNode,
  type RaftNodeOptions,
  scalingSnapshotPolicy,
  type Tables,
  table,
} from '../../src/index.ts';

/** The handler of `slow` takes 5 ms. */
export type Form = 'map' | 'table' | 'slow';
export type Mode = 'writes' | 'commands';

export interface Booking {
  readonly id: string;
  readonly room: string;
  readonly guest: string;
  readonly from: number;
  readonly nights: number;
  readonly price: number;
  readonly state: string;
}

/** Returns the booking for the nth command. Consecutive ones lie far apart among the `rows` keys. */
export function bookingOf(n: number, rows: number): Booking {
  const id = (n * 7919) % rows;
  return { id: `b${id}`, room: `r${id % 500}`, guest: 'ada', from: n, nights: 2, price: 160, state: 'held' };
}

class MapBookings {
  bookings = new Map<string, Booking>();

  apply(command: Booking | Booking[]): Booking | undefined {
    if (!Array.isArray(command)) return this.#book(command);
    for (const booking of command) this.#book(booking);
  }

  #book(booking: Booking): Booking {
    if (this.bookings.get(booking.id)?.state === 'paid') throw new CommandRefused('paid');
    this.bookings.set(booking.id, booking);
    return { ...booking };
  }

  query(): void {}

  snapshot(): Iterable<Uint8Array> {
    return encodeItems(this.bookings);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.bookings = await decodeItems(chunks, { into: new Map<string, Booking>() });
  }
}

const tables = { bookings: table((booking: Booking) => booking.id) };
const commands = {
  book(db: Tables<typeof tables>, booking: Booking): Booking {
    if (db.bookings.get(booking.id)?.state === 'paid') throw new CommandRefused('paid');
    return db.bookings.put(booking);
  },
  fill(db: Tables<typeof tables>, bookings: Booking[]): void {
    for (const booking of bookings) db.bookings.put(booking);
  },
};
const sleeper = new Int32Array(new SharedArrayBuffer(4));

/** The wait blocks the thread as a computation would, but lets three replicas do so on two cores. */
function bookSlowly(db: Tables<typeof tables>, booking: Booking): Booking {
  Atomics.wait(sleeper, 0, 0, 5);
  return commands.book(db, booking);
}

const definitionsOf = (replicate: Mode) => ({
  table: defineStateMachine({ replicate, tables, commands, queries: {} }),
  slow: defineStateMachine({ replicate, tables, commands: { ...commands, book: bookSlowly }, queries: {} }),
});

export interface Bookings {
  readonly node: Pick<RaftNode<never, unknown, never, unknown>, 'waitForLeader' | 'close'>;
  book(booking: Booking): Promise<unknown>;
  fill(bookings: Booking[]): Promise<unknown>;
}

/** Opens a replica. All forms get the default snapshot policy of a definition. */
export async function openBookings(
  form: Form,
  mode: Mode,
  options: Pick<
    RaftNodeOptions<never, never, never, never>,
    'id' | 'storage' | 'transport' | 'bootstrap' | 'raft'
  >,
): Promise<Bookings> {
  if (form === 'map') {
    const node = await RaftNode.open({
      ...options,
      stateMachine: new MapBookings(),
      snapshots: scalingSnapshotPolicy(),
    });
    return { node, book: (booking) => node.propose(booking), fill: (bookings) => node.propose(bookings) };
  }
  const definition = definitionsOf(mode)[form];
  const node = await RaftNode.open({
    ...options,
    forwardProposals: form === 'slow',
    stateMachine: definition.create(),
  });
  const { book, fill } = definition.bind(node);
  return { node, fill, book };
}

/** Stores the bookings of the first `rows` commands. */
export async function fillBookings({ fill }: Bookings, rows: number): Promise<void> {
  for (let from = 0; from < rows; from += 500)
    await fill(Array.from({ length: Math.min(500, rows - from) }, (_, at) => bookingOf(from + at, rows)));
}
