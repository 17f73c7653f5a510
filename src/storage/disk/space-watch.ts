import type { Clock, TimerHandle } from '../../doors/clock.ts';
import type { Disk } from '../../doors/disk.ts';
import type { StorageSpace } from '../contract.ts';
import type { FileStorageSettings } from './file-storage-settings.ts';

/**
 * The interval between free-space checks. While the disk is nearly full a timer drives them, since there may
 * be no writes.
 */
const ASK_EVERY_MS = 1_000;
/** However little space is left, writes trigger a check at most once per 1/64 of the reserve written. */
const ASK_OFTENEST = 64;
const RESERVE_BYTES = 128 * 1024 * 1024;
/** The default reserve is at most the disk size divided by this. */
const RESERVE_OF_DISK = 20;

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
  /** The configured reserve, or null for the default. */
  readonly #reserveBytes: number | null;
  readonly #tell: (space: StorageSpace) => void;
  #nearlyFull = false;
  #isAsking = false;
  #isStopped = false;
  #timer: TimerHandle | null = null;
  /** The time at which the last check finished. */
  #answeredAt: number;
  #bytesSince = 0;
  #askAfterBytes = Number.POSITIVE_INFINITY;

  constructor(
    settings: Pick<FileStorageSettings, 'directory' | 'reserveBytes' | 'doors'>,
    tell: (space: StorageSpace) => void,
  ) {
    this.#disk = settings.doors.disk;
    this.#clock = settings.doors.clock;
    this.#directory = settings.directory;
    this.#reserveBytes = settings.reserveBytes;
    this.#tell = tell;
    this.#answeredAt = this.#clock.now();
    this.#ask();
  }

  /** Records that `bytes` were written to the disk, and starts a check if one is due. */
  written(bytes: number): void {
    this.#bytesSince += bytes;
    if (this.#isAsking || this.#isStopped) return;
    const isDue =
      this.#bytesSince >= this.#askAfterBytes || this.#clock.now() - this.#answeredAt >= ASK_EVERY_MS;
    if (isDue) this.#ask();
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  #ask(): void {
    this.#isAsking = true;
    // Bytes written from now on may be counted twice, which only makes the next check slightly early.
    this.#bytesSince = 0;
    this.#disk.space(this.#directory).then(
      ({ freeBytes, totalBytes }) => this.#answered(freeBytes, totalBytes),
      // If the disk cannot report its free space, the previous state is kept.
      () => this.#asked(),
    );
  }

  #answered(freeBytes: number, totalBytes: number): void {
    if (this.#isStopped) return;
    const reserveBytes =
      this.#reserveBytes ?? Math.min(RESERVE_BYTES, Math.floor(totalBytes / RESERVE_OF_DISK));
    // Require 1.5 times the reserve to recover. Without this hysteresis the state would flip with every
    // deleted file.
    const enoughBytes = reserveBytes + Math.ceil(reserveBytes / 2);
    this.#nearlyFull = freeBytes < (this.#nearlyFull ? enoughBytes : reserveBytes);
    this.#askAfterBytes = Math.max(freeBytes - reserveBytes, reserveBytes / ASK_OFTENEST);
    this.#asked();
    this.#tell({
      directory: this.#directory,
      freeBytes,
      reserveBytes,
      enoughBytes,
      nearlyFull: this.#nearlyFull,
    });
  }

  #asked(): void {
    this.#isAsking = false;
    this.#answeredAt = this.#clock.now();
    if (this.#nearlyFull && !this.#isStopped) this.#askLater();
  }

  #askLater(): void {
    this.#timer ??= this.#clock.setTimer(ASK_EVERY_MS, () => {
      this.#timer = null;
      if (!this.#isAsking) this.#ask();
    });
  }
}
