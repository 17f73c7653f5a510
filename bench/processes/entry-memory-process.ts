// A child process that measures the memory used per entry when a log caches a million entries. It must run
// with --expose-gc, and reports to its parent over IPC.
import { msgpackCodec } from '../../src/common/codec/command-codec.ts';
import { ReceivedEntries } from '../../src/node/proposals/received-entries.ts';
import type { Entry } from '../../src/raft/log/entry.ts';
import { entryMemoryBytes } from '../../src/raft/log/entry-size.ts';
import { append, type LogState } from '../../src/raft/log/log.ts';
import { defaultFrameBytesMax, FrameReader, frameHeadBytes, sealFrame } from '../../src/transport/frame.ts';
import { decodeEnvelope, encodeEnvelope } from '../../src/transport/wire.ts';

export interface EntryMemory {
  readonly bytes: number;
  /** The size that Kontiki's memory limits assume for one entry. */
  readonly countedBytes: number;
}

const ENTRIES = 1_000_000;

const [valueBytes = 0, perMessage = 0] = process.argv.slice(2).map(Number);
const { gc } = globalThis;
if (gc === undefined) throw new Error('this process must be run with --expose-gc');

const log: LogState = {
  floorIndex: 0,
  floorTerm: 0,
  lastIndex: 0,
  runs: [],
  cache: [],
  bytesThrough: [],
  bytesBefore: 0,
};
const codec = msgpackCodec<Uint8Array>();
const value = new Uint8Array(valueBytes);
const reader = new FrameReader(defaultFrameBytesMax);
const receivedEntries = new ReceivedEntries();
const before = residentBytesAfterGc(gc);
while (log.lastIndex < ENTRIES) {
  const proposed = Array.from({ length: Math.max(1, perMessage) }, (_, at) =>
    commandAt(log.lastIndex + 1 + at),
  );
  for (const entry of perMessage === 0 ? proposed : received(proposed)) append(log, entry);
}
const bytes = (residentBytesAfterGc(gc) - before) / log.cache.length;
process.send?.({ bytes, countedBytes: entryMemoryBytes(commandAt(1)) } satisfies EntryMemory);
process.disconnect?.();

function commandAt(index: number): Entry {
  return { kind: 'command', index, term: 1, payload: codec.encode(value) };
}

/**
 * Encodes and decodes the entries, so that their payloads are stored as on a follower.
 */
function received(entries: readonly Entry[]): readonly Entry[] {
  const incarnation = '0'.repeat(16);
  const prevLogIndex = log.lastIndex;
  const frame = encodeEnvelope(
    {
      clusterId: incarnation,
      group: 'default',
      from: { id: 'n1', incarnation, boot: 1 },
      to: { id: 'n2', incarnation },
      message: {
        kind: 'AppendEntries',
        term: 1,
        prevLogIndex,
        prevLogTerm: Math.min(1, prevLogIndex),
        entries,
        leaderCommit: 0,
      },
    },
    frameHeadBytes,
  );
  sealFrame(frame);
  // Copy the frame, because a socket allocates separate memory for each buffer that it delivers.
  reader.push(new Uint8Array(frame));
  const { message } = receivedEntries.detach(decodeEnvelope(reader.next() ?? new Uint8Array(0)));
  return message.kind === 'AppendEntries' ? message.entries : [];
}

function residentBytesAfterGc(collect: () => void): number {
  // Collect twice, because dead buffers found by the first collection are only freed after it.
  collect();
  collect();
  return process.memoryUsage.rss();
}
