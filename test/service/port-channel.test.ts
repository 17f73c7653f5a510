import { once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { afterEach, expect, it, vi } from 'vitest';
import { PortChannel } from '../../src/service/port-channel.ts';
import { MalformedFrame } from '../../src/transport/errors.ts';

afterEach(() => vi.useRealTimers());

function connected(onMessage = (_message: Uint8Array) => {}) {
  const { port1, port2 } = new MessageChannel();
  const posts = vi.spyOn(port1, 'postMessage');
  const received: Uint8Array[] = [];
  const owner = {
    opened() {},
    closed() {},
    receive: (message) => onMessage(message) ?? received.push(message),
  };
  new PortChannel(port2, owner);
  return { sender: new PortChannel(port1, null), posts, received, closed: once(port2, 'close') };
}

const bytes = (length: number): Uint8Array => new Uint8Array(length).fill(length % 251);

it("a turn's messages are posted together, except the first after a quiet turn, also under fake timers", async () => {
  const { sender, posts } = connected();
  vi.useFakeTimers({ toFake: ['queueMicrotask', 'setImmediate', 'setTimeout'] });
  const turns = [
    { sent: 3, atOnce: 1, inAll: 2 },
    { sent: 3, atOnce: 0, inAll: 1 },
    { sent: 1, atOnce: 0, inAll: 1 },
    { sent: 1, atOnce: 1, inAll: 1 },
  ];
  for (const { sent, atOnce, inAll } of turns) {
    posts.mockClear();
    // Vitest refuses to fake `nextTick` for longer.
    const nextTick = vi.spyOn(process, 'nextTick').mockImplementation(() => {});
    for (let length = 1; length <= sent; length += 1) sender.send(bytes(length));
    nextTick.mockRestore();
    expect(posts).toHaveBeenCalledTimes(atOnce);
    await undefined;
    expect(posts).toHaveBeenCalledTimes(inAll);
  }
  sender.close('done');
});

it('messages of all sizes arrive in order before the end, and a large one is posted without a copy', async () => {
  const { sender, posts, received, closed } = connected();
  const large = bytes(100_000);
  const messages = [
    bytes(1),
    bytes(0),
    bytes(2),
    large,
    ...Array.from({ length: 100 }, (_, at) => bytes(2000 + at)),
  ];
  for (const message of messages) sender.send(message);
  sender.close('done');
  await closed;
  expect(received.map((message) => Buffer.from(message).toString('hex'))).toEqual(
    messages.map((message) => Buffer.from(message).toString('hex')),
  );
  expect(posts.mock.calls[2][0]).toBe(large);
  expect(posts).toHaveBeenCalledTimes(7);
});

it('the rest of a batch is dropped after a malformed message', async () => {
  const { sender, received, closed } = connected(({ length }) => {
    if (length === 3) throw new MalformedFrame('planted');
  });
  for (const length of [1, 2, 3, 4]) sender.send(bytes(length));
  await closed;
  expect(received).toEqual([bytes(1), bytes(2)]);
});
