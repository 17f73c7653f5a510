import { connect } from 'node:net';
import { MessageChannel } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { ioTimer } from '../../../src/transport/tcp/liveness/io-timer.ts';
import { TcpWorld } from './world.ts';

const world = TcpWorld.perTest();

it('a socket whose DNS lookup ended during a blocked event loop connects before the timer fires', async () => {
  const { address } = await world.serve('b', () => {});
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const order: string[] = [];
  await new Promise<void>((resolve) =>
    setImmediate(() => {
      // Like the result of a lookup, the message is reported by the next poll.
      const socket = connect({
        host: 'b.test',
        port: Number(address.split(':')[1]),
        autoSelectFamily: false,
        lookup: (_host, _options, found) => port1.once('message', () => found(null, '127.0.0.1', 4)),
      });
      onTestFinished(() => void socket.destroy());
      socket.once('connect', () => order.push('connected'));
      port2.postMessage(null);
      ioTimer(nodeClock()).start(5, () => resolve(void order.push('fired')));
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    }),
  );
  expect(order).toEqual(['connected', 'fired']);
});
