import type { Context } from '../context.ts';
import { drop, send } from '../context.ts';
import { armElectionTimer, fullHeadStartMs } from '../election/election-timer.ts';
import { becomeFollower, setLeader } from '../election/roles.ts';
import type { ReplicaId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { advanceCommitIndex } from '../log/applying.ts';
import { backlogCapacity } from '../log/backlog.ts';
import type { Entry, Index } from '../log/entry.ts';
import { entryBytes, entryMemoryBytes } from '../log/entry-size.ts';
import { countMatching, lastIndexNotAfterTerm, termAt } from '../log/log.ts';
import { appendEntry, trimCache, truncateFrom } from '../log/log-changes.ts';
import { canLeadAlone } from '../membership/membership.ts';
import type { AppendEntries, Heartbeat } from '../message.ts';
import { onStampProven } from '../reads/freshness.ts';
import { markReadIndexOverdue } from '../reads/waiting-reads.ts';
import type { PendingResponses, RaftState } from '../state.ts';
import { spareBytes } from './disk-space.ts';

type Acknowledgement = NonNullable<PendingResponses['acknowledgement']>;

/**
 * The follower's side of log replication (paper 5.3). It runs the consistency check, appends the new entries,
 * and acknowledges them once they are durable. The caller has checked that the message's term is the current
 * term.
 */
export function handleAppendEntries(context: Context, from: ReplicaId, message: AppendEntries): void {
  const { state } = context;
  const acknowledgement = onLeaderData(context, from);
  if (state.repairing && goesPastEnd(state, message)) {
    drop(context, from.id, 'repairing');
    return;
  }
  if (!logMatchesAt(state, message)) {
    if (message.prevLogIndex <= state.settledIndex) throwCommittedConflict(state, message.prevLogIndex);
    const hint = lastIndexNotAfterTerm(state.log, message.prevLogIndex, message.prevLogTerm);
    send(context, from, {
      kind: 'AppendEntriesResponse',
      accepted: false,
      term: state.hardState.term,
      rejectedIndex: message.prevLogIndex,
      hintIndex: hint.index,
      hintTerm: hint.term,
      ...incompleteFlag(state),
    });
    return;
  }
  const accepted = acceptEntries(context, message.entries);
  if (accepted < message.entries.length) {
    drop(context, from.id, state.stall.diskNearlyFull ? 'disk-nearly-full' : 'disk-backlog');
  }
  // The entries may include the first configuration that makes this replica a voter, so it now needs an
  // election timer.
  if (state.timers.election === null) armElectionTimer(context);
  acknowledgement.appendOwed = true;
  const verified = message.prevLogIndex + accepted;
  if (verified > state.verifiedIndex) state.verifiedIndex = verified;
  followCommit(context, message.leaderCommit);
}

/** Handles a heartbeat. The caller has checked that its term is the current term. */
export function handleHeartbeat(context: Context, from: ReplicaId, message: Heartbeat): void {
  const acknowledgement = onLeaderContact(context, from);
  if (message.round > acknowledgement.round) acknowledgement.round = message.round;
  followCommit(context, message.leaderCommit);
  const { freshness } = message;
  if (freshness?.boot === context.state.self.boot) onStampProven(context.state, freshness);
  markReadIndexOverdue(context.state);
}

/**
 * Rejects an AppendEntries from an older term. The response carries the current term, which makes the old
 * leader step down.
 */
export function refuseStaleAppend(context: Context, from: ReplicaId, message: AppendEntries): void {
  send(context, from, {
    kind: 'AppendEntriesResponse',
    accepted: false,
    term: context.state.hardState.term,
    rejectedIndex: message.prevLogIndex,
    hintIndex: 0,
    hintTerm: 0,
    ...incompleteFlag(context.state),
  });
}

/**
 * Rejects a heartbeat from an older term. The response carries the current term, which makes the old leader
 * step down. It acknowledges no heartbeat round and makes no promise to withhold votes.
 */
export function refuseStaleHeartbeat(context: Context, from: ReplicaId): void {
  send(context, from, {
    kind: 'HeartbeatResponse',
    term: context.state.hardState.term,
    round: 0,
    matchIndex: 0,
    verifiedIndex: 0,
    promiseMs: 0,
    stamp: 0,
  });
}

/** Records recent contact with the leader of the current term: follows it and resets the election timer. */
export function onLeaderContact(context: Context, from: ReplicaId): Acknowledgement {
  const { state } = context;
  checkOnlyLeader(state, from);
  becomeFollower(context, state.hardState.term, `${from.id} leads`);
  setLeader(context, from);
  state.leaderHeardAt = state.now;
  state.headStartMs = fullHeadStartMs(state.options);
  armElectionTimer(context);
  state.owed.acknowledgement ??= { leader: from, saidMatchIndex: 0, round: 0, appendOwed: false };
  return state.owed.acknowledgement;
}

/**
 * Records that `from` is the leader of the current term, after an AppendEntries or InstallSnapshot from it.
 * Large messages can be queued on a slow link for seconds, and arrive long after the leader has died. So only
 * the first message of a term counts as contact and resets the election timer. After that only heartbeats do,
 * because they are not queued behind data.
 */
export function onLeaderData(context: Context, from: ReplicaId): Acknowledgement {
  const { acknowledgement } = context.state.owed;
  if (acknowledgement === null) return onLeaderContact(context, from);
  checkOnlyLeader(context.state, from);
  return acknowledgement;
}

/** Asserts Election Safety (paper 5.2): at most one replica acts as leader in a term. */
function checkOnlyLeader({ role, self, owed, hardState: { term } }: RaftState, from: ReplicaId): void {
  const known = role === 'leader' ? self : (owed.acknowledgement?.leader ?? from);
  if (sameMember(known, from)) return;
  throw new InvariantViolation(
    `two leaders in term ${term}: ${known.id} (${known.incarnation}) and ${from.id} (${from.incarnation})`,
  );
}

/**
 * Returns whether an AppendEntries would extend the log past its current end. That is not allowed while a
 * hole (entries lost from the middle of the stored log) is being repaired. The in-memory log then ends before
 * the hole, and appending there would discard the entries stored after the hole, which were also
 * acknowledged.
 *
 * The follower drops such a message without a response, so the leader does not retry before the next
 * heartbeat. A message that conflicts with the log at or before its end is handled normally, because the
 * entries after the conflict are obsolete anyway.
 */
function goesPastEnd({ log }: RaftState, { prevLogIndex, entries }: AppendEntries): boolean {
  const next = entries[countMatching(log, entries)];
  return prevLogIndex > log.lastIndex || (next !== undefined && next.index > log.lastIndex);
}

/**
 * Returns the `incomplete` flag for an AppendEntries rejection, which tells the leader that this replica
 * knows its disk lost entries. The flag stays set until the next restart, even after the entries are
 * recovered. Without it, the leader would conclude that the data directory was restored from an older copy
 * (see `hasLostAcknowledgedEntries`).
 */
function incompleteFlag({ lostEntries }: RaftState): { incomplete?: true } {
  return lostEntries ? { incomplete: true } : {};
}

/**
 * Performs the AppendEntries consistency check. Entries below the compaction point are committed, so they
 * match every leader's log.
 */
function logMatchesAt({ log }: RaftState, { prevLogIndex, prevLogTerm }: AppendEntries): boolean {
  return prevLogIndex < log.floorIndex || termAt(log, prevLogIndex) === prevLogTerm;
}

/**
 * Appends the entries that the log lacks. The log is truncated only on an actual conflict, because the
 * message may be an old one, and entries beyond it may have been acknowledged since (paper, figure 2).
 *
 * While the write backlog is too large or the disk is nearly full, the follower accepts no more entries and
 * treats the message as if it ended there. The remaining entries are not acknowledged, so the leader regards
 * them as lost and resends them after a heartbeat. The follower accepts them once the backlog has drained or
 * space is free.
 *
 * @returns The number of entries, counted from the first, that the log now contains.
 */
function acceptEntries(context: Context, entries: readonly Entry[]): number {
  const { state } = context;
  const held = countMatching(state.log, entries);
  const first = entries[held];
  if (first === undefined || entryBytes(first) > spareBytes(state)) return held;
  if (first.index <= state.log.lastIndex) truncateConflict(context, first.index);
  let capacity = backlogCapacity(state);
  let accepted = held;
  for (; accepted < entries.length; accepted += 1) {
    const entry = entries[accepted];
    if (entry === undefined) break;
    const bytes = entryBytes(entry);
    const held = entryMemoryBytes(entry);
    if (held > capacity || bytes > spareBytes(state)) break;
    if (capacity === Number.POSITIVE_INFINITY) capacity = state.options.diskBacklogBytesMax;
    capacity -= held;
    if (state.stall.diskNearlyFull) state.stall.spareBytes -= bytes;
    appendEntry(context, entry);
  }
  trimCache(state);
  return accepted;
}

function truncateConflict(context: Context, index: Index): void {
  const { state } = context;
  if (index <= state.settledIndex) throwCommittedConflict(state, index);
  if (index <= state.verifiedIndex) {
    throw new InvariantViolation(
      `the leader of term ${state.hardState.term} replaced its own entry ${index}, but a leader may only append`,
    );
  }
  truncateFrom(context, index);
  // The log is being truncated at a conflict with the leader's log, so stop fetching any entries that the
  // disk lost. Those entries came after the conflict, so they are not in the leader's log and are no longer
  // needed.
  state.repairing = false;
}

/**
 * Reports a violation of Leader Completeness (paper 5.4.3): every leader's log must contain all committed
 * entries.
 */
function throwCommittedConflict(state: RaftState, index: Index): never {
  throw new InvariantViolation(
    `the leader of term ${state.hardState.term} has a conflicting entry at ${index}, ` +
      `but the local log is committed up to ${state.settledIndex}`,
  );
}

/**
 * Advances the follower's commit index, but not beyond `verifiedIndex`, up to which its log is known to match
 * the current leader's. Later entries may be left over from an older leader, and may differ from those that
 * the current leader committed at the same indexes.
 */
export function followCommit(context: Context, leaderCommit: Index): void {
  const { verifiedIndex } = context.state;
  advanceCommitIndex(context, leaderCommit < verifiedIndex ? leaderCommit : verifiedIndex);
  // If the newly committed configuration makes this replica the only voter, the old leader has removed itself
  // and stepped down, so campaign now.
  if (canLeadAlone(context.state)) armElectionTimer(context);
}
