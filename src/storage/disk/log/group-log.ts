import type { HardState } from '../../../raft/effect.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Entry, Index, Term } from '../../../raft/log/entry.ts';
import { entryBytes } from '../../../raft/log/entry-size.ts';
import type {
  LogFloor,
  LogHole,
  LogPosition,
  LogStorage,
  RecoveredLog,
  WriteRequest,
} from '../../contract.ts';
import { EntriesGone, type StorageFailed } from '../../errors.ts';
import { mistakeIn } from '../../validate-write.ts';
import type { Backend } from '../backends/backend.ts';
import type { LogEnd } from '../format/block-header.ts';
import type { WatermarkFile } from '../metadata/watermark-file.ts';
import { isHole, type LiveBlock, type LiveBlocks } from './live-blocks.ts';
import { type BlockReader, checkBlock, entriesOf, readAhead, type StoredBlock } from './stored-block.ts';
import { TermRuns } from './term-runs.ts';

/**
 * Describes the open record: the first block written after a log is opened, before anything is acknowledged.
 * Its number is above every number seen so far, and it voids the blocks that recovery discarded. Without it a
 * discarded block's number could be reused, and a later scan could not distinguish the two blocks.
 */
export interface OpenRecord {
  readonly cutFrom: Index;
  readonly voidFrom: number;
}

/** The operations that a group's log needs from the storage shard that reads and writes its blocks. */
export interface LogShard extends BlockReader {
  readonly host: LogHost;
  submit(log: GroupLog, request: WriteRequest): Promise<void>;
  submitRepair(log: GroupLog, entries: readonly Entry[]): Promise<RecoveredLog | null>;
}

/** The operations that a group's log needs from the open storage instance that it belongs to. */
export interface LogHost {
  /** The initial value of the storage's block checksums. */
  readonly seed: number;
  /** The error that made the whole storage unusable, or null while it is healthy. */
  readonly failure: StorageFailed | null;
  /** @param backend - The backend whose operation has failed, if any. */
  fail(what: string, cause: unknown, backend?: Backend): StorageFailed;
  /**
   * Returns the error for a failure that concerns one log. It also fails the storage, unless several groups
   * share it and its database is intact.
   */
  failLog(what: string, cause: unknown, backend: Backend): StorageFailed;
  readonly committedPositions: Pick<WatermarkFile, 'committedOf' | 'saveCommitted'>;
}

/**
 * The log of one Raft group in an open storage. The storage shard that writes its blocks updates its public
 * fields as writes become durable.
 */
export class GroupLog implements LogStorage {
  readonly group: GroupId;
  readonly recovered: RecoveredLog;
  /** Names the storage shard and the group, for use in error messages and damage reports. */
  readonly label: string;
  readonly blocks: LiveBlocks<StoredBlock>;
  /**
   * Whether the compaction point (floor) in use is the one stored on disk. If damage made the log start at a
   * snapshot's index instead, this is false until the next compaction point is written.
   */
  isFloorOnDisk: boolean;
  readonly #shard: LogShard;
  /**
   * The terms of the log's entries as they will be once all submitted writes are done, against which new
   * writes are validated. In a damaged log they end before the first lost entry. `#queuedHardState` is the
   * matching hard state.
   */
  #queued: TermRuns;
  #queuedHardState: HardState;
  /** Whether the log will still have lost entries once all submitted writes are done. */
  #isQueuedDamaged: boolean;
  /**
   * The marker block (open record) that must be written before any other block of a newly opened log, or null
   * once it is written. A damaged log defers it until its first write, so that opening changes nothing on
   * disk.
   */
  openRecord: OpenRecord | null;
  /**
   * Where the log ends according to the last block submitted for writing: that block's number, and the index
   * and term of the log's last entry, even if the disk has lost that entry.
   */
  end: LogEnd;
  hardState: HardState;
  floor: LogFloor;
  nextNumber: number;
  durableNumber: number;
  /** The numbers of the blocks that turned out to be unreadable since the log was opened. */
  readonly damaged = new Set<number>();
  /** See `LogStorage.onTooLong`. */
  tooLong: (() => void) | null = null;
  /** The error that failed this log but not the rest of the storage, or null if there is none. */
  #ownFailure: StorageFailed | null = null;
  readonly #failing = Promise.withResolvers<StorageFailed>();
  readonly failed = this.#failing.promise;
  /**
   * The promise of the log's most recently submitted operation. Operations finish in order, so once it
   * settles, all of them have.
   */
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    shard: LogShard,
    group: GroupId,
    opened: {
      readonly recovered: RecoveredLog;
      readonly label: string;
      readonly blocks: LiveBlocks<StoredBlock>;
      readonly end: LogEnd;
      readonly nextNumber: number;
      readonly openRecord: OpenRecord | null;
      readonly isFloorOnDisk: boolean;
    },
  ) {
    this.#shard = shard;
    this.group = group;
    const committed = shard.host.committedPositions.committedOf(group);
    this.recovered = committed === null ? opened.recovered : { ...opened.recovered, committed };
    this.label = opened.label;
    this.blocks = opened.blocks;
    this.openRecord = opened.openRecord;
    this.isFloorOnDisk = opened.isFloorOnDisk;
    this.hardState = opened.recovered.hardState;
    this.floor = opened.recovered.floor;
    this.end = opened.end;
    this.nextNumber = opened.nextNumber;
    this.durableNumber = opened.nextNumber - 1;
    this.#queued = TermRuns.of(opened.recovered);
    this.#queuedHardState = opened.recovered.hardState;
    this.#isQueuedDamaged = opened.recovered.damage !== null;
  }

  /** The error that failed this log or the whole storage, or null while both are healthy. */
  get failure(): StorageFailed | null {
    return this.#shard.host.failure ?? this.#ownFailure;
  }

  get isFailedAlone(): boolean {
    return this.#ownFailure !== null && this.#shard.host.failure === null;
  }

  /**
   * Whether the log's entries may be copied out of old segment files so that those can be deleted. False for
   * a failed or damaged log, which is left as it was found.
   */
  get isMovable(): boolean {
    const isUntouchedDamage = this.openRecord !== null && this.recovered.damage !== null;
    return this.failure === null && this.isFloorOnDisk && !isUntouchedDamage && this.holes().length === 0;
  }

  /** Whether the end of the log was found lost, and nothing has been written since. */
  get hasLostTail(): boolean {
    return this.#isQueuedDamaged && this.recovered.damage?.end === null;
  }

  /** Fails this log until it is reopened. The other logs of a shared storage keep working. */
  fail(what: string, cause: unknown): StorageFailed {
    return this.failWith(this.#shard.host.failLog(what, cause, this.#shard.backend));
  }

  failWith(failure: StorageFailed): StorageFailed {
    this.#ownFailure ??= failure;
    this.#failing.resolve(this.#ownFailure);
    return this.#ownFailure;
  }

  write(request: WriteRequest): Promise<void> {
    if (this.#ownFailure !== null) return Promise.reject(this.#ownFailure);
    const queued = this.#queued;
    const problem =
      this.#validateDamageIsRecorded(request) ??
      mistakeIn(request, {
        ownTerm: this.#queuedHardState.term,
        floorIndex: queued.floorIndex,
        lastIndex: queued.lastIndex,
        termAt: (index) => queued.termAt(index),
      });
    if (problem !== null) return Promise.reject(this.fail(problem, undefined));
    const { hardState, cutFrom, entries, floor } = request;
    if (this.#endsDamage(request)) this.#isQueuedDamaged = false;
    if (hardState !== undefined) this.#queuedHardState = hardState;
    if (cutFrom !== undefined) queued.cutFrom(cutFrom);
    for (const entry of entries) queued.append(entry);
    if (floor !== undefined) this.#queued = queued.withFloor(floor);
    return this.track(this.#shard.submit(this, request));
  }

  saveCommitted(position: LogPosition): void {
    if (this.#ownFailure === null) this.#shard.host.committedPositions.saveCommitted(this.group, position);
  }

  onTooLong(listener: () => void): void {
    this.tooLong = listener;
  }

  repair(entries: readonly Entry[]): Promise<RecoveredLog | null> {
    if (this.#ownFailure !== null) return Promise.reject(this.#ownFailure);
    return this.track(this.#shard.submitRepair(this, entries));
  }

  /** Registers `work` as the log's latest operation, so that `idle` waits for it. */
  track<T>(work: Promise<T>): Promise<T> {
    this.#last = work;
    return work;
  }

  /** Resolves once every operation submitted so far is durable or rejected. */
  async idle(): Promise<void> {
    await this.#last.catch(() => {});
  }

  /**
   * Updates the state against which new writes are validated, after a repair of lost entries has become
   * durable. Writes submitted since the repair are still pending.
   */
  onRepaired(recovered: RecoveredLog): void {
    if (!this.#isQueuedDamaged) return;
    const { floorIndex: index, floorTerm: term } = this.#queued;
    this.#queued = TermRuns.of(recovered).withFloor({ index, term });
    this.#isQueuedDamaged = recovered.damage !== null;
  }

  /**
   * Returns the holes: ranges of entries lost from the middle of the log, which can be repaired. A log whose
   * tail was lost has none, because everything from its first missing entry on must be written again.
   */
  holes(): LogHole[] {
    if (this.openRecord !== null && this.openRecord.cutFrom <= this.end.index) return [];
    return this.blocks.gaps({ floorIndex: this.floor.index, lastIndex: this.end.index }).filter(isHole);
  }

  async read({ from, to, bytesMax }: { from: Index; to: Index; bytesMax: number }): Promise<Entry[]> {
    const entries: Entry[] = [];
    let bytes = 0;
    let prefetched: ReadonlyMap<number, Buffer> | null = null;
    for (let index = from; index <= to;) {
      let block = this.#blockOf(index);
      if (
        block !== null &&
        (prefetched === null || (prefetched.size > 0 && !prefetched.has(block.block.header.number)))
      ) {
        const range = { from: index, to, bytesMax: bytesMax - bytes };
        prefetched = await readAhead((at) => this.#blockOf(at), range, this.#shard.backend);
        // Find the block that holds entry `index` again: while blocks were being prefetched, the entry may
        // have been removed or copied to another block.
        block = this.#blockOf(index);
      }
      if (block === null) {
        if (entries.length > 0) return entries;
        throw this.failure ?? new EntriesGone(`group ${this.group} holds no durable entry ${index}`);
      }
      const found = await this.#entriesOf(block, index, prefetched?.get(block.block.header.number));
      if (found === null) {
        if (entries.length > 0) return entries;
        // The block stopped holding entry `index` while it was being read. The entry may have been copied to
        // a newer block, so retry.
        continue;
      }
      for (const entry of found) {
        if (entry.index < index) continue;
        if (entry.index > to || entry.index > block.lastIndex) break;
        bytes += entryBytes(entry);
        if (entries.length > 0 && bytes > bytesMax) return entries;
        entries.push(entry);
      }
      index = block.lastIndex + 1;
    }
    return entries;
  }

  termAt(index: Index): Term | null {
    if (index <= this.floor.index) return index === this.floor.index ? this.floor.term : null;
    return this.blocks.termAt(index);
  }

  /**
   * Verifies a block's checksums without decoding it, for the background check for corruption (scrub).
   *
   * @returns false if the log or storage has already failed, or fails now because the block is corrupt.
   */
  async check({ block, firstIndex, lastIndex }: LiveBlock<StoredBlock>): Promise<boolean> {
    // To test whether the block is still in use, pick the first of its entries that should still be in the
    // log: earlier ones may be compacted, and later ones truncated.
    const index = Math.min(Math.max(firstIndex, this.floor.index + 1), lastIndex);
    if (this.#blockOf(index)?.block.header.number !== block.header.number) return this.failure === null;
    const { backend, host } = this.#shard;
    return this.#readUnlessRemoved(block, index, () => checkBlock(block, backend, host.seed)).then(
      () => true,
      () => false,
    );
  }

  /**
   * Returns an error message if the log has lost entries and the hard state does not record that (`missing`),
   * and null otherwise. That record must be durable before entries after the damage are overwritten.
   */
  #validateDamageIsRecorded({ hardState }: WriteRequest): string | null {
    if (!this.#isQueuedDamaged || (hardState ?? this.#queuedHardState).missing !== undefined) return null;
    return 'a write to a damaged log needs a hard state that records the missing entries';
  }

  /**
   * Whether a damaged log has no missing entries after this write, because the write starts at or before the
   * first missing entry or replaces the whole log. If the log's tail was lost, this is true of any write.
   */
  #endsDamage({ cutFrom, entries, floor }: WriteRequest): boolean {
    if (this.recovered.damage?.end === null) return true;
    if (entries.length > 0 || cutFrom !== undefined) return true;
    // If the log has no entry with the new compaction point's index and term, the write discards the whole
    // log, so no lost entries remain to be repaired.
    return floor !== undefined && this.#queued.termAt(floor.index) !== floor.term;
  }

  #blockOf(index: Index): LiveBlock<StoredBlock> | null {
    return index > this.floor.index ? this.blocks.find(index) : null;
  }

  /**
   * Reads a block's entries. Returns null if the block was removed during the read, in which case a read
   * error does not indicate damage.
   */
  #entriesOf(
    { block }: LiveBlock<StoredBlock>,
    index: Index,
    prefetched: Buffer | undefined,
  ): Promise<Entry[] | null> {
    return this.#readUnlessRemoved(block, index, () => entriesOf(block, this.#shard, prefetched));
  }

  /**
   * Runs a read of `block`, and fails the log or storage if it throws. Returns null instead if the block no
   * longer holds `index`, because the entry was compacted, truncated or moved in the meantime.
   */
  async #readUnlessRemoved<T>(block: StoredBlock, index: Index, body: () => Promise<T>): Promise<T | null> {
    const { header } = block;
    if (this.failure !== null) throw this.failure;
    try {
      return await body();
    } catch (cause) {
      if (this.#blockOf(index)?.block.header.number !== header.number) return null;
      const last = header.firstIndex + header.entryCount - 1;
      const what = `${this.label}: block ${header.number}, entries ${header.firstIndex} to ${last}, cannot be read`;
      this.damaged.add(header.number);
      throw this.fail(what, cause);
    }
  }
}
