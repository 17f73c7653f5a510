import { InvalidOptions } from '../../common/errors.ts';
import type { Index } from '../../raft/log/entry.ts';
import { formatValue, unknownOptions } from '../../raft/option-validation.ts';

/**
 * Decides when a replica takes a snapshot of its state machine, and how many entries the log keeps after
 * compaction.
 */
export interface SnapshotPolicy {
  /**
   * Called after every applied entry. Return true to take a snapshot now. If another snapshot is still being
   * written, the new one is taken when that one has finished. When a persistent state machine opens, it is also
   * called for the entries that the state has and the latest snapshot lacks, with an `entryBytes` of 0.
   */
  due(at: SnapshotDue): boolean;
  /**
   * The number of entries covered by a snapshot that stay in the log, so that slightly slow followers can
   * catch up without the snapshot. Default 1,000.
   */
  readonly keepEntries?: number | undefined;
}

/** The default for a policy that does not specify `keepEntries`. */
export const KEEP_ENTRIES = 1_000;

export interface SnapshotDue {
  /** The index of the entry that was just applied. */
  readonly index: Index;
  /** The number of entries applied since the last snapshot was started or installed. */
  readonly entriesSince: number;
  /**
   * The size in the log of the entries applied since the last snapshot. Only entries applied by this process
   * are counted.
   */
  readonly bytesSince: number;
  /** The size in the log of the entry that was just applied. A node always sets this field and the next two. */
  readonly entryBytes?: number;
  /** The size of the latest snapshot, or 0 if there is none. */
  readonly snapshotBytes?: number;
  /** True while a snapshot is being written. */
  readonly isWriting?: boolean;
}

export interface SnapshotPolicyOptions {
  /** A snapshot is taken at every index that is a multiple of this number. Default 10,000. */
  readonly entries?: number | undefined;
  /**
   * A snapshot is also taken once this many bytes of entries have been applied since the last one. Default 64
   * MiB.
   */
  readonly bytes?: number | undefined;
  /** The number of entries covered by a snapshot that stay in the log. Default 1,000. */
  readonly keepEntries?: number | undefined;
}

/**
 * Creates the default policy, which takes a snapshot at every index that is a multiple of `entries`, and
 * after `bytes` of entries. Using multiples makes all replicas take snapshots at the same indexes, so a
 * transfer that loses its leader can resume from the next leader, which has the same snapshot.
 *
 * @throws InvalidOptions listing every problem in the options.
 */
export function snapshotPolicy(
  options: SnapshotPolicyOptions = {},
): SnapshotPolicy & { readonly keepEntries: number } {
  const { entries = 10_000, bytes = 64 * 1024 * 1024, keepEntries = KEEP_ENTRIES } = options;
  const problems = [
    ...unknownOptions(options, ['entries', 'bytes', 'keepEntries']),
    ...integerProblems('entries', entries, 1),
    ...integerProblems('bytes', bytes, 1),
    ...integerProblems('keepEntries', keepEntries, 0),
  ];
  if (problems.length > 0) throw new InvalidOptions(problems);
  return {
    keepEntries,
    due: ({ index, bytesSince }) => index % entries === 0 || bytesSince >= bytes,
  };
}

export function integerProblems(name: string, value: number, minimum: number): string[] {
  if (Number.isSafeInteger(value) && value >= minimum) return [];
  return [`${name}: expected an integer, at least ${minimum}, found ${formatValue(value)}`];
}
