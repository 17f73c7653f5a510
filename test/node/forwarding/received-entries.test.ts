import { expect, it } from 'vitest';
import { ReceivedEntries } from '../../../src/node/proposals/received-entries.ts';

it.each([
  // The size of two commands together, the size of their buffer, and whether they are copied.
  [1024, 1024, true],
  [1026, 2052, false],
  [1026, 2053, true],
])('commands of %i bytes in a buffer of %i are copied: %s', (total, size, isCopied) => {
  const read = Uint8Array.from({ length: size }, (_, at) => at % 251);
  const commands = [
    { kind: 'command', index: 2, term: 1, payload: read.subarray(0, 10) },
    { kind: 'session', index: 3, term: 1, payload: read.subarray(10, total) },
  ];
  const envelope = {
    message: { kind: 'AppendEntries', entries: [{ kind: 'noop', index: 1, term: 1 }, ...commands] },
  };
  const received = new ReceivedEntries();
  const { message } = received.detach(envelope);
  expect(message).toEqual(envelope.message);
  for (const { payload } of [...message.entries.slice(1), ...received.detachForwarded(commands)])
    expect(payload.buffer !== read.buffer).toBe(isCopied);
});
