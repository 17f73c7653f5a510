import type { Context } from '../context.ts';
import { drop, send } from '../context.ts';
import type { ReplicaId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import { isMember } from '../membership/configuration.ts';
import { currentConfiguration } from '../membership/membership.ts';
import type { ReadIndexRequest, ReadIndexResponse } from '../message.ts';
import { followCommit } from '../replication/append-entries.ts';
import { resolveMissingEnd } from '../replication/damage.ts';
import { confirmedRound, sendHeartbeats } from '../replication/heartbeats.ts';
import { holdsLease } from './lease.ts';
import type { PendingRead } from './state.ts';
import { nextRound } from './waiting-reads.ts';

/**
 * Linearizable reads without a log write (ReadIndex, dissertation 6.4). The leader confirms, *after the read
 * was requested*, that it is still the leader, and grants the read at its commit index. The requester serves
 * the read once it has applied that index. This is linearizable for three reasons:
 *
 * 1. The leader first commits an entry of its own term. Before that, its commit index may be out of date
 *   (paper 8).
 * 2. A quorum acknowledges a heartbeat round that was sent after the read was requested. So no newer leader
 *   was elected before the read began, and the commit index covers every write that had completed by then.
 *   This needs no clock. A lease (lease.ts) replaces this round.
 * 3. Any delay between the confirmation and the read is harmless. The state that is read includes at least
 *   that index, so the read takes effect at the confirmation or later, between its invocation and its
 *   response.
 *
 * Reads requested while a round is in flight share the next round.
 *
 * A follower or learner has one ReadIndexRequest in flight at a time. The request names its latest read, and
 * the response covers that read and all earlier ones. Read ids include the boot number, envelopes include the
 * node id and incarnation, and none of these is reused, so a delayed response cannot grant a later read. An
 * unanswered request is resent to the current leader.
 */

/**
 * Grants the pending linearizable reads for which the leader has confirmed its leadership, and sends the
 * heartbeats or ReadIndex request needed to confirm the rest. Runs in every `takeEffects()` call
 * while reads are pending, and must not run otherwise.
 */
export function advanceReads(context: Context): void {
  const { state } = context;
  if (state.role === 'leader') confirmReads(context);
  else sendReadIndexRequest(context);
}

/** Handles a ReadIndexRequest. The caller has checked that its term is the current term. */
export function handleReadIndexRequest(context: Context, from: ReplicaId, message: ReadIndexRequest): void {
  const { state } = context;
  const { readId, lease } = message;
  if (state.role !== 'leader') {
    drop(context, from.id, 'unexpected-in-role');
    return;
  }
  if (!isMember(currentConfiguration(state), from)) {
    drop(context, from.id, 'not-a-member');
    return;
  }
  const known = state.reads.find(({ asker }) => asker !== null && sameMember(asker, from));
  // Ignore a retransmitted ReadIndex request, so that the read keeps waiting for its original heartbeat round
  // and is not postponed.
  if (known?.asker?.boot === from.boot && known.readId.sequence >= readId.sequence) return;
  // A member's newer ReadIndex request replaces its earlier one, so the leader holds at most one pending read
  // per member.
  state.reads = state.reads.filter((read) => read !== known);
  state.reads.push({ readId, asker: from, lease, round: nextRound(state) });
}

/** Handles a ReadIndexResponse. The caller has checked that its term is the current term. */
export function handleReadIndexResponse(context: Context, from: ReplicaId, message: ReadIndexResponse): void {
  const { state } = context;
  const { readId, index } = message;
  if (state.role === 'leader' || readId.boot !== state.self.boot) {
    drop(context, from.id, 'unexpected-in-role');
    return;
  }
  if (state.asked !== null && state.asked.readId.sequence <= readId.sequence) state.asked = null;
  const covered = state.reads.filter((read) => read.readId.sequence <= readId.sequence);
  if (covered.length === 0) return;
  state.reads = state.reads.filter((read) => read.readId.sequence > readId.sequence);
  for (const { readId: granted } of covered) {
    if (resolveMissingEnd(context, granted, index)) continue;
    context.effects.push({ kind: 'read-granted', readId: granted, index });
  }
  // The index in a ReadIndex response is the current leader's commit index, so advance the local commit index
  // now instead of waiting for the next heartbeat.
  followCommit(context, index);
}

function confirmReads(context: Context): void {
  const { state } = context;
  if (state.commitIndex < state.termStartIndex) return;
  grantConfirmedReads(context);
  // Keep one heartbeat round in flight at a time to confirm reads; reads that arrive meanwhile share the next
  // one. A periodic heartbeat round also counts as being in flight.
  const isRoundInFlight = state.reads.some(({ round }) => round !== null && round <= state.lastRound);
  if (isRoundInFlight || state.reads.length === 0) return;
  sendHeartbeats(context);
  // A sole voter is a quorum by itself, so the heartbeat round that it has just started is already confirmed,
  // and its reads can be granted now.
  grantConfirmedReads(context);
}

function grantConfirmedReads(context: Context): void {
  const { state } = context;
  const confirmed = confirmedRound(state);
  const byLease = state.reads.some(({ lease }) => lease) && holdsLease(state);
  const waiting: PendingRead[] = [];
  for (const read of state.reads) {
    const proven = (read.round !== null && read.round <= confirmed) || (read.lease && byLease);
    if (proven) grant(context, read, state.commitIndex);
    else waiting.push(read);
  }
  state.reads = waiting;
}

function grant(context: Context, { readId, asker }: PendingRead, index: Index): void {
  if (asker === null) context.effects.push({ kind: 'read-granted', readId, index });
  else send(context, asker, { kind: 'ReadIndexResponse', term: context.state.hardState.term, readId, index });
}

function sendReadIndexRequest(context: Context): void {
  const { state } = context;
  const { leader, asked, reads } = state;
  const last = reads[reads.length - 1];
  if (leader === null || last === undefined) {
    state.asked = null;
    return;
  }
  const isSameLeader = asked !== null && sameMember(asked.leader, leader);
  if (isSameLeader && !asked.overdue) return;
  // A ReadIndex request that is resent to the same leader keeps its original read id, because that leader may
  // already be confirming the read.
  const readId = isSameLeader ? asked.readId : last.readId;
  const covered = reads.filter((read) => read.readId.sequence <= readId.sequence);
  state.asked = {
    readId,
    leader: { id: leader.id, incarnation: leader.incarnation },
    askedAt: state.now,
    overdue: false,
  };
  const { term } = state.hardState;
  send(context, leader, {
    kind: 'ReadIndexRequest',
    term,
    readId,
    lease: covered.every(({ lease }) => lease),
  });
}
