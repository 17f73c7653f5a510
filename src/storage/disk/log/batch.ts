import { sizes } from '../../../platform/sizes.ts';
import type { HardState } from '../../../raft/effect.ts';
import type { Entry, Index } from '../../../raft/log/entry.ts';
import { entryBytes } from '../../../raft/log/entry-size.ts';
import type { LogFloor, WriteRequest } from '../../contract.ts';
import { type BlockAllocator, type PackedBody, packCompressed, packPlain } from '../format/block.ts';
import type { Compression } from '../format/compression.ts';
import { CommitMemory } from './commit-memory.ts';
import type { GroupLog } from './group-log.ts';

export interface PendingWrite {
  readonly log: GroupLog;
  readonly request: WriteRequest;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * The writes of one Raft group within a batch, which will be stored together as one block. Writes that
 * neither append nor truncate produce no block.
 */
export interface Draft {
  readonly log: GroupLog;
  /**
   * The log index from which the future block replaces the log. null while none of the collected writes
   * appends or truncates.
   */
  firstIndex: Index | null;
  readonly entries: Entry[];
  hardState: HardState | null;
  /** The entries in their on-disk encoding, or null until `Batch.pack` has encoded them. */
  body: PackedBody | null;
}

/** A set of pending writes that will be made durable together by one commit (group commit). */
export class Batch {
  readonly writes: PendingWrite[] = [];
  readonly drafts: Draft[] = [];
  /**
   * The log whose compaction point this batch moves, and the new compaction point, or null if it moves none.
   * Such a write is always alone in its batch.
   */
  floor: { readonly log: GroupLog; readonly to: LogFloor } | null = null;
  /**
   * Resolves when `pack` has finished encoding and compressing the batch's entries. null if `pack` finished
   * synchronously.
   */
  packing: Promise<unknown> | null = null;
  /**
   * For each log in the batch except the first, the writes collected for its next block. The map is created
   * lazily, so that a storage with a single log never allocates it.
   */
  #laterDrafts: Map<GroupLog, Draft> | null = null;
  #memory: CommitMemory | null = null;
  #bytes = 0;
  #isClosed = false;

  /** True if no more writes can be added to the batch. */
  get isFull(): boolean {
    return this.floor !== null || this.#bytes >= sizes.syncBatchBytes;
  }

  /**
   * Whether a write can join this batch, which must not be empty.
   *
   * A batch stores each log's writes as one block, which can truncate only at its start, so a truncation
   * cannot follow entries of the same log. A hard state cannot either: it is saved before the batch's blocks,
   * and after a crash recovery must not find it without the writes that preceded it. A write that sets a
   * compaction point always gets its own batch.
   */
  accepts({ log, request }: PendingWrite): boolean {
    const { hardState, cutFrom, floor } = request;
    if (this.isFull || floor !== undefined) return false;
    const mustStartBlock = cutFrom !== undefined || hardState !== undefined;
    return !mustStartBlock || (this.#draftOf(log)?.firstIndex ?? null) === null;
  }

  add(write: PendingWrite): void {
    const { log, request } = write;
    const { cutFrom, entries, hardState, floor } = request;
    this.writes.push(write);
    const draft = this.#draftOf(log) ?? this.#beginDraft(log);
    draft.firstIndex ??= cutFrom ?? entries[0]?.index ?? null;
    for (const entry of entries) {
      draft.entries.push(entry);
      this.#bytes += entryBytes(entry);
    }
    if (hardState !== undefined) draft.hardState = hardState;
    if (floor !== undefined) this.floor = { log, to: floor };
  }

  /**
   * Encodes and compresses each log's entries; later calls do nothing. No write may be added afterwards. An
   * encoding error is not thrown here, but fails the batch when it is written.
   *
   * @param spareMemory - The arenas that no batch is using, of which this batch takes one. Null if the backend
   *   keeps the blocks, so that they need buffers of their own.
   */
  pack(compression: Compression, spareMemory: CommitMemory[] | null): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (spareMemory !== null) this.#memory = spareMemory.pop() ?? new CommitMemory();
    for (const draft of this.drafts) {
      if (draft.firstIndex === null) continue;
      const body = pack(draft, compression, this.#memory?.allocate);
      if (body instanceof Promise) this.#waitFor(draft, body);
      else draft.body = body;
    }
  }

  /** Gives back the arena that `pack` took. Call it once the backend has finished with the batch's blocks. */
  releaseMemory(spareMemory: CommitMemory[] | null): void {
    if (this.#memory === null) return;
    this.#memory.release();
    spareMemory?.push(this.#memory);
    this.#memory = null;
  }

  /** Resolves the promises of all writes in the batch. Call it once the batch is durable. */
  readonly resolve = (): void => {
    for (const { resolve } of this.writes) resolve();
  };

  #waitFor(draft: Draft, body: Promise<PackedBody>): void {
    const packed = body.then((ready) => {
      draft.body = ready;
    });
    this.packing = Promise.all([this.packing, packed]);
    // Avoid an unhandled rejection: if the batch is never written, nothing awaits this promise.
    this.packing.catch(() => {});
  }

  #draftOf(log: GroupLog): Draft | undefined {
    const first = this.drafts[0];
    return first?.log === log ? first : this.#laterDrafts?.get(log);
  }

  #beginDraft(log: GroupLog): Draft {
    const draft: Draft = { log, firstIndex: null, entries: [], hardState: null, body: null };
    if (this.drafts.length > 0) {
      this.#laterDrafts ??= new Map();
      this.#laterDrafts.set(log, draft);
    }
    this.drafts.push(draft);
    return draft;
  }
}

/**
 * Encodes the entries of one block. The result is synchronous unless compression is enabled. An encoding
 * error is returned as a rejected promise.
 */
export function pack(
  { log, entries }: { readonly log: GroupLog; readonly entries: readonly Entry[] },
  compression: Compression,
  allocate?: BlockAllocator,
): PackedBody | Promise<PackedBody> {
  const compress = compression.of(log.group);
  if (compress !== null) return packCompressed(log.group, entries, compress);
  try {
    return packPlain(log.group, entries, allocate);
  } catch (error) {
    return Promise.reject(error);
  }
}
