import type { Entry, Index, Term } from '../raft/log/entry.ts';
import type { LogHole, LogPosition, WriteRequest } from './contract.ts';

/** The state that a log will have once all previously submitted writes are done. */
export interface LogOutline {
  /** The term that the log's hard state will have once all submitted writes are done. */
  readonly ownTerm: Term;
  readonly floorIndex: Index;
  readonly lastIndex: Index;
  /**
   * Returns the term at an index, or null if the index is below the floor (compaction point) or beyond the
   * end.
   */
  termAt(index: Index): Term | null;
}

/**
 * Validates a write request against the log. Returns a description of the problem, or null if the write is
 * valid.
 *
 * An invalid write must be caught before it reaches the disk, where it would later look like damage. Examples
 * are entries that do not continue the log, decreasing terms, and a term above that of the hard state, which
 * would make the hard state seem lost.
 */
export function mistakeIn(request: WriteRequest, log: LogOutline): string | null {
  const { hardState, cutFrom, entries, floor } = request;
  const { floorIndex, lastIndex } = log;
  if (cutFrom !== undefined && (cutFrom > lastIndex + 1 || cutFrom <= floorIndex)) {
    return `cannot truncate from index ${cutFrom} in a log of entries ${floorIndex + 1} to ${lastIndex}`;
  }
  if (hardState !== undefined && hardState.term < log.ownTerm) {
    return `the term of the hard state decreases from ${log.ownTerm} to ${hardState.term}`;
  }
  const before = cutFrom === undefined ? lastIndex : cutFrom - 1;
  const after = { index: before, term: log.termAt(before) ?? 0 };
  const problem = validateEntryOrder(entries, after);
  if (problem !== null) return problem;
  const { index, term } = entries.at(-1) ?? after;
  const ownTerm = hardState?.term ?? log.ownTerm;
  if (term > ownTerm)
    return `entry ${index} has term ${term}, which is higher than the hard state's term ${ownTerm}`;
  return floor === undefined ? null : validateFloor(floor, ownTerm, log);
}

/**
 * Checks that entries follow `after` with consecutive indexes and non-decreasing terms (paper 5.3). Returns a
 * description of the problem, or null.
 */
export function validateEntryOrder(entries: readonly Entry[], after: LogPosition): string | null {
  let { index, term } = after;
  for (const entry of entries) {
    if (entry.index !== index + 1 || entry.term < term) return describeOutOfOrder(entry, { index, term });
    ({ index, term } = entry);
  }
  return null;
}

/**
 * Builds the error message for an entry whose index or term does not follow from the previous entry. It is a
 * separate function because, inside the loop of `validateEntryOrder`, V8 would convert every index to a
 * string in advance.
 */
function describeOutOfOrder(entry: Entry, { index, term }: LogPosition): string {
  return entry.index === index + 1
    ? `entry ${entry.index} of term ${entry.term} follows an entry of term ${term}`
    : `entry ${entry.index} was submitted where entry ${index + 1} was expected`;
}

function validateFloor(floor: LogPosition, ownTerm: Term, log: LogOutline): string | null {
  const { floorIndex } = log;
  if (floor.index < floorIndex)
    return `the compaction point moves backwards from ${floorIndex} to ${floor.index}`;
  const known = log.termAt(floorIndex);
  if (floor.index === floorIndex && floor.term !== known) {
    return `the compaction point at ${floorIndex} changes from term ${known} to ${floor.term}`;
  }
  if (floor.term <= ownTerm) return null;
  return `the compaction point has term ${floor.term}, which is higher than the hard state's term ${ownTerm}`;
}

/**
 * Validates entries that are meant to fill the end of a hole (a range lost from the middle of the log).
 * Returns a description of the problem, or null if they are valid. The last entry must lie within the hole.
 *
 * @param termBefore - The term of the entry before the hole.
 */
export function validateRepair(
  entries: readonly Entry[],
  hole: LogHole,
  termBefore: Term | null,
): string | null {
  const { from, to, anchor } = hole;
  const [first, last] = [entries[0], entries.at(-1)];
  if (first === undefined || last === undefined) return null;
  if (last.index !== to) return `a repair ends at entry ${last.index}; the hole is from ${from} to ${to}`;
  if (first.index < from) return `a repair begins at entry ${first.index}; the hole is from ${from} to ${to}`;
  const problem = validateEntryOrder(entries, { index: first.index - 1, term: termBefore ?? 0 });
  if (problem !== null) return problem;
  const { index, term } = last;
  const fits = anchor.index === index ? term === anchor.term : term <= anchor.term;
  if (fits) return null;
  return `entry ${index} is of term ${term}, but entry ${anchor.index} is of term ${anchor.term}`;
}
