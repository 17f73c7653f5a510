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

it("a turn's first message is posted at once, and the others together, also under fake timers", async () => {
  const { sender, posts } = connected();
  vi.useFakeTimers({ toFake: ['queueMicrotask', 'setImmediate', 'setTimeout'] });
  for (const turn of [0, 1]) {
    // Vitest refuses to fake `nextTick` for longer.
    const nextTick = vi.spyOn(process, 'nextTick').mockImplementation(() => {});
    for (const length of [1, 2, 3]) sender.send(bytes(length));
    nextTick.mockRestore();
    expect(posts).toHaveBeenCalledTimes(2 * turn + 1);
    await undefined;
    expect(posts).toHaveBeenCalledTimes(2 * turn + 2);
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
