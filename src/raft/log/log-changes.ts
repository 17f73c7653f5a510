import type { Context } from '../context.ts';
import { emit, nextRequestId } from '../context.ts';
import type { HardState, MissingEntries } from '../effect.ts';
import type { MemberId, RequestId } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import type { RaftState, UnissuedWrite } from '../state.ts';
import type { Entry, Index } from './entry.ts';
import {
  append,
  cacheBytes,
  cachedRange,
  evict,
  type LogState,
  lastWithin,
  memoryBytesBetween,
  truncate,
} from './log.ts';

/**
 * All changes to the hard state and the log go through this file. The in-memory state changes first. Each
 * `takeEffects()` call then issues a write with everything that changed since the last one, and
 * `state.durable` advances when the embedder calls `persisted`.
 */

export function saveHardState(state: RaftState, term: number, votedFor: MemberId | null): void {
  const { hardState } = state;
  if (term < hardState.term || (term === hardState.term && hardState.votedFor !== null)) {
    throw new InvariantViolation(
      `cannot change the hard state from term ${hardState.term}, vote ${hardState.votedFor?.id ?? 'none'}` +
        ` to term ${term}, vote ${votedFor?.id ?? 'none'}: the term must not decrease, and a vote must not change within a term`,
    );
  }
  state.hardState = {
    ...hardState,
    term,
    votedFor: votedFor === null ? null : { id: votedFor.id, incarnation: votedFor.incarnation },
  };
  unissuedWrite(state).hardState = true;
}

/**
 * Records in the hard state the last log position that this replica may have acknowledged before its disk
 * lost entries. Pass null once no entries are missing.
 */
export function setMissing(state: RaftState, missing: MissingEntries | null): void {
  const { term, votedFor } = state.hardState;
  state.hardState = missing === null ? { term, votedFor } : { term, votedFor, missing };
  unissuedWrite(state).hardState = true;
}

/** Appends the next entry. A configuration entry takes effect immediately (dissertation 4.1). */
export function appendEntry(context: Context, entry: Entry): void {
  const { state } = context;
  append(state.log, entry);
  unissuedWrite(state).appendFrom ??= entry.index;
  if (entry.kind === 'configuration') {
    state.configurations.push({ index: entry.index, configuration: entry.configuration });
    emitConfigurationChanged(context, false);
  }
}

/**
 * Removes the entry at `index` and all later ones, and rolls back any configurations among them.
 *
 * No index at or above `index` counts as durable afterwards, and no write that is already in flight may mark
 * one as durable when it completes. Otherwise this ABA race is possible:
 *
 * 1. Entries 5 and 6 of term 1 are being written.
 * 2. The leader of term 2 replaces them with its own entries 5 and 6.
 * 3. The first write completes.
 * 4. The follower acknowledges index 6 to the leader of term 2, whose entry 6 is not on its disk.
 */
export function truncateFrom(context: Context, index: Index): void {
  const { state } = context;
  truncate(state.log, index);
  let rolledBack = false;
  while (state.configurations.length > 1 && (state.configurations.at(-1)?.index ?? 0) >= index) {
    state.configurations.pop();
    rolledBack = true;
  }
  if (rolledBack) emitConfigurationChanged(context, true);
  const end = index - 1;
  if (state.durable.index > end) state.durable.index = end;
  for (const write of state.writes) if (write.endIndex > end) write.endIndex = end;

  const unissued = unissuedWrite(state);
  const { appendFrom } = unissued;
  // Entries from `appendFrom` on have not been submitted to the storage yet, so removing only those needs no
  // truncation in the storage.
  if (appendFrom === null || index < appendFrom) {
    if (unissued.cutFrom === null || index < unissued.cutFrom) unissued.cutFrom = index;
  }
  if (appendFrom !== null && index <= appendFrom) unissued.appendFrom = null;
  emit(context, { kind: 'log-truncated', term: state.hardState.term, from: index });
}

/**
 * Truncates the stored log to the end of the in-memory log. A damaged log can have more entries on disk,
 * after the missing ones.
 */
export function truncateStorageToLogEnd(state: RaftState): void {
  unissuedWrite(state).cutFrom = state.log.lastIndex + 1;
}

/**
 * Issues the changes since the last write as one write effect, or as several if they are large. Large writes
 * are split because a storage keeps each write as a unit and must read all of it to return one entry.
 *
 * The first write carries the truncation. So any prefix of the writes that survives a crash is a log that
 * smaller AppendEntries messages could also have produced.
 */
export function issueWrite(context: Context): void {
  const { state } = context;
  const { unissued, log } = state;
  if (unissued === null) return;
  state.unissued = null;
  const { cutFrom, appendFrom } = unissued;
  const hardState = unissued.hardState ? state.hardState : null;
  if (appendFrom === null) {
    if (hardState !== null || cutFrom !== null)
      issue(context, { hardState, cutFrom, appendFrom }, log.lastIndex);
    return;
  }
  let endIndex = lastOfWrite(log, appendFrom);
  issue(context, { hardState, cutFrom, appendFrom }, endIndex);
  while (endIndex < log.lastIndex) {
    const next = endIndex + 1;
    endIndex = lastOfWrite(log, next);
    issue(context, { hardState: null, cutFrom: null, appendFrom: next }, endIndex);
  }
}

function lastOfWrite(log: LogState, from: Index): Index {
  return lastWithin(log, { from, to: log.lastIndex, bytesMax: WRITE_BYTES_MAX });
}

/**
 * The maximum bytes of log entries in one storage write, except that a write can always hold one entry. The
 * limit fits a few AppendEntries messages, and is large enough to amortize the cost of a sync.
 */
const WRITE_BYTES_MAX = 1024 * 1024;

function issue(
  { state, effects }: Context,
  {
    hardState,
    cutFrom,
    appendFrom,
  }: Pick<UnissuedWrite, 'cutFrom' | 'appendFrom'> & { readonly hardState: HardState | null },
  endIndex: Index,
): void {
  const entries = appendFrom === null ? [] : cachedRange(state.log, appendFrom, endIndex);
  if (entries === null) {
    throw new InvariantViolation(
      `entries from ${appendFrom} were evicted from the cache before they were written`,
    );
  }
  const writeId = nextRequestId(state);
  if (appendFrom !== null) state.issuedBytes += memoryBytesBetween(state.log, appendFrom - 1, endIndex);
  const { issuedBytes } = state;
  state.writes.push({ writeId, appendFrom, endIndex, hardState, issuedBytes });
  // Fast path for a write with no hard state change and no truncation, which is nearly every write. The
  // general case below uses object spreads, and even an empty spread takes longer than the rest of this
  // function.
  if (hardState === null && cutFrom === null) {
    effects.push({ kind: 'write', writeId, entries });
    return;
  }
  effects.push({
    kind: 'write',
    writeId,
    ...(hardState === null ? {} : { hardState }),
    ...(cutFrom === null ? {} : { cutFrom }),
    entries,
  });
}

/**
 * Records that write `writeId` and all earlier writes are durable. Returns false if no such write is pending,
 * because it was already reported or was issued before the replica last restarted.
 */
export function markPersisted(state: RaftState, writeId: RequestId): boolean {
  if (writeId.boot !== state.self.boot) return false;
  const { writes, durable } = state;
  let count = writes.length;
  while (count > 0 && writes[count - 1]?.writeId.sequence !== writeId.sequence) count -= 1;
  if (count === 0) return false;
  for (let position = 0; position < count; position += 1) {
    const write = writes[position];
    if (write === undefined) break;
    if (write.endIndex > durable.index) durable.index = write.endIndex;
    if (write.hardState !== null) durable.hardState = write.hardState;
    state.persistedBytes = write.issuedBytes;
  }
  writes.splice(0, count);
  trimCache(state);
  return true;
}

/**
 * Evicts old entries from the cache. Three kinds of entry are never evicted:
 *
 * - Entries that are not durable, because the cache has the only copy.
 * - The rest of a range that is being applied and includes such entries, so that it can be read from one
 *   source.
 * - On a leader, its own uncommitted entries, whose size `uncommittedBytes` needs.
 *
 * Each kind is bounded, so the cache is bounded too.
 */
export function trimCache(state: RaftState): void {
  const { durable, appliedIndex, applyingIndex, log, options } = state;
  const unneededBytesMax = Math.min(options.cacheBytesMax, UNNEEDED_CACHE_BYTES_MAX);
  if (cacheBytes(log) <= unneededBytesMax) return;
  let upTo = durable.index;
  const settled = uncommittedBaseIndex(state);
  if (settled !== null && settled < upTo) upTo = settled;
  if (applyingIndex > durable.index && appliedIndex < upTo) upTo = appliedIndex;
  const lastUnneeded = Math.min(upTo, appliedIndex, minPeerMatchIndex(state));
  evict(log, lastUnneeded, unneededBytesMax);
  evict(log, upTo, options.cacheBytesMax);
}

/**
 * The byte limit for cached log entries that are probably no longer needed, because they are applied locally
 * and stored on every peer. It is small because short-lived objects are nearly free to garbage-collect, while
 * long-lived ones must be moved and marked.
 */
const UNNEEDED_CACHE_BYTES_MAX = 1024 * 1024;

/**
 * Returns the last index that every peer of a leader has stored. Returns Infinity on other replicas, which
 * send no entries.
 */
function minPeerMatchIndex({ role, progress }: RaftState): Index {
  let index = Number.POSITIVE_INFINITY;
  if (role === 'leader') for (const { matchIndex } of progress) if (matchIndex < index) index = matchIndex;
  return index;
}

/**
 * Returns the index after which a leader's entries count towards its limit on uncommitted bytes. That is the
 * index of the last entry that is committed or was inherited from an earlier leader. Returns null if this
 * replica is not the leader.
 */
export function uncommittedBaseIndex({ role, commitIndex, termStartIndex }: RaftState): Index | null {
  if (role !== 'leader' || termStartIndex === 0) return null;
  return commitIndex < termStartIndex ? termStartIndex - 1 : commitIndex;
}

export function emitConfigurationChanged(context: Context, rolledBack: boolean): void {
  const latest = context.state.configurations.at(-1);
  if (latest === undefined) return;
  emit(context, { kind: 'configuration-changed', ...latest, rolledBack });
}

function unissuedWrite(state: RaftState): UnissuedWrite {
  state.unissued ??= { hardState: false, cutFrom: null, appendFrom: null };
  return state.unissued;
}
