import {
  DatabaseContent,
  type TableChange,
} from '../../../worlds/world/simulated/database/database-content.ts';
import type { DatabaseImage } from './image.ts';

/**
 * A simulated LevelDB that records every batch, so that the states it could have after a crash can be
 * reconstructed.
 */
export class RecordedDatabase extends DatabaseContent {
  readonly #batches: (readonly TableChange[])[] = [];
  #synced = 0;

  constructor({ batches, opens }: DatabaseImage) {
    super();
    this.opens = opens;
    for (const batch of batches) this.write(batch, true);
  }

  override write(batch: readonly TableChange[], sync: boolean): void {
    super.write(batch, sync);
    this.#batches.push(batch);
    if (sync) this.#synced = this.#batches.length;
  }

  override reopen(): void {
    super.reopen();
    this.#synced = this.#batches.length;
  }

  get batchCount(): number {
    return this.#batches.length;
  }

  get lastBatchSize(): number {
    return this.#batches.at(-1)?.length ?? 0;
  }

  /** The number of write batches since the last synced one. A power loss could discard them. */
  get unsynced(): number {
    return this.#batches.length - this.#synced;
  }

  /**
   * Returns the database as a power loss could leave it: with all synced write batches and the first `kept`
   * unsynced ones.
   */
  image(kept = this.unsynced): DatabaseImage {
    return { batches: this.#batches.slice(0, this.#synced + kept), opens: this.opens };
  }
}
