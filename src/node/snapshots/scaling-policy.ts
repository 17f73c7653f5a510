import { InvalidOptions } from '../../common/errors.ts';
import { formatValue, unknownOptions } from '../../raft/option-validation.ts';
import { integerProblems, KEEP_ENTRIES, type SnapshotPolicy } from './snapshot-policy.ts';

export interface ScalingSnapshotPolicyOptions {
  /** The average size of the entries between two snapshots while the state is small. Default 16 MiB. */
  readonly bytes?: number | undefined;
  /**
   * The largest ratio of a snapshot's size to the average size of the entries before the next one. A higher value
   * keeps the log shorter, and writes more snapshots. Default 2.
   */
  readonly ratio?: number | undefined;
  /** The number of entries covered by a snapshot that stay in the log. Default 1,000. */
  readonly keepEntries?: number | undefined;
}

/** 2^32 divided by the golden ratio. Its multiples are spread more evenly than those of any other number. */
const GOLDEN = 0x9e3779b9;
/** A snapshot is taken at any index once the log has grown by this many intervals. */
const INTERVALS_MAX = 8;

/**
 * Creates the default policy of persistent and defined state machines. It takes snapshots less often as the state grows, so
 * that they write no more than a small multiple of what the log does.
 *
 * The *interval* is `bytes`, doubled until it reaches the latest snapshot's size divided by `ratio`. Each index maps
 * to a point between 0 and the interval, and an entry triggers a snapshot if it is larger than its point. On average
 * that happens once per interval of log, and at almost regular distances if entries have similar sizes.
 *
 * The rule counts nothing, so replicas choose the same indexes whenever they restarted or installed a snapshot. If
 * their snapshots differ enough in size to give different intervals, the replica with the longer interval chooses
 * a subset of the other's indexes.
 *
 * @throws InvalidOptions listing every problem in the options.
 */
export function scalingSnapshotPolicy(
  options: ScalingSnapshotPolicyOptions = {},
): SnapshotPolicy & { readonly keepEntries: number } {
  const { bytes = 16 * 1024 * 1024, ratio = 2, keepEntries = KEEP_ENTRIES } = options;
  const problems = [
    ...unknownOptions(options, ['bytes', 'ratio', 'keepEntries']),
    ...integerProblems('bytes', bytes, 1),
    ...integerProblems('keepEntries', keepEntries, 0),
  ];
  if (!Number.isFinite(ratio) || ratio <= 0)
    problems.push(`ratio: expected a positive number, found ${formatValue(ratio)}`);
  if (problems.length > 0) throw new InvalidOptions(problems);
  return {
    keepEntries,
    due({ index, bytesSince, entryBytes = 0, snapshotBytes = 0, isWriting = false }) {
      // A snapshot that had to wait for the one in progress would get an index that no other replica has.
      if (isWriting) return false;
      let interval = bytes;
      while (interval * ratio < snapshotBytes) interval *= 2;
      const point = ((Math.imul(index, GOLDEN) >>> 0) / 2 ** 32) * interval;
      return entryBytes > point || bytesSince >= INTERVALS_MAX * interval;
    },
  };
}
