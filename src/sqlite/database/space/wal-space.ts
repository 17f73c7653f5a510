import type { Clock } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { ChildExit } from '../../../platform/processes.ts';
import { sleep } from '../../../platform/timer.ts';
import type { StorageSpace } from '../../../storage/contract.ts';
import { WRITER_RESTARTED } from '../../replica/writer-hooks.ts';
import { LEASE_MS } from '../protocol/protocol.ts';
import type { WriterUsage } from './own-space.ts';

export interface WalSpaceParts {
  readonly disk: Disk;
  readonly clock: Clock;
  storageSpace(): StorageSpace | null;
  /** Commits, attempts a checkpoint, and calls `onMeasured`. */
  review(): Promise<unknown>;
  onPaused(message: string): void;
}

/** A snapshot that is being read from the writer. */
export interface SnapshotProgress {
  remainingBytes: number;
  /** Whether it has the free pages that a `VACUUM` is about to remove. */
  awaitsVacuum: boolean;
}

const POLL_MS = 100;
/**
 * How long trials wait for a snapshot or a digest, counted from the first that waits. No command is appended
 * meanwhile, not even a renewal of the write lock.
 */
const TRIALS_WAIT_MS = LEASE_MS / 4;

/**
 * Shares the disk between the WAL, its checkpoint and the snapshot in progress, on the replica's thread.
 *
 * A WAL grows while a reader, a snapshot or a digest delays its checkpoint. Entries wait before it takes the
 * space that the checkpoint or the rest of the snapshot will need, or the reserve of the log. Unlike a writer
 * that is replaced for lack of space, this wait ends no snapshot, so a snapshot completes under any load.
 * Entries also wait for a `VACUUM` that is due.
 */
export class WalSpace {
  /** Whether an entry waits for something other than this member's own snapshot or digest. */
  isPaused = false;
  readonly snapshots = new Set<SnapshotProgress>();
  readonly #parts: WalSpaceParts;
  readonly #closed = new AbortController();
  /** The latest measurement, or null if a later commit has found the WAL short. */
  #usage: WriterUsage | null = null;
  /** Whether a snapshot has made way for a write, and none has completed since. */
  #hasMadeWay = false;
  /** The end of `TRIALS_WAIT_MS`, or null if no trial has waited since the WAL was last released. */
  #trialsWaitUntil: number | null = null;

  constructor(parts: WalSpaceParts) {
    this.#parts = parts;
  }

  get isFull(): boolean {
    if (this.#usage?.awaitsVacuum) return true;
    if (!this.#usage?.isWalLong) return false;
    const reserveBytes = this.#parts.storageSpace()?.enoughBytes ?? 0;
    // One more transaction may be on its way to the writer.
    return this.#usage.freeBytes - this.#owedBytes < reserveBytes + this.#usage.headroomBytes / 3;
  }

  /**
   * Whether the WAL is full while this member's own snapshot or digest holds it, and trials may still wait for
   * that shortage to end.
   */
  get isFullForNow(): boolean {
    const isOverdue = this.#trialsWaitUntil !== null && this.#parts.clock.now() >= this.#trialsWaitUntil;
    return this.#usage?.isWalHeld === true && this.isFull && !isOverdue;
  }

  /** @param usage - Null if the WAL is known to be short. */
  onMeasured(usage: WriterUsage | null): void {
    this.#usage = usage;
    if (!usage?.isWalHeld) this.#trialsWaitUntil = null;
  }

  /** Resolves once the WAL may grow again, and rejects after `close`. */
  async untilRoom(): Promise<void> {
    try {
      await this.#pollWhile(() => {
        const usage = this.isFull ? this.#usage : null;
        const isPaused = usage !== null && usage.blockedWalBytes > 0 && !usage.isWalHeld;
        if (isPaused && !this.isPaused) this.#parts.onPaused(describePause(usage));
        this.isPaused = isPaused;
        return usage !== null;
      });
    } finally {
      this.isPaused = false;
    }
  }

  /** Resolves once `isFullForNow` is false, or the database is closed. */
  untilReleased(): Promise<void> {
    this.#trialsWaitUntil ??= this.#parts.clock.now() + TRIALS_WAIT_MS;
    return this.#pollWhile(() => this.isFullForNow).catch((error: unknown) => {
      if (!this.#closed.signal.aborted) throw error;
    });
  }

  /** See `SnapshotGuard.whileFitting`. */
  async *whileFitting(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let obstacle: string | null = null;
    for await (const chunk of chunks) {
      // A trial or a transaction may have the space only for a moment, so a second look follows the writer's
      // work.
      obstacle =
        (await this.#obstacleTo(chunk)) && (await this.#parts.review().then(() => this.#obstacleTo(chunk)));
      if (obstacle !== null) break;
      yield chunk;
    }
    if (obstacle === null) {
      this.#hasMadeWay = false;
      return;
    }
    const error = new Error(`there is not enough space for a snapshot of the SQL database: ${obstacle}`);
    if (!this.#usage?.isWalLong && !this.#usage?.awaitsVacuum) throw error;
    // A large write has taken the space. The next attempt can have it again, once this one's digest has let
    // go of the WAL.
    await this.#pollWhile(() => this.#usage?.isWalHeld === true);
    throw Object.assign(error, { code: WRITER_RESTARTED });
  }

  /**
   * Work that was stopped for lack of space during a snapshot may fit without it, so it is not to blame the
   * first time.
   */
  excuse(exit: ChildExit): ChildExit {
    if (exit.exceeded !== 'freeBytes' || this.snapshots.size === 0 || this.#hasMadeWay) return exit;
    this.#hasMadeWay = true;
    return { cause: 'a write needed the space of a snapshot in progress' };
  }

  close(error: Error): void {
    this.#closed.abort(error);
  }

  /** The free space that the checkpoint and the snapshots in progress will take. */
  get #owedBytes(): number {
    const { databaseBytes = 0, fileBytes = 0 } = this.#usage?.isWalLong ? this.#usage : {};
    const checkpointBytes = Math.max(0, databaseBytes - fileBytes);
    return [...this.snapshots].reduce((sum, { remainingBytes }) => sum + remainingBytes, checkpointBytes);
  }

  /** Returns null if the storage's disk has room for this chunk, and for all that is owed. */
  async #obstacleTo(chunk: Uint8Array): Promise<string | null> {
    if ([...this.snapshots].some(({ awaitsVacuum }) => awaitsVacuum))
      return 'its free pages must first be removed, which a long reader can delay';
    const { directory, enoughBytes = 0, reserveBytes = 0, nearlyFull } = this.#parts.storageSpace() ?? {};
    // The storage lets a snapshot use the reserve only on a nearly full disk. While a reader delays the checkpoint, it may not
    // even then, because the log would take the checkpoint's space next.
    const keptBytes = nearlyFull ? 0 : reserveBytes;
    const floorBytes = this.#usage?.blockedWalBytes ? enoughBytes : keptBytes;
    const space = directory === undefined ? null : await this.#parts.disk.space(directory).catch(() => null);
    const lackingBytes = space === null ? 0 : chunk.length + this.#owedBytes + floorBytes - space.freeBytes;
    return lackingBytes > 0 ? `${lackingBytes} more bytes must be free` : null;
  }

  async #pollWhile(condition: () => boolean): Promise<void> {
    const { signal } = this.#closed;
    for (await this.#parts.review(); condition(); await this.#parts.review()) {
      await sleep(this.#parts.clock, POLL_MS, signal);
      signal.throwIfAborted();
    }
  }
}

function describePause({ walBytes, freeBytes, databaseBytes, fileBytes }: WriterUsage): string {
  return (
    `the write-ahead log of the SQL database has ${walBytes} bytes. Its disk has ${freeBytes} bytes free, of which the ` +
    `checkpoint needs ${Math.max(0, databaseBytes - fileBytes)}. This member applies no SQL until the long reader that ` +
    'delays the checkpoint ends, or until you free some space. No data is lost'
  );
}
