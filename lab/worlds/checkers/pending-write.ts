import type { HardState } from '../../../src/raft/effect.ts';
import type { RequestId } from '../../../src/raft/identity.ts';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { LogTerms } from './log-terms.ts';

/** A write that was submitted to the storage but is not durable yet. Any part of it may be on disk. */
export interface PendingWrite {
  readonly writeId: RequestId;
  readonly hardState: HardState | null;
  readonly cutFrom: Index | null;
  /** The terms of the write's entries, which are appended after any truncation. */
  readonly terms: readonly Term[];
  readonly floor: { readonly index: Index; readonly term: Term } | null;
}

/**
 * Applies a storage write to `log`, the checkers' model of a replica's log, which records only the term of
 * each entry.
 */
export function replay(write: PendingWrite, log: LogTerms): void {
  if (write.floor !== null) log.raiseFloor(write.floor.index, write.floor.term);
  if (write.cutFrom !== null) log.truncate(write.cutFrom);
  for (const term of write.terms) log.append(term);
}

/**
 * Applies a write to both models of a possibly damaged log: `persisted`, the entries before the first missing
 * one, and `expected`, all entries that the replica acknowledged. The two are the same object while the log
 * is intact. A write that starts at or before a missing entry replaces that entry and all later ones.
 *
 * @returns The new expected log.
 */
export function replayBoth(write: PendingWrite, persisted: LogTerms, expected: LogTerms): LogTerms {
  const { cutFrom, terms, floor } = write;
  const replaces =
    cutFrom !== null || terms.length > 0 || (floor !== null && !persisted.mayHold(floor.index, floor.term));
  const isIntact = expected === persisted;
  replay(write, persisted);
  if (isIntact || replaces) return persisted;
  replay(write, expected);
  return expected;
}

/** Returns whether the write removes entries from the end of the log. */
export function truncates({ cutFrom, floor }: PendingWrite, log: LogTerms): boolean {
  if (cutFrom !== null && cutFrom <= log.lastIndex) return true;
  return floor !== null && floor.index < log.lastIndex && !log.mayHold(floor.index, floor.term);
}
