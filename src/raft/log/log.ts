import { InvariantViolation } from '../invariant-violation.ts';
import type { Entry, Index, Term, TermRun } from './entry.ts';
import { entryBytes, MEMORY_OVERHEAD_BYTES } from './entry-size.ts';

/**
 * The core's in-memory view of the log: the term of every entry, stored as runs, and a cache of recent
 * entries. Older entries are only in the storage, but the term runs answer every consistency check without
 * I/O. Durability is tracked in log-changes.ts.
 */
export interface LogState {
  /**
   * The compaction point: a snapshot covers all entries up to this index. It is 0 if the log was never
   * compacted.
   */
  floorIndex: Index;
  floorTerm: Term;
  lastIndex: Index;
  /** The terms of the entries from floorIndex + 1 to lastIndex, run-length encoded. */
  runs: TermRun[];
  /** The most recent entries, consecutive and ending at lastIndex. `cacheBytesMax` bounds their size. */
  cache: Entry[];
  /**
   * Prefix sums of entry sizes: for each cached entry, the total bytes up to and including it, from an
   * arbitrary origin. `bytesBefore` is the sum before the first cached entry. The size of any range is the
   * difference of two sums, so there are no separate counters that could drift. Memory use adds a fixed
   * overhead per entry, which follows from the indexes.
   */
  bytesThrough: number[];
  bytesBefore: number;
}

export function lastTerm(log: LogState): Term {
  return log.runs[log.runs.length - 1]?.term ?? log.floorTerm;
}

/**
 * Returns the term of the entry at `index`, or null if the index is below the compaction point or beyond the
 * end of the log.
 */
export function termAt(log: LogState, index: Index): Term | null {
  if (index === log.floorIndex) return log.floorTerm;
  if (index < log.floorIndex || index > log.lastIndex) return null;
  const last = log.runs[log.runs.length - 1];
  // Nearly every lookup is for an entry of the latest term.
  if (last !== undefined && last.firstIndex <= index) return last.term;
  return log.runs[runOf(log, index)]?.term ?? null;
}

/**
 * Returns whether a candidate's log is at least as up-to-date as this one (paper 5.4.1): the higher last term
 * wins, and then the longer log.
 */
export function isUpToDate(log: LogState, lastLogIndex: Index, lastLogTerm: Term): boolean {
  const ownTerm = lastTerm(log);
  return lastLogTerm > ownTerm || (lastLogTerm === ownTerm && lastLogIndex >= log.lastIndex);
}

/**
 * Returns how many of these consecutive entries, counted from the first, are already in the log. The entry
 * after them is beyond the end of the log or conflicts with it. Entries at or below the compaction point are
 * committed, so they count as matching.
 */
export function countMatching(log: LogState, entries: readonly Entry[]): number {
  const first = entries[0];
  if (first === undefined || first.index === log.lastIndex + 1) return 0;
  let held = 0;
  for (const entry of entries) {
    if (entry.index > log.floorIndex && termAt(log, entry.index) !== entry.term) break;
    held += 1;
  }
  return held;
}

/**
 * Returns the highest position at or below `index` whose term is at most `term`. Terms never decrease along a
 * log, so this is the last position where this log can match a log that has `term` at `index`.
 *
 * For example, a leader of term 5 probes at index 9, where its entry has term 2:
 *
 *     index     1 2 3 4 5 6 7 8 9
 *     leader    1 1 2 2 2 2 2 2 2 5
 *     follower  1 1 1 1 4 4 4 4 4
 *
 * The follower has term 4 at index 9. Its last entry with a term of at most 2 is at index 4, so it hints
 * (index 4, term 1). The leader applies the same rule to the hint: its last entry up to index 4 with a term
 * of at most 1 is at index 2, and there the logs match. This takes one rejection instead of seven.
 */
export function lastIndexNotAfterTerm(
  log: LogState,
  index: Index,
  term: Term,
): { readonly index: Index; readonly term: Term } {
  let at = index < log.lastIndex ? index : log.lastIndex;
  for (let run = runOf(log, at); run >= 0 && at > log.floorIndex; run -= 1) {
    const candidate = log.runs[run];
    if (candidate === undefined) break;
    if (candidate.term <= term) return { index: at, term: candidate.term };
    at = candidate.firstIndex - 1;
  }
  // Return the compaction point itself. Entries up to it are committed, so any two logs match there, whatever
  // term was searched for.
  return { index: log.floorIndex, term: log.floorTerm };
}

export function firstCachedIndex(log: LogState): Index {
  return log.lastIndex - log.cache.length + 1;
}

/** Returns the entry at `index` if it is cached. */
export function cachedEntry(log: LogState, index: Index): Entry | undefined {
  return log.cache[index - firstCachedIndex(log)];
}

/** Returns the entries `from` to `to` inclusive, or null unless all of them are cached. */
export function cachedRange(log: LogState, from: Index, to: Index): Entry[] | null {
  const first = firstCachedIndex(log);
  if (from < first || to > log.lastIndex) return null;
  return log.cache.slice(from - first, to - first + 1);
}

/**
 * Returns as many cached entries from `from` to `to` as fit in `bytesMax`, and at least one. Returns null if
 * `from` is not cached or is greater than `to`.
 */
export function cachedBatch(
  log: LogState,
  from: Index,
  bytesMax: number,
  to: Index = log.lastIndex,
): { readonly entries: Entry[]; readonly bytes: number } | null {
  const start = from - firstCachedIndex(log);
  if (log.cache[start] === undefined || from > to) return null;
  const last = lastWithin(log, { from, to: to < log.lastIndex ? to : log.lastIndex, bytesMax });
  return {
    entries: log.cache.slice(start, start + last - from + 1),
    bytes: bytesBetween(log, from - 1, last),
  };
}

/**
 * Returns the encoded size of the entries after `index` up to and including `to`. All of them must be cached.
 */
export function bytesBetween(log: LogState, index: Index, to: Index): number {
  return bytesThrough(log, to) - bytesThrough(log, index);
}

/** Returns the memory used by all cached entries. */
export function cacheBytes(log: LogState): number {
  const encodedBytes = (log.bytesThrough.at(-1) ?? log.bytesBefore) - log.bytesBefore;
  return encodedBytes + log.cache.length * MEMORY_OVERHEAD_BYTES;
}

/** Returns the memory used by the entries after `index`. All of them must be cached. */
export function memoryBytesAfter(log: LogState, index: Index): number {
  return memoryBytesBetween(log, index, log.lastIndex);
}

/**
 * Returns the highest index up to `to` such that the entries from `from` to it fit in `bytesMax`. The result
 * is at least `from`.
 */
export function lastWithin(
  log: LogState,
  { from, to, bytesMax }: { readonly from: Index; readonly to: Index; readonly bytesMax: number },
): Index {
  if (from === to) return to;
  const limit = bytesThrough(log, from - 1) + bytesMax;
  if (bytesThrough(log, to) <= limit) return to;
  let low = from;
  let high = to - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (bytesThrough(log, middle) <= limit) low = middle;
    else high = middle - 1;
  }
  return low;
}

/**
 * Returns the memory used by the entries after `index` up to and including `to`. All of them must be cached.
 */
export function memoryBytesBetween(log: LogState, index: Index, to: Index): number {
  return bytesBetween(log, index, to) + (to - index) * MEMORY_OVERHEAD_BYTES;
}

/**
 * Returns the running total of entry sizes up to and including the entry at `index` (see
 * `LogState.bytesThrough`). That entry must be cached or directly precede the first cached entry.
 */
function bytesThrough(log: LogState, index: Index): number {
  const position = log.cache.length - 1 - (log.lastIndex - index);
  if (position === -1) return log.bytesBefore;
  const bytes = log.bytesThrough[position];
  if (bytes === undefined)
    throw new InvariantViolation(`entry ${index + 1} was evicted from the cache while it was still needed`);
  return bytes;
}

export function append(log: LogState, entry: Entry): void {
  if (log.runs.length === 0 || lastTerm(log) !== entry.term) {
    log.runs.push({ term: entry.term, firstIndex: entry.index });
  }
  log.bytesThrough.push(bytesThrough(log, log.lastIndex) + entryBytes(entry));
  log.cache.push(entry);
  log.lastIndex = entry.index;
}

/**
 * Extends the in-memory log to `lastIndex` with entries that exist only in the storage, taking their terms
 * from `runs`. This empties the entry cache, because the cache must be consecutive and end at the last index.
 */
export function extendUncached(log: LogState, runs: readonly TermRun[], lastIndex: Index): void {
  for (const [position, { term, firstIndex }] of runs.entries()) {
    const to = (runs[position + 1]?.firstIndex ?? lastIndex + 1) - 1;
    if (to <= log.lastIndex) continue;
    const from = firstIndex > log.lastIndex ? firstIndex : log.lastIndex + 1;
    if (log.runs.length === 0 || lastTerm(log) !== term) log.runs.push({ term, firstIndex: from });
  }
  evictOldest(log, log.cache.length);
  log.lastIndex = lastIndex;
}

/** Removes the entry at `index` and all later ones. Requires floorIndex < index <= lastIndex + 1. */
export function truncate(log: LogState, index: Index): void {
  while ((log.runs[log.runs.length - 1]?.firstIndex ?? 0) >= index) log.runs.pop();
  while (log.cache.length > 0 && log.lastIndex >= index) {
    log.cache.pop();
    log.bytesThrough.pop();
    log.lastIndex -= 1;
  }
  log.lastIndex = index - 1;
}

/**
 * Removes all entries up to `index`, which must be in the log and becomes the new floor (compaction point).
 */
export function dropPrefix(log: LogState, index: Index): void {
  const term = termAt(log, index) ?? log.floorTerm;
  const [covering, ...later] = log.runs.slice(runOf(log, index));
  const next = later[0]?.firstIndex ?? log.lastIndex + 1;
  const keepsSome = covering !== undefined && next > index + 1;
  log.runs = keepsSome ? [{ term: covering.term, firstIndex: index + 1 }, ...later] : later;
  evictOldest(log, Math.max(0, index - firstCachedIndex(log) + 1));
  log.floorIndex = index;
  log.floorTerm = term;
}

/** Discards all entries, leaving an empty log whose floor (compaction point) is `index`. */
export function reset(log: LogState, index: Index, term: Term): void {
  log.floorIndex = index;
  log.floorTerm = term;
  log.lastIndex = index;
  log.runs = [];
  log.cache = [];
  log.bytesThrough = [];
  log.bytesBefore = 0;
}

/**
 * Evicts the oldest cached entries, no further than `upTo`, once the cache exceeds `bytesMax`. It stops at
 * three quarters of `bytesMax`.
 *
 * Removing from the front of the array moves all remaining entries, so nothing is evicted unless at least a
 * quarter of the cached bytes are evictable. This amortizes the cost under any load. The cache therefore
 * holds at most `bytesMax`, or four thirds of the bytes that cannot be evicted, whichever is greater.
 */
export function evict(log: LogState, upTo: Index, bytesMax: number): void {
  const held = cacheBytes(log);
  const first = firstCachedIndex(log);
  if (held <= bytesMax || upTo < first) return;
  if (memoryBytesBetween(log, first - 1, upTo) * 4 < held) return;
  let last = first - 1;
  while (last < upTo && memoryBytesAfter(log, last) * 4 > bytesMax * 3) last += 1;
  evictOldest(log, last - first + 1);
}

/** Evicts up to `count` entries from the front of the cache. */
function evictOldest(log: LogState, count: number): void {
  if (count === 0) return;
  log.cache.splice(0, count);
  const bytes = log.bytesThrough.splice(0, count);
  log.bytesBefore = bytes[bytes.length - 1] ?? log.bytesBefore;
}

/**
 * Returns the position in `log.runs` of the run (consecutive entries of one term) that contains `index`.
 */
function runOf(log: LogState, index: Index): number {
  let high = log.runs.length - 1;
  let low = Math.min(0, high);
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((log.runs[middle]?.firstIndex ?? 0) <= index) low = middle;
    else high = middle - 1;
  }
  return low;
}
