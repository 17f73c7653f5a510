import type { Context } from '../context.ts';
import { drop, emit, nextRequestId, send } from '../context.ts';
import { armElectionTimer } from '../election/election-timer.ts';
import { becomeFollower } from '../election/roles.ts';
import type { ReplicaId, RequestId } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { advanceCommitIndex } from '../log/applying.ts';
import { moveFloor } from '../log/floor.ts';
import { termAt } from '../log/log.ts';
import type { SnapshotMeta } from '../log/snapshot.ts';
import { sameSnapshot } from '../log/snapshot.ts';
import type { InstallSnapshot } from '../message.ts';
import type { RaftState } from '../state.ts';
import { onLeaderData } from './append-entries.ts';
import type { ReceivingSnapshot } from './state.ts';

/**
 * The follower's side of InstallSnapshot (paper 7). The follower writes chunks to the storage one at a time
 * and reports its offset to the leader. A partial snapshot is kept across leader changes, so a new leader
 * with the same snapshot can resume the transfer. Once the storage has verified the complete snapshot and
 * made it durable, the follower installs it, unless its log has caught up in the meantime.
 */

/** Handles a snapshot chunk. The caller has checked that its term is the current term. */
export function handleInstallSnapshot(context: Context, from: ReplicaId, message: InstallSnapshot): void {
  const { state } = context;
  const acknowledgement = onLeaderData(context, from);
  const { snapshot } = message;
  if (snapshot.index <= state.settledIndex) {
    assertNoCommittedConflict(state, snapshot);
    // The follower does not need this snapshot. Its log holds the committed entries up to settledIndex, and
    // so does the leader's (paper 5.4.3), so the logs match up to the snapshot's index. An ordinary
    // acknowledgement, sent once those entries are durable, makes the leader continue from there.
    if (snapshot.index > state.verifiedIndex) state.verifiedIndex = snapshot.index;
    acknowledgement.appendOwed = true;
    return;
  }
  if (state.stall.diskNearlyFull) {
    drop(context, from.id, 'disk-nearly-full');
    return;
  }
  const receiving = findOrStartTransfer(context, message);
  if (receiving === null) return;
  if (hasNewData(receiving, message)) enqueueChunk(context, receiving, message);
  // The message has no new snapshot data. Report the written offset to the leader now, unless a chunk is
  // being written, in which case the offset is reported when that write completes.
  else if (receiving.handedOffset === receiving.writtenOffset) sendOffset(context, receiving);
}

/**
 * Like `refuseStaleAppend`, for a snapshot chunk. The response carries the current term, which makes the old
 * leader step down.
 */
export function refuseStaleSnapshot(context: Context, from: ReplicaId, { snapshot }: InstallSnapshot): void {
  send(context, from, {
    kind: 'InstallSnapshotResponse',
    term: context.state.hardState.term,
    snapshotIndex: snapshot.index,
    snapshotTerm: snapshot.term,
    offset: 0,
  });
}

export function onSnapshotWritten(context: Context, transferId: RequestId, offset: number): void {
  const { receiving } = context.state;
  if (receiving === null || !hasTransferId(receiving, transferId)) return;
  if (offset !== receiving.handedOffset || offset <= receiving.writtenOffset) return;
  receiving.writtenOffset = offset;
  sendOffset(context, receiving);
  submitNextChunk(context, receiving);
}

export function onSnapshotStored({ state }: Context, transferId: RequestId): void {
  const { receiving } = state;
  if (receiving === null || !hasTransferId(receiving, transferId) || !receiving.complete) return;
  receiving.writtenOffset = receiving.snapshot.size;
  receiving.stored = true;
}

/**
 * Discards a received snapshot that failed verification. The leader learns that it must restart the transfer
 * when it next asks how much of the snapshot this follower has.
 */
export function onSnapshotFailed({ state }: Context, transferId: RequestId): void {
  if (state.receiving !== null && hasTransferId(state.receiving, transferId)) state.receiving = null;
}

/**
 * Installs an incoming snapshot once it is stored, or abandons a transfer that is no longer needed. Runs in
 * every `takeEffects()` call during a transfer.
 */
export function finishReceiving(context: Context): void {
  const { state } = context;
  const { receiving } = state;
  if (receiving === null) return;
  if (receiving.stored) {
    // Before installing the snapshot, wait until the state machine has finished the entries that it is
    // applying. They are read from the log that the snapshot is about to replace, and their completion must
    // not be reported after the restore.
    const isBusy = state.applyingIndex > state.appliedIndex;
    if (isBusy && !isObsolete(state, receiving)) return;
    state.receiving = null;
    install(context, receiving.snapshot);
  } else if (!receiving.complete && (isObsolete(state, receiving) || state.role === 'leader')) {
    abandon(context, receiving);
  }
}

/**
 * Installs a snapshot that was received from a leader and is now durable. This never decreases the term, the
 * commit index or the applied index.
 */
function install(context: Context, snapshot: SnapshotMeta): void {
  const { state } = context;
  const { index, term, configuration } = snapshot;
  if (index > (state.snapshot?.index ?? 0)) state.snapshot = snapshot;
  if (index <= state.settledIndex) {
    assertNoCommittedConflict(state, snapshot);
    return;
  }
  const logMatches = termAt(state.log, index) === term;
  if (!logMatches) {
    // The snapshot covers only committed entries, so it cannot conflict with the current leader's log, or
    // with a prefix verified against that log.
    if (state.role === 'leader' || index <= state.verifiedIndex) throwLeaderConflict(state, snapshot);
    // End any campaign in progress, because its vote requests described the log that the snapshot is
    // replacing.
    becomeFollower(context, state.hardState.term, 'a snapshot replaced its log');
  }
  if (state.role === 'leader') return;

  moveFloor(context, { index, term, configuration });
  if (state.keepFrom <= index) state.keepFrom = index + 1;
  // The snapshot covers only committed entries, so it matches every leader's log (paper 5.4.3).
  if (state.verifiedIndex < index) state.verifiedIndex = index;
  advanceCommitIndex(context, index);
  if (state.owed.acknowledgement !== null) state.owed.acknowledgement.appendOwed = true;
  emit(context, { kind: 'snapshot-installed', index, term });
  if (index > state.appliedIndex) {
    state.applyingIndex = index;
    state.restoring = snapshot;
    context.effects.push({ kind: 'restore', snapshot });
  }
  if (state.timers.election === null) armElectionTimer(context);
}

/**
 * Returns the transfer that the message belongs to, starting a new one if necessary. Returns null if the
 * message is outdated or must wait.
 *
 * A leader's snapshots only move forward, so an older snapshot in the same term indicates a delayed message.
 * A leader of a later term may have only an older snapshot, so that one is accepted. A transfer that has
 * received all its bytes is allowed to finish, because it no longer depends on any leader.
 */
function findOrStartTransfer(
  context: Context,
  { term, snapshot }: InstallSnapshot,
): ReceivingSnapshot | null {
  const { state } = context;
  const { receiving } = state;
  if (receiving !== null && sameSnapshot(receiving.snapshot, snapshot)) {
    receiving.term = term;
    return receiving;
  }
  if (receiving !== null) {
    if (receiving.complete || (receiving.term === term && snapshot.index < receiving.snapshot.index))
      return null;
    abandon(context, receiving);
  }
  state.receiving = {
    transferId: nextRequestId(state),
    snapshot,
    term,
    handedOffset: 0,
    writtenOffset: 0,
    waiting: [],
    complete: false,
    stored: false,
  };
  return state.receiving;
}

/**
 * Returns whether the chunk contains bytes not yet submitted to the storage. A snapshot of zero bytes has no
 * data chunks, so the empty chunk with which the leader asks for the follower's progress counts as its data.
 */
function hasNewData(receiving: ReceivingSnapshot, { offset, data, snapshot }: InstallSnapshot): boolean {
  if (receiving.complete) return false;
  return snapshot.size === 0 || (data.length > 0 && offset + data.length > receiving.handedOffset);
}

function enqueueChunk(
  context: Context,
  receiving: ReceivingSnapshot,
  { offset, data }: InstallSnapshot,
): void {
  const { waiting } = receiving;
  const isQueued = waiting.some((chunk) => chunk.offset === offset && chunk.data.length >= data.length);
  const queueLimit = context.state.options.snapshotChunksInflightMax;
  // Queue the snapshot chunk for writing unless it is already queued. If the queue is full, drop the chunk
  // unless it is the next one needed; the leader will resend it.
  if (!isQueued && (waiting.length < queueLimit || offset <= receiving.handedOffset))
    waiting.push({ offset, data });
  // If the snapshot chunk starts beyond the expected offset and nothing is being written, an earlier chunk is
  // missing. Report the expected offset to the leader.
  const isGap = offset > receiving.handedOffset && receiving.handedOffset === receiving.writtenOffset;
  if (isGap) sendOffset(context, receiving);
  submitNextChunk(context, receiving);
}

/** Submits the next queued snapshot chunk to the storage, if the previous chunk has been written. */
function submitNextChunk(context: Context, receiving: ReceivingSnapshot): void {
  const { snapshot, handedOffset, writtenOffset, transferId } = receiving;
  if (handedOffset > writtenOffset || receiving.complete) return;
  const next = receiving.waiting.find(
    ({ offset, data }) =>
      offset <= handedOffset && (offset + data.length > handedOffset || snapshot.size === 0),
  );
  if (next === undefined) return;
  const data = next.data.subarray(handedOffset - next.offset);
  receiving.handedOffset = handedOffset + data.length;
  receiving.complete = receiving.handedOffset === snapshot.size;
  receiving.waiting = receiving.waiting.filter(
    (chunk) => chunk.offset + chunk.data.length > receiving.handedOffset,
  );
  context.effects.push({ kind: 'receive-snapshot', transferId, snapshot, offset: handedOffset, data });
}

/**
 * Tells the leader how many bytes of the incoming snapshot have been written. After a term change, nothing is
 * sent until the new leader has sent a message about the same snapshot.
 */
function sendOffset(context: Context, { snapshot, writtenOffset, term }: ReceivingSnapshot): void {
  const { hardState, owed } = context.state;
  if (owed.acknowledgement === null || term !== hardState.term) return;
  send(context, owed.acknowledgement.leader, {
    kind: 'InstallSnapshotResponse',
    term,
    snapshotIndex: snapshot.index,
    snapshotTerm: snapshot.term,
    offset: writtenOffset,
  });
}

function abandon(context: Context, receiving: ReceivingSnapshot): void {
  context.state.receiving = null;
  if (receiving.handedOffset === 0) return;
  context.effects.push({ kind: 'abandon-snapshot', transferId: receiving.transferId });
}

function isObsolete({ settledIndex }: RaftState, { snapshot }: ReceivingSnapshot): boolean {
  return snapshot.index <= settledIndex;
}

function hasTransferId({ transferId }: ReceivingSnapshot, other: RequestId): boolean {
  return transferId.sequence === other.sequence && transferId.boot === other.boot;
}

/**
 * Throws if the snapshot conflicts with a committed entry in the local log. Both hold only committed entries
 * at that index, so they must agree (paper 5.4.3).
 */
function assertNoCommittedConflict(state: RaftState, { index, term }: SnapshotMeta): void {
  const localTerm = termAt(state.log, index);
  if (localTerm === null || localTerm === term) return;
  throw new InvariantViolation(
    `the snapshot has term ${term} at index ${index}, but the local log has committed ${index}/${localTerm}`,
  );
}

function throwLeaderConflict(state: RaftState, { index, term }: SnapshotMeta): never {
  throw new InvariantViolation(
    `the snapshot at ${index}/${term} conflicts with the log of the leader of term ${state.hardState.term}, ` +
      `whose term at that index is ${termAt(state.log, index) ?? 'unknown'}`,
  );
}
