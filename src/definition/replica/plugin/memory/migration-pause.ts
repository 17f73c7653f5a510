import type { SnapshotPause } from '../../../../node/snapshots/snapshot-taker.ts';
import type { Clock } from '../../../../platform/clock.ts';
import { Timer } from '../../../../platform/timer.ts';
import type { Entry, Index } from '../../../../raft/log/entry.ts';
import { CONTENT_TABLE, isLibraryRecord } from '../../../../storage/library-format.ts';

/**
 * Keeps snapshots from beginning between the parts of a definition's migration and its activation. Such a snapshot would keep
 * the old rows and the parts in memory while the activation adds the new rows. That is one copy more than the trial needed.
 *
 * A leader appends the parts and the activation together. So the pause ends with any other entry, which is either that
 * activation or the first entry of a later leader. Without a quorum no entry follows, and a backup is then needed most. After
 * `waitMs` without a further part, a snapshot may therefore begin, and the next entries wait for it instead.
 */
export class MigrationPause implements SnapshotPause {
  readonly #timer: Timer;
  readonly #waitMs: number;
  readonly #pauseEntries: (until: Promise<void>) => void;
  #partIndex: Index | null = null;
  #isOverdue = false;

  constructor(clock: Clock, waitMs: number, pauseEntries: (until: Promise<void>) => void) {
    this.#timer = new Timer(clock);
    this.#waitMs = waitMs;
    this.#pauseEntries = pauseEntries;
  }

  onApplied(entry: Entry): void {
    const isPart = entry.kind === 'session' && isLibraryRecord(entry) && entry.payload[1] === CONTENT_TABLE;
    this.#partIndex = isPart ? entry.index : null;
    this.#isOverdue = false;
    this.#timer.stop();
  }

  postpones(index: Index, retry: () => void): boolean {
    if (index !== this.#partIndex || this.#isOverdue) return false;
    this.#timer.startIfIdle(this.#waitMs, () => {
      this.#isOverdue = true;
      retry();
    });
    return true;
  }

  onSnapshotBegun(index: Index, written: Promise<void>): void {
    if (index === this.#partIndex) this.#pauseEntries(written);
  }

  stop(): void {
    this.#timer.stop();
  }
}
