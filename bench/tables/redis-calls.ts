import { setImmediate as endOfTurn } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { Calls, PeerPorts } from './workload.ts';

/** A sorted set for each room stands for the index. */
const BOOK = `
  local key = ARGV[2] ~= '' and 'outcome:' .. ARGV[2]
  local outcome = key and redis.call('GET', key)
  if outcome then return outcome end
  local booking = cjson.decode(ARGV[1])
  local text = redis.call('GET', booking.id)
  if text then
    local old = cjson.decode(text)
    if old.state == 'paid' then return redis.error_reply('the booking is paid') end
    redis.call('ZREM', old.room, old.id)
  end
  redis.call('SET', booking.id, ARGV[1])
  redis.call('ZADD', booking.room, booking.day, booking.id)
  if key then redis.call('SET', key, ARGV[1], 'EX', 86400) end
  return ARGV[1]`;
const STAYS = `return redis.call('MGET', unpack(redis.call('ZRANGE', ARGV[1], 0, 49)))`;

/** The commands of one turn share a write to the socket, and its writes share a `WAIT` for one replica. */
export async function openCalls(ports: PeerPorts): Promise<Calls> {
  const connect = (port: number): Redis => new Redis({ host: '127.0.0.1', port, enableAutoPipelining: true });
  const [primary, local] = [connect(ports.primary), connect(ports.local)];
  const [bookId, staysId] = (await Promise.all([BOOK, STAYS].map((lua) => primary.script('LOAD', lua)))) as [
    string,
    string,
  ];
  let waiting: Promise<unknown> | null = null;
  const waitForReplica = async (): Promise<unknown> => {
    await endOfTurn();
    waiting = null;
    return primary.wait(1, 0);
  };
  const book: Calls['book'] = async (booking, key = '') => {
    const booked = primary.evalsha(bookId, 0, JSON.stringify(booking), key);
    waiting ??= waitForReplica();
    return JSON.parse((await Promise.all([booked, waiting]))[0] as string);
  };
  return {
    fill: (bookings) => Promise.all(bookings.map((booking) => book(booking))),
    book,
    booking: async (id, isLocal) => JSON.parse((await (isLocal ? local : primary).get(id)) as string),
    stays: async (room) =>
      ((await primary.evalsha(staysId, 0, room)) as string[]).map((text) => JSON.parse(text)),
  };
}
