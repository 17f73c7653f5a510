import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { Timer } from '../../platform/timer.ts';
import type { StorageSpace } from '../contract.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';

/**
 * The interval between free-space checks. Writes normally trigger them, but while the disk is nearly full a
 * timer does, since there may be no writes.
 */
const POLL_INTERVAL_MS = 1_000;
/**
 * Limits how often written bytes trigger a free-space check: however little space is left, at least 1/64 of
 * the free-space reserve must be written between two such checks.
 */
const POLLS_PER_RESERVE_MAX = 64;
const RESERVE_BYTES = 128 * 1024 * 1024;
/** The default amount of disk space to keep free is at most the disk size divided by this. */
const RESERVE_DISK_DIVISOR = 20;

/**
 * Monitors the free space on the storage's disk, so that a shortage is known before a write fails. Writes
 * trigger the checks but never wait for them: one second after the last result, or as soon as this storage
 * alone may have used up the space above the reserve. An idle storage does not check unless the disk is
 * nearly full, so space used by other programs is noticed at the next write.
 */
export class SpaceWatch {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #directory: string;
  /** The disk space to keep free as configured by the user, in bytes, or null for the default. */
  readonly #reserveBytes: number | null;
  readonly #onSpace: (space: StorageSpace) => void;
  readonly #keptFreeBytes: () => number;
  #last: StorageSpace | null = null;
  #claimedBytes = 0;
  /** The check that is in progress. */
  #polling: Promise<StorageSpace | null> | null = null;
  #isStopped = false;
  readonly #timer: Timer;
  /** The time at which the last free-space check finished. */
  #polledAt: number;
  #bytesSince = 0;
  #pollAfterBytes = Number.POSITIVE_INFINITY;

  /** @param keptFreeBytes - Returns the part of the free space that others have claimed. */
  constructor(
    settings: Pick<FileStorageSettings, 'directory' | 'reserveBytes' | 'platform'>,
    onSpace: (space: StorageSpace) => void,
    keptFreeBytes: () => number = () => 0,
  ) {
    this.#keptFreeBytes = keptFreeBytes;
    this.#disk = settings.platform.disk;
    this.#clock = settings.platform.clock;
    this.#timer = new Timer(this.#clock);
    this.#directory = settings.directory;
    this.#reserveBytes = settings.reserveBytes;
    this.#onSpace = onSpace;
    this.#polledAt = this.#clock.now();
    void this.#poll();
  }

  /** The result of the latest check, or null before the first. */
  get last(): StorageSpace | null {
    return this.#last;
  }

  /** The bytes of snapshots that `last` does not include. */
  get claimedBytes(): number {
    return this.#claimedBytes;
  }

  /** Records that a snapshot is about to write `bytes`. */
  claim(bytes: number): void {
    this.#claimedBytes += bytes;
    this.#bytesSince += bytes;
  }

  /** Resolves to the result of a check that begins after this call, or to null if there is none. Never rejects. */
  async measure(): Promise<StorageSpace | null> {
    await this.#polling;
    return this.#poll();
  }

  /** Records that `bytes` were written to the disk, and starts a free-space check if one is due. */
  written(bytes: number): void {
    this.#bytesSince += bytes;
    const isDue =
      this.#bytesSince >= this.#pollAfterBytes || this.#clock.now() - this.#polledAt >= POLL_INTERVAL_MS;
    if (isDue) void this.#poll();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  /** Starts a check, unless one is in progress. */
  #poll(): Promise<StorageSpace | null> {
    if (this.#isStopped) return Promise.resolve(null);
    if (this.#polling !== null) return this.#polling;
    const claimedBytes = this.#claimedBytes;
    // Restart the count of bytes written since the last free-space check. Bytes written during the
    // measurement may show up both in its result and in this count, which only makes the next check slightly
    // early.
    this.#bytesSince = 0;
    this.#polling = this.#disk.space(this.#directory).then(
      ({ freeBytes, totalBytes }) => {
        if (this.#isStopped) return null;
        this.#claimedBytes -= claimedBytes;
        return this.#onMeasured(Math.max(0, freeBytes - this.#keptFreeBytes()), totalBytes);
      },
      () => {
        // If the disk cannot report its free space, the previous result stays in force.
        this.#finishPoll();
        return null;
      },
    );
    return this.#polling;
  }

  #onMeasured(freeBytes: number, totalBytes: number): StorageSpace {
    const reserveBytes =
      this.#reserveBytes ?? Math.min(RESERVE_BYTES, Math.floor(totalBytes / RESERVE_DISK_DIVISOR));
    // A nearly full disk counts as such until 1.5 times the reserve is free. Without this hysteresis the
    // state would flip with every deleted file.
    const enoughBytes = reserveBytes + Math.ceil(reserveBytes / 2);
    const nearlyFull = freeBytes < (this.#last?.nearlyFull ? enoughBytes : reserveBytes);
    const space = { directory: this.#directory, freeBytes, reserveBytes, enoughBytes, nearlyFull };
    this.#last = space;
    this.#pollAfterBytes = Math.max(freeBytes - reserveBytes, reserveBytes / POLLS_PER_RESERVE_MAX);
    this.#finishPoll();
    this.#onSpace(space);
    return space;
  }

  #finishPoll(): void {
    this.#polling = null;
    this.#polledAt = this.#clock.now();
    if (this.#last?.nearlyFull && !this.#isStopped)
      this.#timer.startIfIdle(POLL_INTERVAL_MS, () => void this.#poll());
  }
}
