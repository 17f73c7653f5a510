import { Retired, StateMachineFailed } from '../../common/errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import { InvariantViolation } from '../../raft/raft.ts';
import { StorageRefused } from '../../storage/errors.ts';
import type { Boot } from '../base/boot.ts';

const REOPEN_AFTER_MS = 20;
const REOPEN_AFTER_MAX_MS = 2_000;

/**
 * Reopens a failed storage, retrying for as long as it takes. After a failed write the disk's contents are
 * unknown, and a later successful sync proves nothing, because the kernel may have dropped the dirty pages.
 * The only safe course is to reopen the storage and trust what is found there. The state machine keeps
 * running, and the new core is given its applied index.
 */
export class StorageReopening {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #failed: (error: unknown, retryInMs: number) => void;
  #stopped = false;
  /** Ends the wait between two attempts early. Null while not waiting. */
  #cancelWait: (() => void) | null = null;

  /** @param failed - Called for every failed attempt, with the delay before the next one. */
  constructor(clock: Clock, random: Random, failed: (error: unknown, retryInMs: number) => void) {
    this.#clock = clock;
    this.#random = random;
    this.#failed = failed;
  }

  /**
   * Repeats `attempt` with backoff until it succeeds. Resolves to null, with nothing left open, if `stop` was
   * called.
   *
   * @throws Any error that retrying cannot fix.
   */
  async open(attempt: () => Promise<Boot>): Promise<Boot | null> {
    for (let waitMs = REOPEN_AFTER_MS; ; waitMs = Math.min(2 * waitMs, REOPEN_AFTER_MAX_MS)) {
      if (this.#stopped) return null;
      try {
        const boot = await attempt();
        if (!this.#stopped) return boot;
        await boot.instance.close();
        return null;
      } catch (error) {
        if (isFinal(error)) throw error;
        const retryInMs = this.#random.integer(waitMs, 2 * waitMs);
        this.#failed(error, retryInMs);
        // A listener notified of the failure may have closed the node.
        if (!this.#stopped) await this.#wait(retryInMs);
      }
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelWait?.();
  }

  async #wait(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = this.#clock.setTimer(ms, resolve);
      this.#cancelWait = () => {
        this.#clock.clearTimer(timer);
        resolve();
      };
    });
    this.#cancelWait = null;
  }
}

function isFinal(error: unknown): boolean {
  if (error instanceof StorageRefused) return error.reason !== 'not-writable';
  return [StateMachineFailed, Retired, InvariantViolation].some((final) => error instanceof final);
}
