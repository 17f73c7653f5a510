import { backoffMs } from '../../../platform/backoff.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import { sleep } from '../../../platform/timer.ts';
import type { SpaceWaiter } from '../../files/state-directory.ts';

const POLL_MS = 250;
/** A quota does not show in the free space, so the work is also repeated without a sign of more. */
const RETRY_DELAYS = { fromMs: POLL_MS, toMs: 60_000 };
/** Work that has failed is repeated at once when the free space has grown by this factor. */
const GROWTH_MIN = 1.25;

/** Pauses the committed work of a member whose disk has no room for it. */
export class SpaceWait {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #onPaused: (message: string) => void;
  readonly #closed = new AbortController();
  #failures = 0;

  constructor(disk: Disk, directory: string, clock: Clock, onPaused: (message: string) => void) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clock = clock;
    this.#onPaused = onPaused;
  }

  /** True from a failure until `onSucceeded`. */
  get isPaused(): boolean {
    return this.#failures > 0;
  }

  /**
   * Call it when work has failed for lack of space. Resolves when another attempt is due, and rejects after `close`.
   *
   * @param makeRoom - Called before each look at the free space.
   */
  async beforeRetry(makeRoom?: () => void): Promise<void> {
    const { signal } = this.#closed;
    const retryAt = this.#clock.now() + backoffMs(RETRY_DELAYS, this.#failures);
    const freeBytes = await this.#freeBytes();
    this.#failures += 1;
    if (this.#failures === 1)
      this.#onPaused(
        `the disk of ${this.#directory} has ${freeBytes} bytes free, which is too little for the SQL database, or its quota is used up. ` +
          'This member applies no SQL until you free some space or enlarge the disk. No data is lost',
      );
    do {
      makeRoom?.();
      await sleep(this.#clock, POLL_MS, signal);
      signal.throwIfAborted();
    } while (this.#clock.now() < retryAt && (await this.#freeBytes()) <= GROWTH_MIN * freeBytes);
  }

  /** Returns the waiter of one restore. At the first shortage, it calls `makeRoom` instead of pausing. */
  forRestore(makeRoom: () => Promise<void>): SpaceWaiter {
    let shortages = 0;
    const beforeRetry = (): Promise<void> => (++shortages === 1 ? makeRoom() : this.beforeRetry());
    return {
      beforeRetry,
      // The file must leave some space for others.
      untilFree: async (bytes) => {
        while ((await this.#freeBytes()) < 1.1 * bytes) await beforeRetry();
      },
    };
  }

  onSucceeded(): void {
    this.#failures = 0;
  }

  close(error: Error): void {
    this.#closed.abort(error);
  }

  #freeBytes(): Promise<number> {
    return this.#disk.space(this.#directory).then(
      ({ freeBytes }) => freeBytes,
      () => Number.POSITIVE_INFINITY,
    );
  }
}
