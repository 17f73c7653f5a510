import { once } from 'node:events';
import { connect } from 'node:net';
import { runCallers, type TimedCalls } from '../support/load.ts';

/** Runs callers with one connection each. They parse nothing, to leave the processors to the servers. */
export async function runHttpCallers(
  port: number,
  path: string,
  callers: number,
  seconds: number,
): Promise<TimedCalls> {
  const request = `GET /${path} HTTP/1.1\r\nHost: bench\r\n\r\n`;
  const sockets = Array.from({ length: callers }, () => connect({ host: '127.0.0.1', port, noDelay: true }));
  // An answer is small, so it arrives in one piece.
  const call = (caller: number): Promise<unknown> => {
    const socket = sockets[caller] as (typeof sockets)[number];
    socket.write(request);
    return once(socket, 'data');
  };
  const calls = await runCallers(call, callers, seconds);
  for (const socket of sockets) socket.destroy();
  return calls;
}
