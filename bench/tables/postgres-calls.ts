import pg from 'pg';
import type { Calls, PeerPorts } from './workload.ts';

export const SCHEMA = `
  CREATE TABLE bookings (id TEXT PRIMARY KEY, room TEXT, guest TEXT, day INT, nights INT, price FLOAT8, state TEXT);
  CREATE INDEX ON bookings (room, day);
  CREATE TABLE outcomes (key TEXT PRIMARY KEY, made TIMESTAMPTZ, outcome JSON);
  CREATE INDEX ON outcomes (made)`;

const BOOK = `UPDATE bookings SET (room, guest, day, nights, price, state) = ($2, $3, $4, $5, $6, $7)
  WHERE id = $1 AND state <> 'paid' RETURNING *`;
const STATEMENTS = {
  fill: 'INSERT INTO bookings SELECT * FROM json_populate_recordset(NULL::bookings, $1)',
  book: BOOK,
  bookOnce: `WITH booked AS (${BOOK}) INSERT INTO outcomes SELECT $8, now(), to_json(booked) FROM booked RETURNING outcome`,
  booking: 'SELECT * FROM bookings WHERE id = $1',
  stays: 'SELECT * FROM bookings WHERE room = $1 ORDER BY day LIMIT 50',
};

/** Each caller has a connection of its own, and prepared statements. */
export function openCalls(ports: PeerPorts): Calls {
  const poolOf = (port: number): pg.Pool =>
    new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max: 16, idleTimeoutMillis: 0 });
  const [primary, local] = [poolOf(ports.primary), poolOf(ports.local)];
  const run = (name: keyof typeof STATEMENTS, values: unknown[], pool = primary): Promise<unknown> =>
    pool.query({ name, text: STATEMENTS[name], values }).then(({ rows }) => rows);
  return {
    fill: (bookings) => run('fill', [JSON.stringify(bookings)]),
    book: (booking, key) =>
      key ? run('bookOnce', [...Object.values(booking), key]) : run('book', Object.values(booking)),
    booking: (id, isLocal) => run('booking', [id], isLocal ? local : primary),
    stays: (room) => run('stays', [room]),
  };
}
