import { ChunkReader } from '../../common/chunk-reader.ts';
import { messageOf, StateMachineFailed } from '../../common/errors.ts';
import type { Slices } from '../../platform/slices.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import type { Position } from '../../raft/log/entry.ts';
import { StorageRefused } from '../../storage/errors.ts';
import { initialVersions } from '../../storage/library-format.ts';
import type { RestoreMeta, StateMachine } from '../base/state-machine.ts';
import type { PersistentState } from '../persistence/persistent-state.ts';
import type { SnapshotContent } from '../snapshots/snapshot-content.ts';
import { type SnapshotHead, verifiedHead } from '../snapshots/snapshot-head.ts';
import type { AppliedVersions } from '../versions/applied-versions.ts';

export interface RestoreTarget {
  readonly stateMachine: Pick<StateMachine<never, unknown, never, unknown>, 'restore'>;
  readonly versions: AppliedVersions;
  readonly persistent: PersistentState | null;
  readonly slices: Slices;
}

/**
 * Reads the head of a snapshot, and passes the remaining chunks to the state machine's `restore`. The caller must
 * finish `content` before it uses the result.
 *
 * @returns the head, or the error to stop with if this replica lacks the snapshot's versions.
 * @throws StateMachineFailed, or the storage's error if the snapshot cannot be read.
 */
export async function restoreState(
  { stateMachine, versions, persistent, slices }: RestoreTarget,
  at: Position,
  content: SnapshotContent,
): Promise<SnapshotHead | StateMachineFailed> {
  try {
    const reader = new ChunkReader(content.chunks(), slices);
    const head = await verifiedHead(reader, content);
    const active = head.versions ?? initialVersions;
    const refusal = versions.refusalOf('the snapshot of entry', at.index, active);
    if (refusal !== null) return refusal;
    const restore = (...meta: [] | [RestoreMeta]): void | Promise<void> =>
      stateMachine.restore?.(reader.rest(), ...meta);
    await (persistent === null
      ? restore(...versions.restoreArguments(active))
      : persistent.restore(at, head, restore, slices));
    return head;
  } catch (cause) {
    if (content.failure !== null) throw content.failure.error;
    if (isInstance(cause, StorageRefused)) throw cause;
    throw new StateMachineFailed(
      `the state machine failed to restore the snapshot of entry ${at.index} (term ${at.term}): ${messageOf(cause)}. ` +
        'This replica has stopped; restart it with a state machine that can restore this snapshot.',
      { reason: 'restore-failed', cause },
    );
  }
}
