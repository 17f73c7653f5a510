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
  #freeBytes = Number.POSITIVE_INFINITY;
  #nearlyFull = false;
  #isPolling = false;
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
    this.#poll();
  }

  /** The result of the latest check, or infinity before the first. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** Records that `bytes` were written to the disk, and starts a free-space check if one is due. */
  written(bytes: number): void {
    this.#bytesSince += bytes;
    if (this.#isPolling || this.#isStopped) return;
    const isDue =
      this.#bytesSince >= this.#pollAfterBytes || this.#clock.now() - this.#polledAt >= POLL_INTERVAL_MS;
    if (isDue) this.#poll();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  #poll(): void {
    this.#isPolling = true;
    // Restart the count of bytes written since the last free-space check. Bytes written during the
    // measurement may show up both in its result and in this count, which only makes the next check slightly
    // early.
    this.#bytesSince = 0;
    this.#disk.space(this.#directory).then(
      ({ freeBytes, totalBytes }) =>
        this.#onMeasured(Math.max(0, freeBytes - this.#keptFreeBytes()), totalBytes),
      // If the disk cannot report its free space, `#nearlyFull` keeps its previous value.
      () => this.#finishPoll(),
    );
  }

  #onMeasured(freeBytes: number, totalBytes: number): void {
    if (this.#isStopped) return;
    this.#freeBytes = freeBytes;
    const reserveBytes =
      this.#reserveBytes ?? Math.min(RESERVE_BYTES, Math.floor(totalBytes / RESERVE_DISK_DIVISOR));
    // A nearly full disk counts as such until 1.5 times the reserve is free. Without this hysteresis the
    // state would flip with every deleted file.
    const enoughBytes = reserveBytes + Math.ceil(reserveBytes / 2);
    this.#nearlyFull = freeBytes < (this.#nearlyFull ? enoughBytes : reserveBytes);
    this.#pollAfterBytes = Math.max(freeBytes - reserveBytes, reserveBytes / POLLS_PER_RESERVE_MAX);
    this.#finishPoll();
    this.#onSpace({
      directory: this.#directory,
      freeBytes,
      reserveBytes,
      enoughBytes,
      nearlyFull: this.#nearlyFull,
    });
  }

  #finishPoll(): void {
    this.#isPolling = false;
    this.#polledAt = this.#clock.now();
    if (this.#nearlyFull && !this.#isStopped) this.#schedulePoll();
  }

  #schedulePoll(): void {
    this.#timer.startIfIdle(POLL_INTERVAL_MS, () => {
      if (!this.#isPolling) this.#poll();
    });
  }
}
