import type { GroupId } from '../../../raft/identity.ts';
import type { PinnedFile } from '../backends/backend.ts';
import { headerLength } from '../format/block-header.ts';
import type { GroupLog } from './group-log.ts';

/**
 * Files are reclaimed only if at most this fraction of their bytes must be rewritten. This bounds the extra
 * writes to 1/8, and the size of a shard to about eight times its live data.
 */
const LIVE_FRACTION_MAX = 1 / 8;
/**
 * The approximate limit on the bytes rewritten in one round. The copies take disk space, which may be scarce,
 * until the old files are deleted.
 */
const MOVED_BYTES = 16 * 1024 * 1024;

/** A log that keeps whole files alive for the sake of a few old blocks. */
export interface Straggler {
  readonly log: GroupLog;
  /** The log's entries are to be moved out of all blocks up to this number. */
  readonly upTo: number;
}

/**
 * Selects the logs whose entries should be moved, so that as many of the oldest files as is worthwhile can be
 * deleted.
 *
 * @param logOf - Returns null for a log that is not open. The files that such a log needs are skipped.
 */
export function findStragglers(
  files: readonly PinnedFile[],
  logOf: (group: GroupId) => GroupLog | null,
): Straggler[] {
  const known = new Map<GroupId, LiveBytes | null>();
  const liveBytesOf = (group: GroupId): LiveBytes | null => {
    const log = known.has(group) ? null : logOf(group);
    if (!known.has(group)) known.set(group, log?.isMovable === true ? new LiveBytes(log) : null);
    return known.get(group) ?? null;
  };
  let [bytes, needed, hasChosen] = [0, 0, false];
  for (const file of files) {
    if ([...file.highest.keys()].some((group) => liveBytesOf(group) === null)) continue;
    bytes += file.bytes;
    for (const [group, number] of file.highest) needed += liveBytesOf(group)?.addUpTo(number) ?? 0;
    if (needed > bytes * LIVE_FRACTION_MAX) continue;
    if (hasChosen && needed > MOVED_BYTES) break;
    for (const liveBytes of known.values()) liveBytes?.choose();
    hasChosen = true;
  }
  return [...known.values()].flatMap((liveBytes) =>
    liveBytes === null || liveBytes.upTo === 0 ? [] : [{ log: liveBytes.log, upTo: liveBytes.upTo }],
  );
}

/** Sums the sizes of one log's live blocks, in block number order. */
class LiveBytes {
  readonly log: GroupLog;
  upTo = 0;
  readonly #blocks: readonly { readonly number: number; readonly bytes: number }[];
  #added = 0;
  #addedUpTo = 0;

  constructor(log: GroupLog) {
    this.log = log;
    this.#blocks = log.blocks
      .held()
      .map(({ block: { header } }) => ({
        number: header.number,
        bytes: headerLength(header.group, header.runs.length) + header.bodyLength,
      }))
      .sort((a, b) => a.number - b.number);
  }

  /** Adds the blocks up to `number`, and returns the size of those that were not added before. */
  addUpTo(number: number): number {
    let bytes = 0;
    for (let block = this.#blocks[this.#added]; block !== undefined && block.number <= number; ) {
      bytes += block.bytes;
      this.#added += 1;
      block = this.#blocks[this.#added];
    }
    this.#addedUpTo = Math.max(this.#addedUpTo, number);
    return bytes;
  }

  /** Selects all blocks added so far to be moved. */
  choose(): void {
    this.upTo = this.#addedUpTo;
  }
}
