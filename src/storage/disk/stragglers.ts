import type { GroupId } from '../../raft/identity.ts';
import type { HeldFile } from './backends/backend.ts';
import { headerLength } from './block-header.ts';
import type { GroupLog } from './group-log.ts';

/**
 * Files are reclaimed only if at most this fraction of their bytes must be rewritten. This bounds the extra
 * writes to 1/8, and the size of a shard to about eight times its live data.
 */
const NEEDED_PART_MAX = 1 / 8;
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
  files: readonly HeldFile[],
  logOf: (group: GroupId) => GroupLog | null,
): Straggler[] {
  const known = new Map<GroupId, Needs | null>();
  const needsOf = (group: GroupId): Needs | null => {
    const log = known.has(group) ? null : logOf(group);
    if (!known.has(group)) known.set(group, log?.isMovable === true ? new Needs(log) : null);
    return known.get(group) ?? null;
  };
  let [bytes, needed, isAny] = [0, 0, false];
  for (const file of files) {
    if ([...file.highest.keys()].some((group) => needsOf(group) === null)) continue;
    bytes += file.bytes;
    for (const [group, number] of file.highest) needed += needsOf(group)?.addUpTo(number) ?? 0;
    if (needed > bytes * NEEDED_PART_MAX) continue;
    if (isAny && needed > MOVED_BYTES) break;
    for (const needs of known.values()) needs?.choose();
    isAny = true;
  }
  return [...known.values()].flatMap((needs) =>
    needs === null || needs.upTo === 0 ? [] : [{ log: needs.log, upTo: needs.upTo }],
  );
}

/** Sums the sizes of one log's live blocks, in block number order. */
class Needs {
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
