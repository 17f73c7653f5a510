import type { Context } from '../context.ts';
import { InvariantViolation } from '../invariant-violation.ts';
import { configurationAt } from '../membership/membership.ts';
import { snapshotInTransfer } from '../replication/snapshot-transfer.ts';
import type { RaftState } from '../state.ts';
import type { Index } from './entry.ts';
import { moveFloor } from './floor.ts';
import { termAt } from './log.ts';
import { type SnapshotMeta, sameSnapshot } from './snapshot.ts';

/**
 * Log compaction (paper 7, dissertation 5.1): entries that a durable snapshot covers can be removed from the
 * log. Every `takeEffects()` call recomputes the compaction point from what the embedder wants to keep and
 * what lagging peers still need. A compaction that was held back for a peer therefore resumes once that peer
 * no longer needs the entries.
 */

export function snapshotTaken(context: Context, meta: SnapshotMeta, keepFrom: Index): void {
  const { state } = context;
  const known = state.snapshot?.index ?? 0;
  // Ignore this local snapshot if a newer one arrived from the leader while it was being taken.
  if (meta.index < known) return;
  // A new snapshot may have the same index as the current one (`state.snapshot`), if it was taken because the
  // current one is damaged. It then holds the same state, though its bytes may differ.
  if (state.snapshot === null || !sameSnapshot(meta, state.snapshot)) {
    checkTakenSnapshot(state, meta);
    state.snapshot = meta;
  }
  // Update `keepFrom`, the first log index to keep, even if the core already knows this snapshot. The
  // snapshot found at startup is passed to this function too, because a crash may have occurred between
  // storing that snapshot and compacting the log.
  if (keepFrom > state.keepFrom) state.keepFrom = keepFrom;
}

/** Advances the floor (compaction point) past all entries that are no longer needed. */
export function compact(context: Context): void {
  const { state } = context;
  const { snapshot, keepFrom, log, appliedIndex, settledIndex, commitIndex } = state;
  if (snapshot === null || keepFrom - 1 <= log.floorIndex) return;
  // Do not compact past settledIndex, the last index at which the log is known to hold the committed entry:
  // above it, the log may differ from the entries that the snapshot covers. Do not compact past appliedIndex
  // either, because later entries must still be applied.
  const wanted = Math.min(keepFrom - 1, snapshot.index, appliedIndex, settledIndex);
  const index = limitForLaggingPeers(state, wanted, snapshot.index - state.options.snapshotPinnedEntriesMax);
  if (index <= log.floorIndex) return;
  const term = termAt(log, index);
  if (term === null || index > commitIndex) {
    throw new InvariantViolation(
      `cannot compact up to ${index}: the log spans ${log.floorIndex}..${log.lastIndex} and is committed up to ${commitIndex}`,
    );
  }
  moveFloor(context, { index, term, configuration: configurationAt(state, index) });
}

/**
 * Lowers the `wanted` compaction point to keep the entries that a peer needs after the snapshot it is
 * receiving. Without them, the peer would have to start over with each new snapshot. The entries are kept
 * while the peer makes progress on the snapshot or on the entries after it, unless it is behind `minIndex`,
 * where keeping them costs more than sending another snapshot.
 */
function limitForLaggingPeers(state: RaftState, wanted: Index, minIndex: Index): Index {
  const { progress, now, options } = state;
  let index = wanted;
  for (const peer of progress) {
    const { transfer, matchIndex } = peer;
    if (transfer === null && matchIndex >= wanted) peer.recoveringAt = null;
    const isRecovering = peer.recoveringAt !== null && now - peer.recoveringAt < options.catchUpTimeoutMs;
    if (!isRecovering && snapshotInTransfer(state, peer) === null) continue;
    const from = transfer?.snapshot.index ?? matchIndex;
    if (from >= minIndex && from < index) index = from;
  }
  return index;
}

/**
 * Throws if a local snapshot covers uncommitted entries, or if its term or configuration differs from the
 * log's.
 */
function checkTakenSnapshot(state: RaftState, { index, term, configuration }: SnapshotMeta): void {
  const { commitIndex, settledIndex, log } = state;
  if (index > commitIndex) {
    throw new InvariantViolation(
      `the snapshot covers entry ${index}, but the commit index is only ${commitIndex}`,
    );
  }
  if (index > settledIndex || index < log.floorIndex) return;
  const localTerm = termAt(log, index);
  const localConfiguration = configurationAt(state, index);
  if (localTerm !== term || localConfiguration.id !== configuration.id) {
    throw new InvariantViolation(
      `the snapshot is at ${index}/${term} with configuration ${configuration.id}, ` +
        `but the log holds ${index}/${localTerm} with configuration ${localConfiguration.id}`,
    );
  }
}
