import type { Context } from '../context.ts';
import { drop, send } from '../context.ts';
import type { ReplicaId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import { isMember } from '../membership/configuration.ts';
import { currentConfiguration } from '../membership/membership.ts';
import { isQuorum } from '../membership/quorum.ts';
import type { ReadIndexRequest, ReadIndexResponse } from '../message.ts';
import { followCommit } from '../replication/append-entries.ts';
import { resolveMissingEnd } from '../replication/damage.ts';
import { confirmedRound, sendHeartbeats } from '../replication/heartbeats.ts';
import { progressOf } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import { onStampProven } from './freshness.ts';
import { holdsLease } from './lease.ts';
import { type PendingRead, READ_WINDOW } from './state.ts';
import { nextRound } from './waiting-reads.ts';

/**
 * Linearizable reads without a log write (ReadIndex, dissertation 6.4). The leader confirms, *after the read
 * was requested*, that it is still the leader, and grants the read at its commit index. The requester serves
 * the read once it has applied that index. This is linearizable for three reasons:
 *
 * 1. The leader first commits an entry of its own term. Before that, its commit index may be out of date
 *   (paper 8).
 * 2. Each member of a quorum was still in the leader's term at some moment after the read began. A vote is
 *    durable before it counts, and a member's term never falls below its durable term. So none of them had
 *    voted in a later term, no newer leader was elected before the read began, and the commit index covers
 *    every write that had completed by then. This needs no clock. A lease (lease.ts) replaces this step.
 * 3. Any delay between the confirmation and the read is harmless. The state that is read includes at least
 *   that index, so the read takes effect at the confirmation or later, between its invocation and its
 *   response.
 *
 * For step 2 the leader counts itself, each member that acknowledges a heartbeat round that was sent after the
 * request arrived, and the requester. With three voters, a follower and the leader are a quorum, so the
 * follower's read needs no round. Counting the requester has four conditions:
 *
 * a. The request has the leader's term (receive.ts). A leader drops the requests that it holds when it steps down.
 * b. The request was sent after its reads began. It names the requester's latest read, and the response covers
 *    only that read and earlier ones. Read ids include the boot number, envelopes include the node id and
 *    incarnation, and none of these is reused, so a delayed or duplicated message cannot grant a later read.
 * c. The request counts for no other read, no lease, no CheckQuorum, and no staleness bound of the leader or of
 *    another member. The leader cannot tell how old it is, and its sender may have elected another leader since.
 *    The read that it confirms does become the requester's own bound. That is safe, because the read's stamp
 *    precedes the request.
 * d. The requester counts only as it would in an election: as a voter with this incarnation, in the configuration
 *    at the time of the grant, and separately in each half of a joint configuration.
 *
 * The request says nothing about the requester's log, so a voter with a damaged log counts too. One that has lost
 * its term or vote has a new incarnation. The requester's term need not be durable: step 2 concerns only the votes
 * that it had cast before the request.
 *
 * Up to `READ_WINDOW` rounds, and as many requests of each member, are in flight at a time. Further reads share
 * the next one. A request that stays unanswered is resent.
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
  const isOfSender = ({ asker }: PendingRead): boolean => asker !== null && sameMember(asker, from);
  state.reads = state.reads.filter((read) => !isOfSender(read) || read.asker?.boot === from.boot);
  const held = state.reads.filter(isOfSender);
  // A request never replaces an earlier one, which a steady stream of them could otherwise postpone for ever.
  // If a held request covers this one, its response does too. One that exceeds the window will be resent.
  if (held.length >= READ_WINDOW || held.some((read) => read.readId.sequence >= readId.sequence)) return;
  state.reads.push({ readId, asker: from, lease, round: nextRound(state), stamp: null });
}

/** Handles a ReadIndexResponse. The caller has checked that its term is the current term. */
export function handleReadIndexResponse(context: Context, from: ReplicaId, message: ReadIndexResponse): void {
  const { state } = context;
  const { readId, index } = message;
  if (state.role === 'leader' || readId.boot !== state.self.boot) {
    drop(context, from.id, 'unexpected-in-role');
    return;
  }
  const { asked } = state;
  if (asked === null || asked.readId.sequence <= readId.sequence) state.asked = null;
  else asked.earlier = asked.earlier.filter((sequence) => sequence > readId.sequence);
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
  const stamp = covered.findLast(({ lease }) => !lease)?.stamp ?? null;
  if (stamp !== null) onStampProven(state, { stamp, index });
}

function confirmReads(context: Context): void {
  const { state } = context;
  if (state.commitIndex < state.termStartIndex) return;
  grantConfirmedReads(context);
  // The reads are in the order of their rounds. Periodic rounds also count as being in flight.
  const { reads, lastRound } = state;
  const needsRound = (reads.at(-1)?.round ?? 0) > lastRound;
  const roundsInFlight = lastRound + 1 - (reads[0]?.round ?? 0);
  if (!needsRound || roundsInFlight >= READ_WINDOW) return;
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
    if (proven || isConfirmedWithRequester(state, read)) grant(context, read, state.commitIndex);
    else waiting.push(read);
  }
  state.reads = waiting;
}

function isConfirmedWithRequester(state: RaftState, { asker, round }: PendingRead): boolean {
  if (asker === null || round === null) return false;
  return isQuorum(currentConfiguration(state), (voter) => {
    if (sameMember(voter, state.self) || sameMember(voter, asker)) return true;
    return (progressOf(state, voter)?.answeredRound ?? 0) >= round;
  });
}

function grant(context: Context, { readId, asker }: PendingRead, index: Index): void {
  if (asker === null) context.effects.push({ kind: 'read-granted', readId, index });
  else send(context, asker, { kind: 'ReadIndexResponse', term: context.state.hardState.term, readId, index });
}

function sendReadIndexRequest(context: Context): void {
  const { state } = context;
  const { leader, reads } = state;
  const { term } = state.hardState;
  const last = reads[reads.length - 1];
  if (leader === null || last === undefined) {
    state.asked = null;
    return;
  }
  const asked = state.asked?.term === term ? state.asked : null;
  let { readId } = last;
  let earlier: number[] = [];
  if (asked !== null) {
    const hasRoom = asked.earlier.length + 1 < READ_WINDOW;
    if (hasRoom && readId.sequence > asked.readId.sequence)
      earlier = [...asked.earlier, asked.readId.sequence];
    // A resent request keeps its read id, because the leader may already be confirming that read.
    else if (asked.overdue) ({ readId, earlier } = asked);
    else return;
  }
  state.asked = { readId, earlier, term, askedAt: state.now, overdue: false };
  // The response also grants the reads of earlier requests, so they too must allow a lease.
  const covered = reads.filter((read) => read.readId.sequence <= readId.sequence);
  send(context, leader, {
    kind: 'ReadIndexRequest',
    term,
    readId,
    lease: covered.every(({ lease }) => lease),
  });
}
