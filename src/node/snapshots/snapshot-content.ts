import { sha256 } from '../../platform/bytes/digest.ts';
import type { Slices } from '../../platform/slices.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { SnapshotStorage } from '../../storage/contract.ts';
import { StorageRefused } from '../../storage/errors.ts';

/**
 * Reads a stored snapshot in chunks to restore the state machine. The digest is verified after the last chunk
 * and before the iterator ends, so a state machine never takes corrupt content for a complete snapshot.
 */
export class SnapshotContent {
  /** Called after each chunk has been read. */
  onChunk: (() => void) | null = null;
  readonly #snapshots: Pick<SnapshotStorage, 'read'>;
  readonly #meta: SnapshotMeta;
  readonly #chunkBytes: number;
  readonly #digest = sha256();
  #offset = 0;
  #checked = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(snapshots: Pick<SnapshotStorage, 'read'>, meta: SnapshotMeta, chunkBytes: number) {
    this.#snapshots = snapshots;
    this.#meta = meta;
    this.#chunkBytes = chunkBytes;
  }

  /** The total size of the snapshot in bytes. */
  get bytes(): number {
    return this.#meta.size;
  }

  /**
   * The reason why the snapshot could not be read to the end: the storage's error, or `StorageRefused` if it
   * is corrupt. Null if reading has not failed.
   */
  get failure(): { readonly error: unknown } | null {
    return this.#failure;
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    while (this.#offset < this.#meta.size) yield await this.#next();
    this.#check();
  }

  /**
   * Reads the chunks that the state machine did not consume, and verifies the digest over the complete
   * snapshot.
   */
  async finish(slices?: Slices): Promise<void> {
    if (this.#failure !== null) throw this.#failure.error;
    while (this.#offset < this.#meta.size) {
      await this.#next();
      if (slices?.isOver() === true) await slices.next();
    }
    this.#check();
  }

  async #next(): Promise<Uint8Array> {
    const range = { offset: this.#offset, length: this.#chunkBytes };
    let chunk: Uint8Array;
    try {
      chunk = await this.#snapshots.read(this.#meta, range);
    } catch (error) {
      throw this.#fail(error);
    }
    if (chunk.length === 0) throw this.#fail(this.#damaged(`it ends at byte ${this.#offset}`));
    this.#offset += chunk.length;
    this.#digest.update(chunk);
    this.onChunk?.();
    return chunk;
  }

  #check(): void {
    if (this.#checked) return;
    const actual = this.#digest.finish();
    this.#checked = true;
    if (actual !== this.#meta.digest) throw this.#fail(this.#damaged(`its digest is ${actual}`));
  }

  #damaged(detail: string): StorageRefused {
    const { index, size, digest } = this.#meta;
    return new StorageRefused(
      'damaged',
      `the snapshot of entry ${index} is damaged: expected ${size} bytes of digest ${digest}, but ${detail}. ` +
        "Open the node again to recover the snapshot's data from the other replicas.",
    );
  }

  #fail(error: unknown): unknown {
    this.#failure ??= { error };
    return error;
  }
}
