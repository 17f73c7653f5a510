import type { HardState } from '../../raft/effect.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { entryBytes } from '../../raft/log/entry-size.ts';
import type { LogFloor, WriteRequest } from '../contract.ts';
import { type BlockMemory, type PackedBody, packCompressed, packPlain } from './block.ts';
import type { Compression } from './compression.ts';
import type { GroupLog } from './group-log.ts';

/** One commit takes no more than about this much, so that a long queue does not make one long sync. */
const COMMIT_BYTES = 256 * 1024;

export interface PendingWrite {
  readonly log: GroupLog;
  readonly request: WriteRequest;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** The writes of one group that become one block; what does not touch the log makes none. */
export interface Draft {
  readonly log: GroupLog;
  /** Where the block cuts; null while nothing of it touches the log. */
  firstIndex: Index | null;
  readonly entries: Entry[];
  hardState: HardState | null;
  /** null until it is packed. */
  body: PackedBody | null;
}

/** Writes that wait for one commit, which they will share. */
export class Batch {
  readonly writes: PendingWrite[] = [];
  readonly drafts: Draft[] = [];
  /** Of its one write, if that moves a floor. */
  floor: { readonly log: GroupLog; readonly to: LogFloor } | null = null;
  /** Until all that `pack` began has ended; null: it had when that returned. */
  packing: Promise<unknown> | null = null;
  /** All but the first, which is the only one where a storage has one log. */
  #laterDrafts: Map<GroupLog, Draft> | null = null;
  #bytes = 0;
  #isClosed = false;

  /** Nothing can join it any more. */
  get isFull(): boolean {
    return this.floor !== null || this.#bytes >= COMMIT_BYTES;
  }

  /**
   * A cut never shares a commit with a write that it cuts into, since it would be one block. A hard state
   * is saved before the blocks of its commit, so it begins one: it must not be found without the writes
   * before it. A floor goes alone. Asked only of a batch that has a write.
   */
  accepts({ log, request }: PendingWrite): boolean {
    const { hardState, cutFrom, floor } = request;
    if (this.isFull || floor !== undefined) return false;
    const begins = cutFrom !== undefined || hardState !== undefined;
    return !begins || (this.#draftOf(log)?.firstIndex ?? null) === null;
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

  /** Encodes and compresses what is to be stored, once; nothing may be added any more. What fails, fails the commit. */
  pack(compression: Compression, take?: BlockMemory): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const draft of this.drafts) {
      if (draft.firstIndex === null) continue;
      const body = pack(draft, compression, take);
      if (body instanceof Promise) this.#waitFor(draft, body);
      else draft.body = body;
    }
  }

  /** Its commit is durable. */
  readonly resolve = (): void => {
    for (const { resolve } of this.writes) resolve();
  };

  #waitFor(draft: Draft, body: Promise<PackedBody>): void {
    const packed = body.then((ready) => {
      draft.body = ready;
    });
    this.packing = Promise.all([this.packing, packed]);
    // The commit may never come, and then nobody waits for it.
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

/** Encodes the entries of one block; a promise where they are compressed, or cannot be encoded. */
export function pack(
  { log, entries }: { readonly log: GroupLog; readonly entries: readonly Entry[] },
  compression: Compression,
  take?: BlockMemory,
): PackedBody | Promise<PackedBody> {
  const compress = compression.of(log.group);
  if (compress !== null) return packCompressed(log.group, entries, compress);
  try {
    return packPlain(log.group, entries, take);
  } catch (error) {
    return Promise.reject(error);
  }
}
