import { sizes } from '../../../platform/sizes.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Entry, Index } from '../../../raft/log/entry.ts';
import { entryBytes } from '../../../raft/log/entry-size.ts';
import type { Backend, PinnedFile } from '../backends/backend.ts';
import { headerLength } from '../format/block-header.ts';
import type { GroupLog } from './group-log.ts';
import type { ShardHost } from './shard-host.ts';

/**
 * Consecutive entries that are already part of a log, to be written as a repair block, which stores them at
 * their indexes without truncating the log.
 */
export interface Fill {
  readonly log: GroupLog;
  readonly entries: readonly Entry[];
}

/**
 * The operations that `reclaimFiles` needs from a storage shard to copy live entries out of old files and
 * delete those files.
 */
export interface ReclaimableShard {
  readonly backend: Backend;
  readonly host: ShardHost;
  /** True once the shard is being closed. */
  readonly isClosing: boolean;
  /** Queues the job `fill` to run exclusively: the storage shard writes nothing else until it finishes. */
  submitFill<T>(fill: () => Promise<T>): Promise<T>;
  writeOpenRecords(logs: readonly GroupLog[]): Promise<void>;
  fill(fills: readonly Fill[]): Promise<void>;
}

/**
 * Deletes old segment files that are kept alive by only a small amount of live data.
 *
 * All logs of a shard share files, and a file is deleted once no log needs anything in it. A log that is
 * rarely written, and therefore rarely compacted, would pin every file it ever wrote to. So the entries it
 * needs from those files are written again at the end of the shard as repair blocks, which put entries at
 * their indexes without truncating the log.
 *
 * After that, any or all of the old blocks can be deleted without recording this on disk. Durable blocks with
 * numbers above `upTo` then hold every entry after the floor (compaction point), and give the end of the log.
 * Replay applies them last, so they override whatever remains of the old blocks. The gap in the block numbers
 * before them looks the same as in any repaired log (see recover.ts).
 *
 * @returns how many logs it examined.
 */
export async function reclaimFiles(shard: ReclaimableShard): Promise<number> {
  const { backend, host } = shard;
  if (shard.isClosing || host.failure !== null) return 0;
  const logOf = (group: GroupId): GroupLog | null => host.logOf(group);
  const groups = new Set(backend.pinnedFiles().flatMap(({ highest }) => [...highest.keys()]));
  for (const group of groups) {
    if (logOf(group) === null) await backend.dropBelow(group, host.deadBelow(group));
  }
  let remaining = findStragglers(backend.pinnedFiles(), logOf);
  while (remaining.length > 0 && !shard.isClosing && host.failure === null) {
    const moves = await nextMoves(remaining);
    const moving = shard.submitFill(() => move(shard, moves));
    for (const { log } of moves) log.track(moving);
    const moved = await moving;
    for (const [log, lowestNumber] of moved) await backend.dropBelow(log.group, lowestNumber);
    remaining = remaining.filter(({ log }) => isMovable(shard, log) && !moved.has(log));
  }
  return groups.size;
}

/**
 * The next entries of one log to copy from old segment files into a new block, so that those files can be
 * deleted.
 */
interface Move extends Straggler, Fill {}

/** Reads the next entries to copy out of old segment files, up to `sizes.reclaimBatchBytes` in total. */
async function nextMoves(stragglers: readonly Straggler[]): Promise<Move[]> {
  const moves: Move[] = [];
  let remaining = sizes.reclaimBatchBytes;
  for (const { log, upTo } of stragglers) {
    if (remaining <= 0) break;
    const range = firstRange(log, upTo);
    // Read errors are ignored: truncated or compacted entries need not be copied to a newer file, and any
    // other read error has already failed the log.
    const entries = range === null ? [] : await log.read({ ...range, bytesMax: remaining }).catch(() => []);
    moves.push({ log, upTo, entries });
    for (const entry of entries) remaining -= entryBytes(entry);
  }
  return moves;
}

/**
 * Writes entries from old blocks again as new blocks, so that the old files can be deleted.
 *
 * @returns the logs that no longer need their old blocks, each with the lowest block number that it still
 *   needs.
 */
async function move(shard: ReclaimableShard, moves: readonly Move[]): Promise<Map<GroupLog, number>> {
  const movable = moves.filter(({ log }) => isMovable(shard, log));
  for (const { log, upTo, entries } of movable) {
    // A log's last block records where the log ends, even if it has no entries. If that block is about to be
    // deleted and no entries are copied, write a new empty block (an open record) to take over that role.
    const isEndOld = entries.length === 0 && log.end.number <= upTo;
    if (isEndOld) log.openRecord ??= { cutFrom: log.end.index + 1, voidFrom: log.nextNumber };
  }
  await shard.writeOpenRecords(movable.map(({ log }) => log));
  const fills = movable.map((one) => ({ log: one.log, entries: entriesStillToMove(one) }));
  await shard.fill(fills.filter(({ entries }) => entries.length > 0));
  const moved = movable.filter(({ log, upTo }) => log.end.number > upTo && firstRange(log, upTo) === null);
  return new Map(moved.map(({ log }) => [log, log.blocks.dropThrough(log.floor.index, log.end.number)]));
}

/**
 * Returns those of the entries to copy that are still stored in old blocks (numbered up to `upTo`). The
 * others were replaced or compacted after they were read.
 */
function entriesStillToMove({ log, upTo, entries }: Move): Entry[] {
  return entries.filter(({ index }) => {
    const piece = index > log.floor.index ? log.blocks.find(index) : null;
    return piece !== null && piece.block.header.number <= upTo;
  });
}

/**
 * Whether the log's entries may still be copied out of old files. False if the log has failed or is damaged,
 * or if this object is stale because the log was closed and reopened.
 */
function isMovable(shard: ReclaimableShard, log: GroupLog): boolean {
  return shard.host.logOf(log.group) === log && log.isMovable;
}

/**
 * Returns the first contiguous range of entries stored in blocks numbered up to `upTo`, or null if there is
 * none.
 */
function firstRange(log: GroupLog, upTo: number): { readonly from: Index; readonly to: Index } | null {
  let range: { readonly from: Index; readonly to: Index } | null = null;
  for (const { block, firstIndex, lastIndex } of log.blocks.held()) {
    const isOld = block.header.number <= upTo && lastIndex > log.floor.index;
    if (isOld && range === null) range = { from: Math.max(firstIndex, log.floor.index + 1), to: lastIndex };
    else if (isOld && range?.to === firstIndex - 1) range = { from: range.from, to: lastIndex };
    else if (range !== null) break;
  }
  return range;
}

/**
 * Old segment files are deleted early, by copying their live entries elsewhere, only if at most this fraction
 * of their bytes is live. This bounds the extra writes to 1/8, and a storage shard's size to about eight
 * times its live data.
 */
const LIVE_FRACTION_MAX = 1 / 8;

/** A log whose few old blocks keep whole segment files from being deleted. */
export interface Straggler {
  readonly log: GroupLog;
  /** The log's entries in all blocks up to this block number are to be copied to newer files. */
  readonly upTo: number;
}

/**
 * Selects the logs whose entries should be copied to newer files, so that the oldest segment files can be
 * deleted. It covers as many files as possible while their share of live data stays within
 * `LIVE_FRACTION_MAX`.
 *
 * @param logOf - Returns null for a log that is not open. The files that such a log needs are skipped.
 */
function findStragglers(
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
    if (hasChosen && needed > sizes.reclaimPassBytes) break;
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
    this.#blocks = Array.from(log.blocks.held(), ({ block: { header } }) => ({
      number: header.number,
      bytes: headerLength(header.group, header.runs.length) + header.bodyLength,
    })).sort((a, b) => a.number - b.number);
  }

  /**
   * Extends the running total to the log's still needed blocks with numbers up to `number`. Returns the size
   * in bytes of those that earlier calls had not counted.
   */
  addUpTo(number: number): number {
    let bytes = 0;
    for (let block = this.#blocks[this.#added]; block !== undefined && block.number <= number;) {
      bytes += block.bytes;
      this.#added += 1;
      block = this.#blocks[this.#added];
    }
    this.#addedUpTo = Math.max(this.#addedUpTo, number);
    return bytes;
  }

  /** Selects all blocks counted so far by `addUpTo` for copying to newer files. */
  choose(): void {
    this.upTo = this.#addedUpTo;
  }
}
