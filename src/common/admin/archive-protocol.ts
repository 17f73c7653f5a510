// The admin operations `markLog` and `readLog`, with which an archive follows the log of one group.
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { crc32 } from '../../platform/bytes/checksum.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Entry, Index, Position, Term } from '../../raft/log/entry.ts';
import { encodeEntryPayload } from '../../raft/log/entry-codec.ts';
import { isIntegerIn } from '../../raft/option-validation.ts';
import type { DialledReplica } from '../../transport/client-channel.ts';
import { msgpackCodec } from '../codec/command-codec.ts';

/** An archive sends this with each call, and its member passes it on to the others. */
export interface ArchiveReport {
  /** It stays the same when the archive restarts on its folder. */
  readonly id: string;
  readonly folder: string;
  /** The first entry that the archive still needs, or null before it knows any index. */
  readonly from: Index | null;
  /** The time since the archive last had every committed entry. */
  readonly behindMs: number;
}

/** An archive that is further behind is reported. */
export const ARCHIVE_DELAY_MAX_MS = 120_000;
export const FOLDER_LENGTH_MAX = 200;

export function isArchiveReport(value: unknown): value is ArchiveReport {
  const { id, folder, from, behindMs } = Object(value);
  const isText = (text: unknown): boolean => typeof text === 'string' && text.length <= FOLDER_LENGTH_MAX;
  return isText(id) && isText(folder) && (from === null || isIntegerIn(from, 1)) && isIntegerIn(behindMs, 0);
}

/** The answer to `markLog`. */
export interface LogMark {
  readonly clusterId: ClusterId;
  /** Every command that was acknowledged before the call is at or before this index. */
  readonly index: Index;
  /** The index of the latest version activation. */
  readonly activatedAt: Index;
  /** The result of the state machine's `environment` hook, which names the version of SQLite. */
  readonly environment: string | null;
  readonly isService: boolean;
  readonly members: readonly DialledReplica[];
}

/** The last entry that an archive has of a group. It has no checksum if it is the end of a snapshot. */
export interface LogEnd extends Position {
  readonly checksum?: number;
}

/**
 * `readLog` sends the pieces of one encoded batch, and answers with its end. It sends nothing if the log has dropped the first entry, or has
 * another entry before it than the archive. The members then run on older copies of their directories.
 */
export type BatchEnd = LogEnd | 'dropped' | 'replaced';

export function endAt(entry: Entry): LogEnd {
  return { index: entry.index, term: entry.term, checksum: crc32(encodeEntryPayload(entry)) };
}

// A batch is part of the archive's stored format.
const KINDS = ['noop', 'command', 'session'] as const;
type Batch = readonly [
  from: Index,
  entries: readonly (readonly [kind: number, term: Term, payload?: Buffer])[],
];
const codec = msgpackCodec<Batch>();

/** A configuration becomes a no-op, for the reason that `initialStateOf` gives. */
export function encodeBatch(entries: readonly Entry[]): Uint8Array {
  return codec.encode([
    entries[0]?.index ?? 0,
    entries.map((entry) =>
      'payload' in entry ? [KINDS.indexOf(entry.kind), entry.term, bufferOf(entry.payload)] : [0, entry.term],
    ),
  ]);
}

export function decodeBatch(bytes: Uint8Array): Entry[] {
  const [from, entries] = codec.decode(bytes);
  return entries.map(([kind, term, payload], at) =>
    payload === undefined
      ? { kind: 'noop', index: from + at, term }
      : { kind: KINDS[kind] as 'command' | 'session', index: from + at, term, payload },
  );
}
