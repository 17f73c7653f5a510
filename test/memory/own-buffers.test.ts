import { expect, it } from 'vitest';
import { logMemory } from '../../src/common/codec/log-memory.ts';
import { ReceivedEntries } from '../../src/node/proposals/received-entries.ts';
import type { Envelope } from '../../src/raft/message.ts';
import { appendEntries } from '../support/messages.ts';
import { envelope } from '../transport/tcp/world.ts';

function received(readBytes: number, ...lengths: number[]): Envelope {
  const read = Uint8Array.from({ length: readBytes }, (_, at) => at);
  const entries = lengths.map((length, at) => ({
    kind: 'command' as const,
    index: at + 2,
    term: 1,
    payload: read.subarray(at, at + length),
  }));
  return envelope(
    'a',
    'b',
    appendEntries({ term: 1, prev: [0, 0], entries: [{ kind: 'noop', index: 1, term: 1 }, ...entries] }),
  );
}

const buffersOf = ({ message }: Envelope) =>
  message.kind === 'AppendEntries'
    ? message.entries.flatMap((entry) => ('payload' in entry ? [entry.payload.buffer] : []))
    : [];

it.each([
  [65_536, [3, 0, 5], 16],
  [4001, [1000, 1000], 2000],
  [4000, [1000, 1000], 4000],
])('of a read of %i bytes, the commands of %j bytes keep %i alive', (readBytes, lengths, keptBytes) => {
  const given = received(readBytes, ...lengths);
  const detached = new ReceivedEntries().detach(given);
  expect(detached).toEqual(given);
  expect([...new Set(buffersOf(detached))].map(({ byteLength }) => byteLength)).toEqual([keptBytes]);
});

it('values get buffers of their own while many are dropped, and share them again afterwards', () => {
  let dropped = 0;
  const allocate = logMemory(() => dropped);
  const separateOf = (count: number) =>
    Array.from({ length: count }, () => allocate(100)).filter(({ buffer }) => buffer.byteLength === 100)
      .length;
  expect(separateOf(1000)).toBe(0);
  dropped += 1;
  expect(separateOf(1000)).toBe(4);
  dropped += 1_000_000;
  expect(separateOf(5000)).toBe(4096);
});
