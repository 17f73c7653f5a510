// A child process that forwards TCP connections on the loopback, and delays each direction by half a round trip.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { serveParent } from '../support/ipc.ts';
import type { Link } from './workload.ts';

serveParent(async ({ links, roundTripMs }: { kind: 'open'; links: Link[]; roundTripMs: number }) => {
  const forward = (from: Socket, to: Socket): void => {
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), roundTripMs / 2));
    from.on('close', () => setTimeout(() => to.destroy(), roundTripMs / 2)).on('error', () => {});
  };
  for (const { near, far } of links) {
    const server = createServer({ noDelay: true }, (caller) => {
      const callee = connect({ host: '127.0.0.1', port: near, noDelay: true });
      forward(caller, callee);
      forward(callee, caller);
    });
    await once(server.listen(far, '127.0.0.1'), 'listening');
  }
  return {};
});
