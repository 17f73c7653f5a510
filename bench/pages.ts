// Measures how the cost of a page grows with its table. It reads the tables directly, because a call would hide that cost.
import { Database } from '../src/definition/tables/database.ts';
import { type Tables, table } from '../src/index.ts';
import { type Booking, bookingOf } from './support/bookings.ts';
import { median } from './support/percentile.ts';
import { row } from './support/table.ts';

const SIZES = [100_000, 1_000_000];
const CALLS = 2000;
const range = { index: 'room', limit: 50 } as const;
const tables = { bookings: table((booking: Booking) => booking.id, { room: ({ room }) => room }) };

type Bookings = Tables<typeof tables>['bookings'];

/** Runs the `pages` benchmark. The tables take turns, and each figure is the median of the rounds. */
export function benchPages(rounds: number): void {
  const all = SIZES.map(filled);
  const cursors = all.map(cursorsOf);
  console.log('\nProcessor µs to read an index whose keys repeat');
  row('', '100,000 rows', '1,000,000', 'times');
  const print = (name: string, read: (bookings: Bookings, cursor: string | undefined) => unknown): void => {
    const figures = Array.from({ length: rounds }, (_, round) =>
      all.map((bookings, at) => {
        const own = cursors[at] as string[];
        const before = process.cpuUsage();
        for (let call = 0; call < CALLS; call += 1)
          read(bookings, own[((round * CALLS + call) * 7919) % own.length]);
        const { user, system } = process.cpuUsage(before);
        return (user + system) / CALLS;
      }),
    );
    const [small = 0, large = 0] = SIZES.map((_, at) => median(figures.map((each) => each[at] as number)));
    row(name, small.toFixed(1), large.toFixed(1), (large / small).toFixed(2));
  };
  print('a page of 50 rows', (bookings, cursor) => bookings.page({ ...range, cursor }));
  print('a count of all rows', (bookings) => bookings.count({ index: 'room' }));
}

function filled(rows: number): Bookings {
  const database = new Database(new Map(Object.entries(tables)));
  const { bookings } = database.tables as Tables<typeof tables>;
  for (let n = 0; n < rows; n += 1) database.atomically(() => bookings.put(bookingOf(n, rows)));
  return bookings;
}

function cursorsOf(bookings: Bookings): string[] {
  const cursors: string[] = [];
  for (
    let { cursor } = bookings.page(range);
    cursor !== null;
    { cursor } = bookings.page({ ...range, cursor })
  )
    cursors.push(cursor);
  return cursors;
}
