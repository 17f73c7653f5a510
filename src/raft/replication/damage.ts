import type { Context } from '../context.ts';
import { emit } from '../context.ts';
import type { HardState, MissingEntries } from '../effect.ts';
import { armElectionTimer } from '../election/election-timer.ts';
import type { RequestId } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { commitRecoveredPosition } from '../log/committed-position.ts';
import type { ConfigurationEntry, Index, Term, TermRun } from '../log/entry.ts';
import { extendUncached, termAt } from '../log/log.ts';
import { emitConfigurationChanged, setMissing, truncateStorageToLogEnd } from '../log/log-changes.ts';
import { isVoter } from '../membership/configuration.ts';
import { cancelRead, requestRead } from '../reads/waiting-reads.ts';
import type { RaftState } from '../state.ts';

/**
 * Recovery of a replica whose disk lost entries that it may have acknowledged (docs/internals/decisions/0010). Its log
 * ends before the first lost entry, and `hardState.missing` records the last position (index/term) that it
 * may have acknowledged:
 *
 *     acknowledged       1 1 2 2 2 3 3
 *     hole on disk       1 1 . . 2 3 3      missing = 7/3, the log is 1 1
 *     tail lost          1 1 2 2 . . .      missing = ?/3, the log is 1 1 2 2
 *
 * Every quorum that counted one of those acknowledgements relies on this replica not to vote for a candidate
 * that lacks the entry (paper 5.4.1). So the replica applies the election restriction to `missing` as well as
 * to its actual log. It also does not campaign until its durable log is at least as up-to-date as `missing`.
 * From then on, the log contains every committed entry that the replica ever acknowledged:
 *
 * - If the last entry has a term after `missing.term`, the log up to it equals the log of that term's leader
 *   (Log Matching, paper 5.3), which contains every entry committed in earlier terms (Leader Completeness,
 *   paper 5.4.3).
 * - If the last entry has term `missing.term` and is at or after `missing.index`, it came from the same
 *   leader as the entry at `missing`, so the log up to there is the same as before.
 */

/**
 * The description of the log damage that the storage found when it was opened, limited to the fields that the
 * Raft core needs.
 */
export interface FoundDamage {
  /** The missing ranges in the middle of the log. Empty if the tail of the log is missing. */
  readonly holes: readonly unknown[];
  /** The position of the last entry before the damage occurred, or null if it is unknown. */
  readonly end: { readonly index: Index; readonly term: Term } | null;
}

/**
 * Returns the last log position that this replica may have acknowledged before its disk lost entries. It is
 * the later of two: the position that an earlier run recorded in the hard state, and the one implied by
 * damage found at this startup.
 */
export function missingAtStart(hardState: HardState, damage: FoundDamage | null): MissingEntries | null {
  const known = hardState.missing ?? null;
  if (damage === null) return known;
  // If the damage hides where the log ended, use the stored term as the bound on what may have been
  // acknowledged: a replica acknowledges nothing in a term until that term is durable.
  const found = damage.end ?? { term: hardState.term, index: null };
  if (known === null || reachesFurther(found, known)) return { term: found.term, index: found.index };
  return known;
}

/**
 * Returns whether a log that ends at `last` is at least as up-to-date (paper 5.4.1) as `missing`, the last
 * position that this replica may have acknowledged before its disk lost entries. If the index of `missing` is
 * unknown, it counts as later than every entry of its term.
 */
export function isPastMissing(
  missing: MissingEntries | undefined,
  last: { readonly index: Index; readonly term: Term },
): boolean {
  return missing === undefined || !reachesFurther(missing, last);
}

/**
 * Marks a damaged log as recovered once its durable part has caught up with `hardState.missing`, the last
 * position that the replica may have acknowledged. If the index of that position is unknown, this function
 * sends a ReadIndex request, and the leader's commit index is used instead.
 *
 * Runs in every `takeEffects()` call while entries are missing, but does nothing while a hole in the middle
 * of the log is being repaired: the entries stored after the hole do not count yet, and must not be discarded.
 */
export function advanceRecovery(context: Context): void {
  const { state } = context;
  const { missing } = state.hardState;
  if (missing === undefined || state.repairing) return;
  const { index } = state.durable;
  if (isPastMissing(missing, { index, term: termAt(state.log, index) ?? 0 })) {
    clearMissing(context);
  } else if (missing.index === null && state.endAsked === null) {
    state.endAsked = requestRead(context, false);
  }
}

/**
 * Determines how far a log that lost a tail of unknown length must be recovered, from the leader's response
 * to a ReadIndex request.
 *
 * The request was made after this replica restarted, and the current leader responded that an entry of its
 * own term is committed at `index`. Since the leader first noticed the restart, it has counted no
 * acknowledgement from before it (boots.ts). So any entry whose commitment depends on an acknowledgement of a
 * lost entry was either committed by this leader before it responded, or committed in an earlier term. In
 * both cases it is at or below `index` in the leader's log, so recovering that log up to `index` is enough.
 *
 * @returns False if `readId` is an ordinary read.
 */
export function resolveMissingEnd(context: Context, readId: RequestId, index: Index): boolean {
  const { state } = context;
  if (state.endAsked === null || state.endAsked.sequence !== readId.sequence) return false;
  state.endAsked = null;
  if (state.hardState.missing !== undefined) setMissing(state, { term: state.hardState.term, index });
  return true;
}

/**
 * Limits the acknowledgement of a replica that needs the current leader to determine where its log ended. Until that
 * end is durable, the replica does not acknowledge an uncommitted configuration that makes or keeps it a voter. A
 * leader that is no longer a voter steps down once the configuration is committed (dissertation 4.2.2). If the new
 * majority needed this replica, which would then vote for no candidate, no successor could be elected.
 *
 * Acknowledging less is always safe: to the leader it looks like a slow disk, so the commit rule (paper 5.4.2) only
 * waits longer. The wait ends, because a leader appends a configuration only after it has committed an entry of its
 * term, and can then answer the ReadIndex request with heartbeats alone (dissertation 6.4). A configuration of an
 * earlier term is not held back, because the leader's first commit may need this acknowledgement.
 */
export function limitAcknowledgement(state: RaftState, matchIndex: Index): Index {
  const { hardState, durable, configurations, commitIndex, log, self } = state;
  const isEndUnknown = ({ missing }: HardState): boolean =>
    missing?.index === null && missing.term === hardState.term;
  const latest = configurations[configurations.length - 1];
  if (latest === undefined || latest.index <= commitIndex || latest.index > matchIndex) return matchIndex;
  const mustWait =
    (isEndUnknown(hardState) || isEndUnknown(durable.hardState)) &&
    termAt(log, latest.index) === hardState.term &&
    isVoter(latest.configuration, self);
  return mustWait ? latest.index - 1 : matchIndex;
}

/**
 * Extends the log after peers have supplied the entries missing from its middle and the storage is intact
 * again.
 */
export function onRepaired(
  context: Context,
  recovered: {
    readonly lastIndex: Index;
    readonly runs: readonly TermRun[];
    readonly configurations: readonly ConfigurationEntry[];
  },
): void {
  const { state } = context;
  if (!state.repairing) return;
  state.repairing = false;
  const { lastIndex } = state.log;
  if (recovered.lastIndex < lastIndex || state.durable.index !== lastIndex) {
    throw new InvariantViolation(
      `the repaired log ends at ${recovered.lastIndex}, which is inconsistent with the log before the repair: it must be durable up to ${lastIndex} with nothing appended`,
    );
  }
  extendUncached(state.log, recovered.runs, recovered.lastIndex);
  state.durable.index = recovered.lastIndex;
  // Any pending writes were issued while the lost entries were being fetched from peers, so they neither
  // append nor truncate. When they complete, the log is therefore still durable up to its repaired end.
  for (const write of state.writes) write.endIndex = recovered.lastIndex;
  const later = recovered.configurations.filter(({ index }) => index > lastIndex);
  for (const { index, configuration } of later) state.configurations.push({ index, configuration });
  if (later.length > 0) emitConfigurationChanged(context, false);
  emit(context, { kind: 'log-repaired', from: lastIndex + 1, to: recovered.lastIndex });
  commitRecoveredPosition(context);
}

/**
 * Abandons the repair of a hole (entries lost from the middle of the log) when no peer can supply those
 * entries; the leader will replicate the rest of the log instead. The stored entries after the hole are
 * truncated immediately, so that the log on disk ends where the in-memory log does before anything else is
 * written.
 */
export function abandonRepair(context: Context): void {
  const { state } = context;
  if (!state.repairing) return;
  state.repairing = false;
  truncateStorageToLogEnd(state);
  emit(context, { kind: 'repair-abandoned', lastIndex: state.log.lastIndex });
}

function clearMissing(context: Context): void {
  const { state } = context;
  if (state.endAsked !== null) cancelRead(state, state.endAsked);
  state.endAsked = null;
  setMissing(state, null);
  emit(context, { kind: 'log-whole', lastIndex: state.log.lastIndex });
  if (state.timers.election === null) armElectionTimer(context);
}

function reachesFurther(a: MissingEntries, b: MissingEntries): boolean {
  if (a.term !== b.term) return a.term > b.term;
  return b.index !== null && (a.index === null || a.index > b.index);
}
