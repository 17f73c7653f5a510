import type { Context } from '../context.ts';
import { drop, emit, nextRequestId, send } from '../context.ts';
import type { RaftEvent } from '../event.ts';
import type { ReplicaId, RequestId } from '../identity.ts';
import { sameMember } from '../identity.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import type { Index } from '../log/entry.ts';
import type { SnapshotMeta } from '../log/snapshot.ts';
import type { InstallSnapshotResponse } from '../message.ts';
import type { RaftState } from '../state.ts';
import type { Progress, SnapshotTransfer } from './progress.ts';
import { becomeReplicate, becomeSnapshot } from './progress.ts';

/**
 * The leader's side of InstallSnapshot (paper 7). When a peer needs compacted entries, the leader first
 * queries how much of the snapshot it has, since an earlier leader may have sent part of it. The leader then
 * streams chunks from that offset, a few at a time, and the peer responds with the next offset that it needs.
 *
 * Lost chunks are detected like lost appends: when the peer acknowledges a later heartbeat round, the leader
 * queries its offset again. So a transfer to a responsive peer never gets stuck, and an unresponsive peer is
 * sent no more data. The transfer ends when the peer acknowledges the snapshot's index as durable, as it
 * would for any entry.
 */

/** Starts a snapshot transfer to a peer whose next entry has been compacted. */
export function beginTransfer(state: RaftState, progress: Progress): void {
  becomeSnapshot(progress, newTransfer(state, 'begun'));
}

/**
 * For each peer that needs a snapshot, asks how much of it the peer has when necessary, and loads the next
 * chunks as far as flow control and the rate limit allow. Runs on the leader in every `takeEffects()` call.
 */
export function sendSnapshots(context: Context): void {
  const { state } = context;
  for (const progress of state.progress) {
    if (progress.transfer === null || progress.departing !== null || progress.nearlyFull) continue;
    switchToLatestSnapshot(state, progress, progress.transfer);
    queryOffset(context, progress, progress.transfer);
  }
  state.timers.snapshotTransfer = null;
  for (;;) {
    const next = nextPeerToServe(state);
    if (next === null) return;
    const { until } = state.pacing;
    if (until !== null && until > state.now) {
      state.timers.snapshotTransfer = until;
      return;
    }
    loadChunk(context, next.progress, next.transfer);
  }
}

/**
 * Returns the snapshot that the peer is receiving, unless the transfer has not begun or has made no progress for
 * `catchUpTimeoutMs`. The leader keeps that snapshot and the entries after it, so a transfer outlasts a short outage,
 * and a peer that never returns does not take the leader's disk space for good.
 */
export function snapshotInTransfer({ now, options }: RaftState, { transfer }: Progress): SnapshotMeta | null {
  if (transfer === null || transfer.acknowledgedOffset === null) return null;
  return now - transfer.progressAt < options.catchUpTimeoutMs ? transfer.snapshot : null;
}

/** Sends a snapshot chunk that the storage has loaded, or restarts the transfer if the load failed. */
export function onSnapshotLoaded(context: Context, loadId: RequestId, data: Uint8Array | null): void {
  const { state } = context;
  const progress = state.progress.find(({ transfer }) => {
    const loading = transfer?.loading?.loadId;
    return loading?.sequence === loadId.sequence && loading.boot === loadId.boot;
  });
  const transfer = progress?.transfer;
  const loading = transfer?.loading;
  if (progress === undefined || transfer == null || loading == null) return;
  if (data === null || data.length !== loading.length) {
    // The snapshot chunk could not be read: a newer snapshot may have replaced the file, or the disk may be
    // failing temporarily. Restart the transfer with the latest snapshot after the peer's next heartbeat
    // response.
    emitTransferEvent(context, progress, transfer, 'failed');
    restart(state, progress);
    return;
  }
  transfer.loading = null;
  const { snapshot } = transfer;
  const { offset } = loading;
  send(context, progress.member, {
    kind: 'InstallSnapshot',
    term: state.hardState.term,
    snapshot,
    offset,
    data,
  });
  transfer.nextOffset = offset + data.length;
  transfer.inflight.push({ endOffset: transfer.nextOffset, round: state.lastRound });
}

/** Handles an InstallSnapshot response. The caller has checked that its term is the current term. */
export function handleInstallSnapshotResponse(
  context: Context,
  from: ReplicaId,
  message: InstallSnapshotResponse,
): void {
  const { state } = context;
  if (state.role !== 'leader') {
    drop(context, from.id, 'unexpected-in-role');
    return;
  }
  const progress = state.progress.find(({ member }) => sameMember(member, from));
  if (progress === undefined) {
    drop(context, from.id, 'not-a-member');
    return;
  }
  const { transfer } = progress;
  // Ignore a late response for a snapshot transfer that has ended or been replaced.
  if (transfer === null || !isSameSnapshotAs(transfer, message)) return;
  if (message.offset > transfer.snapshot.size) drop(context, from.id, 'malformed');
  else onOffset(context, progress, transfer, message.offset);
}

/**
 * Updates a snapshot transfer when the peer acknowledges heartbeat round `round`. Unacknowledged chunks sent
 * before that round may be lost, so the transfer is marked (`inDoubt`) for the leader to ask how much the
 * peer has.
 */
export function onTransferRound(progress: Progress, round: number): void {
  const { transfer } = progress;
  if (transfer === null) return;
  if (transfer.askedRound !== null && transfer.askedRound < round) transfer.askedRound = null;
  transfer.inDoubt = transfer.inflight.some((sent) => sent.round < round);
}

/**
 * Ends the snapshot transfer and resumes log replication once the peer's durable index shows that it no
 * longer needs the snapshot.
 */
export function endTransferAt(
  context: Context,
  progress: Progress,
  { matchIndex, verifiedIndex }: { readonly matchIndex: Index; readonly verifiedIndex: Index },
): void {
  const { transfer } = progress;
  const { floorIndex } = context.state.log;
  if (transfer === null) return;
  if (matchIndex >= transfer.snapshot.index) emitTransferEvent(context, progress, transfer, 'completed');
  // Continue the snapshot transfer only if the peer still needs compacted entries. It may not, if a delayed
  // AppendEntries rejection started the transfer unnecessarily.
  else if (matchIndex < floorIndex) return;
  becomeReplicate(context.state, progress, verifiedIndex);
  progress.recoveringAt = matchIndex < context.state.commitIndex ? context.state.now : null;
}

/**
 * Updates the transfer from the offset that the peer reports. An offset below the acknowledged one is
 * normally a delayed response and is ignored. It is trusted after a suspected loss, or if the peer had
 * already written the entire snapshot: the peer has then discarded its data, for example after failed
 * verification, and the transfer resumes from that offset.
 */
function onOffset(context: Context, progress: Progress, transfer: SnapshotTransfer, offset: number): void {
  const { now, lastRound } = context.state;
  const { acknowledgedOffset, snapshot } = transfer;
  const mayHaveLostChunks = transfer.cautious || transfer.inDoubt;
  if (acknowledgedOffset === null) {
    emitTransferEvent(context, progress, transfer, offset > 0 ? 'resumed' : transfer.begins);
    transfer.progressAt = now;
    resumeAt(transfer, offset);
  } else if (offset > acknowledgedOffset) {
    transfer.progressAt = now;
    transfer.cautious = false;
    transfer.inDoubt = false;
    transfer.acknowledgedOffset = offset;
    transfer.inflight = transfer.inflight.filter(({ endOffset }) => endOffset > offset);
    if (offset > transfer.nextOffset) resumeAt(transfer, offset);
  } else if (offset === acknowledgedOffset && transfer.inDoubt) {
    // After sending the unacknowledged snapshot chunks, the leader asked how much of the snapshot the peer
    // has. The reported offset has not moved, so those chunks were lost and must be resent.
    resumeAt(transfer, offset);
    transfer.cautious = true;
  } else if (offset < acknowledgedOffset && (mayHaveLostChunks || acknowledgedOffset === snapshot.size)) {
    if (offset === 0) emitTransferEvent(context, progress, transfer, 'restarted');
    resumeAt(transfer, offset);
    transfer.cautious = true;
  } else {
    return;
  }
  // The peer has written the entire snapshot. Give the peer until the next heartbeat round to make the
  // snapshot durable before asking for its progress again.
  if (offset === snapshot.size) transfer.askedRound = lastRound;
}

function resumeAt(transfer: SnapshotTransfer, offset: number): void {
  transfer.acknowledgedOffset = offset;
  transfer.nextOffset = offset;
  transfer.inflight = [];
  transfer.inDoubt = false;
  transfer.loading = null;
}

/**
 * Switches a snapshot transfer to the leader's latest snapshot if no data has been sent yet, or if the log
 * has been compacted past the snapshot being sent. In the second case the peer would need another snapshot
 * afterwards anyway.
 */
function switchToLatestSnapshot(state: RaftState, progress: Progress, transfer: SnapshotTransfer): void {
  const { snapshot, acknowledgedOffset } = transfer;
  const isLatest = snapshot.index === state.snapshot?.index;
  if (snapshot.index < state.log.floorIndex || (acknowledgedOffset === null && !isLatest)) {
    const begins = acknowledgedOffset === null ? transfer.begins : 'restarted';
    becomeSnapshot(progress, { ...newTransfer(state, begins), askedRound: transfer.askedRound });
  }
}

function restart(state: RaftState, progress: Progress): void {
  becomeSnapshot(progress, { ...newTransfer(state, 'restarted'), askedRound: state.lastRound });
}

/**
 * Asks the peer how many bytes of the snapshot it has written. The leader does so at the start of a transfer,
 * when chunks may have been lost, and once the peer has written all bytes.
 */
function queryOffset(context: Context, progress: Progress, transfer: SnapshotTransfer): void {
  const { state } = context;
  const { snapshot, acknowledgedOffset, askedRound, inDoubt } = transfer;
  if (askedRound !== null) return;
  if (acknowledgedOffset !== null && acknowledgedOffset < snapshot.size && !inDoubt) return;
  transfer.askedRound = state.lastRound;
  send(context, progress.member, {
    kind: 'InstallSnapshot',
    term: state.hardState.term,
    snapshot,
    offset: snapshot.size,
    data: new Uint8Array(0),
  });
}

/**
 * Returns the next peer, in round-robin order, that can be sent a snapshot chunk, or null if there is none.
 */
function nextPeerToServe(
  state: RaftState,
): { readonly progress: Progress; readonly transfer: SnapshotTransfer } | null {
  const { served } = state.pacing;
  const count = state.progress.length;
  const last = served === null ? -1 : state.progress.findIndex(({ member }) => sameMember(member, served));
  for (let step = 1; step <= count; step += 1) {
    const progress = state.progress[(last + step) % count];
    if (progress === undefined || progress.transfer === null || progress.departing !== null) continue;
    if (!progress.nearlyFull && canSendChunk(progress.transfer, state.options.snapshotChunksInflightMax)) {
      return { progress, transfer: progress.transfer };
    }
  }
  return null;
}

function canSendChunk(transfer: SnapshotTransfer, inflightMax: number): boolean {
  const { acknowledgedOffset, nextOffset, snapshot, loading, inflight, cautious } = transfer;
  if (acknowledgedOffset === null || loading !== null || nextOffset >= snapshot.size) return false;
  return inflight.length < (cautious ? 1 : inflightMax);
}

function loadChunk(context: Context, progress: Progress, transfer: SnapshotTransfer): void {
  const { state } = context;
  const { snapshotChunkBytes, snapshotBytesPerSecondMax } = state.options;
  const { snapshot, nextOffset: offset } = transfer;
  const left = snapshot.size - offset;
  const length = left < snapshotChunkBytes ? left : snapshotChunkBytes;
  const loadId = nextRequestId(state);
  transfer.loading = { loadId, offset, length };
  context.effects.push({ kind: 'load-snapshot', loadId, snapshot, offset, length });
  state.pacing = {
    served: { id: progress.member.id, incarnation: progress.member.incarnation },
    until: snapshotBytesPerSecondMax === 0 ? null : state.now + (length * 1000) / snapshotBytesPerSecondMax,
  };
}

function newTransfer(state: RaftState, begins: SnapshotTransfer['begins']): SnapshotTransfer {
  const { snapshot, log } = state;
  if (snapshot === null || snapshot.index < log.floorIndex) {
    throw new InvariantViolation(
      `the log begins after ${log.floorIndex}, but the latest snapshot is ${snapshot?.index ?? 'none'}`,
    );
  }
  return {
    snapshot,
    begins,
    acknowledgedOffset: null,
    nextOffset: 0,
    inflight: [],
    inDoubt: false,
    cautious: false,
    askedRound: null,
    loading: null,
    progressAt: state.now,
  };
}

function isSameSnapshotAs({ snapshot }: SnapshotTransfer, message: InstallSnapshotResponse): boolean {
  return snapshot.index === message.snapshotIndex && snapshot.term === message.snapshotTerm;
}

function emitTransferEvent(
  context: Context,
  progress: Progress,
  { snapshot }: SnapshotTransfer,
  phase: Extract<RaftEvent, { kind: 'snapshot-transfer' }>['phase'],
): void {
  emit(context, {
    kind: 'snapshot-transfer',
    peer: progress.member.id,
    index: snapshot.index,
    phase,
  });
}
