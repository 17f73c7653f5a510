import { Retired, StateMachineFailed } from '../../../../src/common/errors.ts';
import { isDamagedDatabase } from '../../../../src/platform/database.ts';
import { codeOf, isError, isInstance } from '../../../../src/platform/thrown-value.ts';
import { BlockDamaged } from '../../../../src/storage/block-damaged.ts';
import { SnapshotDamaged, SnapshotMismatch, StorageRefused } from '../../../../src/storage/errors.ts';
import type { RotPlaces, RotTarget } from '../../../model/scenario/scenario.ts';
import { isRotTarget } from '../fault-effects/rot-target.ts';

// A fault excuses only the failures of a storage that it can cause. Otherwise one flipped bit would hide every later
// bug on its machine. The functions here recognize those failures by their chain of causes.

/** Bit rot that has damaged at least one place. */
export interface Rot {
  readonly what: RotTarget;
  readonly places: RotPlaces;
}

/** The messages of the operations that the simulated disk and LevelDB fail on behalf of a fault. */
const IO_ERROR = /\b(EIO|ENOSPC|EDQUOT): |IO error: (?!lock )/;

/** The messages with which the storage's periodic check of its directory reports a missing file of each kind. */
const MISSED_BY_WATCH: Partial<Record<RotTarget, RegExp>> = {
  blocks: /\.blocks was deleted$/,
  identity: /identity file was deleted$/,
  'hard-state': /hard-state files were deleted$/,
  // Other rot may have taken the second copy.
  'hard-state-copy': /hard-state files were deleted$/,
};

/** Whether a failure goes back to an I/O error or a full disk. */
export function stemsFromIoError(failure: unknown): boolean {
  return causesOf(failure).some(({ message }) => IO_ERROR.test(message));
}

/** Whether an open storage, or a replica that reads it, can fail in this way because of the rot. */
export function stemsFromRot(failure: unknown, rot: Rot): boolean {
  return causesOf(failure).some((error) => reportsBadBytes(error, rot) || reportsLostFile(error, rot));
}

/**
 * Whether a replica has refused to open because it found data lost. Rot of any file can cause that, and so can failed
 * reads, because recovery takes a file for damaged if it repeatedly cannot read it.
 */
export function reportsLostData(failure: unknown): boolean {
  return causesOf(failure).some(
    (error) =>
      (error instanceof StorageRefused && error.reason === 'damaged') ||
      (error instanceof Retired && error.reason === 'quarantined') ||
      (error instanceof StateMachineFailed && error.reason === 'snapshot-lost'),
  );
}

/** An open storage reads only blocks and snapshots, so wrong bytes in its other files cannot make it fail. */
function reportsBadBytes(error: Error, { what }: Rot): boolean {
  if (what === 'blocks') return error instanceof BlockDamaged || isDamagedDatabase(error);
  if (what !== 'snapshots') return false;
  return (
    error instanceof SnapshotDamaged ||
    /does not read back as it was written|the snapshot of entry \d+ is damaged/.test(error.message)
  );
}

function reportsLostFile(error: Error, { what, places }: Rot): boolean {
  const path = /'([^']*)'$/.exec(error.message)?.[1];
  const isOfTarget = path !== undefined && isRotTarget(what, path);
  if (places === 'unreadable-file') return isOfTarget && codeOf(error) === 'EIO';
  if (places !== 'missing-file') return false;
  return (
    (isOfTarget && codeOf(error) === 'ENOENT') ||
    (what === 'snapshots' && error instanceof SnapshotMismatch) ||
    MISSED_BY_WATCH[what]?.test(error.message) === true
  );
}

/** Returns the error and its causes. A state machine may have thrown a value that is unsafe to inspect. */
export function causesOf(failure: unknown): Error[] {
  const errors = new Set([failure].filter(isError));
  // The loop also visits the causes that it adds, and ends although they may form a cycle.
  for (const error of errors) {
    const causes: unknown[] = isInstance(error, AggregateError) ? error.errors : [error.cause];
    for (const cause of causes.filter(isError)) errors.add(cause);
  }
  return [...errors];
}
