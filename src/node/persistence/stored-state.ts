import { StateDamaged, StateMachineFailed } from '../../common/errors.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { ownCopy } from '../../platform/bytes/own-copy.ts';
import type { Slices } from '../../platform/slices.ts';
import { isInstance, messageOf } from '../../platform/thrown-value.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { termAt } from '../../raft/log/log.ts';
import { canLeadAlone } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Persistence, StateOrphaned, StatePosition, StateRebuilt } from '../base/persistence.ts';
import type { SnapshotHead } from '../snapshots/snapshot-head.ts';
import { headOf } from './records.ts';

/** The state that a persistent state machine held when it was opened. */
export type FoundState =
  | { readonly kind: 'empty' }
  | { readonly kind: 'damaged'; readonly why: string }
  | { readonly kind: 'intact'; readonly position: StatePosition; readonly head: SnapshotHead };

/** The reason for a rebuild that has not happened yet. */
export type RebuildCause = Omit<StateRebuilt, 'quarantinedIn'>;

/**
 * Opens a persistent state machine, and reads its position and records.
 *
 * @throws StateMachineFailed if the records are of a later release. Rethrows the errors of `open`, except
 *   `StateDamaged`.
 */
export async function readStoredState(persistence: Persistence, slices: Slices): Promise<FoundState> {
  try {
    const stored = await persistence.open();
    if (stored === null) return { kind: 'empty' };
    const records = new Map<string, Uint8Array>();
    // The bytes are copied, because the state machine may reuse its buffer.
    for await (const [key, bytes] of stored.records) {
      records.set(key, isInstance(bytes, Uint8Array) ? ownCopy(bufferOf(bytes)) : bytes);
      if (slices.isOver()) await slices.next();
    }
    const { index, term, cluster } = stored.position;
    if (![index, term].every((n) => Number.isSafeInteger(n) && n > 0) || typeof cluster !== 'string')
      throw new StateDamaged(`the position ${index}/${term} of cluster ${cluster} is invalid`);
    const head = await slices.complete(headOf(records, index));
    if (head !== null) return { kind: 'intact', position: { index, term, cluster }, head };
  } catch (error) {
    if (isInstance(error, StateDamaged)) return { kind: 'damaged', why: messageOf(error) };
    throw error;
  }
  throw new StateMachineFailed(
    "the state machine's stored state was written by a later release of Kontiki. Upgrade this replica, or move " +
      "the state machine's files away so that the state is rebuilt.",
    { reason: 'unsupported-version' },
  );
}

/**
 * Decides whether the replica can continue from the state that it found.
 *
 * Only committed entries are applied, and a committed entry stays committed for as long as its cluster exists. A
 * state of this cluster is therefore a valid state at its index, whatever has happened to the local log since. It
 * may even be ahead of that log, because entries that a quorum of other replicas has stored are applied before
 * they are durable here. The Raft core allows that, as it does when the storage is reopened.
 *
 * A state of another cluster says nothing about this one, even if its index and term are in this log: a cluster
 * that was restored from a backup uses the same indexes and terms for other commands.
 *
 * @param cluster - The cluster of the storage, or null if the storage is empty.
 * @returns null if the state can be kept.
 */
export function whyRebuild(
  found: FoundState,
  cluster: ClusterId | null,
  snapshotIndex: Index,
  committedIndex: Index,
): RebuildCause | null {
  if (found.kind === 'damaged')
    return { reason: 'damaged', position: null, why: `the stored state is damaged: ${found.why}` };
  const position = found.kind === 'intact' ? found.position : null;
  if (position !== null && position.cluster !== cluster) {
    const own = cluster === null ? "the replica's storage is empty" : `the replica is in cluster ${cluster}`;
    const why = `the stored state belongs to cluster ${position.cluster}, but ${own}`;
    return { reason: cluster === null ? 'empty-storage' : 'other-cluster', position, why };
  }
  if (position === null && snapshotIndex === 0 && committedIndex > 0)
    return {
      reason: 'behind',
      position,
      why: `no state is stored, but the log is committed up to entry ${committedIndex}`,
    };
  if ((position?.index ?? 0) >= snapshotIndex) return null;
  const why = `the stored state ends at entry ${position?.index ?? 0}, before the snapshot of entry ${snapshotIndex}`;
  return { reason: 'behind', position, why };
}

/**
 * Compares a stored position with the part of the log that is known to be committed. They can disagree only if
 * the cluster's storages were rolled back to earlier copies, so that the cluster forgot committed entries. An entry
 * that is not known to be committed proves nothing, because a crash may have undone its replacement.
 *
 * @returns the error to stop with, or null if they agree so far.
 */
export function contradictionOf({ index, term }: StatePosition, state: RaftState): StateMachineFailed | null {
  const { log, settledIndex } = state;
  const at = Math.min(index, settledIndex);
  const committedTerm = termAt(log, at) ?? term;
  const ends = `the state machine's stored state ends at entry ${index} of term ${term}`;
  if (committedTerm > term || (at === index && committedTerm < term))
    return mismatch(`${ends}, but the committed entry ${at} has term ${committedTerm}`);
  // A sole voter commits only what its own log holds.
  if (log.lastIndex < index && canLeadAlone(state))
    return mismatch(`${ends}, but the log ends at entry ${log.lastIndex} and this replica is the only voter`);
  return null;
}

export function describeRebuild({ why, quarantinedIn }: StateRebuilt): string {
  return quarantinedIn === null ? why : `${why}. The old state is kept in ${quarantinedIn}`;
}

export function describeOrphan({ position, why }: RebuildCause): string {
  if (position === null) return `the replica's storage is empty, and ${why}`;
  return `the replica's storage is empty, but its state machine holds the state of cluster ${position.cluster} up to entry ${position.index}`;
}

export function orphanOf(cause: RebuildCause): StateOrphaned {
  return {
    position: cause.position,
    report:
      `${describeOrphan(cause)}. That may be the only copy, so the replica leaves it unchanged, takes part in no new ` +
      'cluster, and waits for its cluster to readmit it. If the storage directory is wrong or its volume is not mounted, ' +
      'correct that and restart. Otherwise start the members that still have their storage; if they are not a majority, ' +
      'use `kontiki recover` or `kontiki restore`. To join another cluster, restart with `join`. To start from nothing, ' +
      "move the state machine's files away and restart",
  };
}

export function mismatch(problem: string): StateMachineFailed {
  return new StateMachineFailed(
    `${problem}. The state was left unchanged, because it may hold writes that the log does not. Check that the ` +
      "storage directory is the right one. If it is, move the state machine's files away and restart the replica.",
    { reason: 'state-mismatch' },
  );
}
