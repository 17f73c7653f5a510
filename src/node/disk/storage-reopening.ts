import { Retired, StateMachineFailed } from '../../common/errors.ts';
import { type Backoff, backoffMs } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import { sleep } from '../../platform/timer.ts';
import { InvariantViolation } from '../../raft/raft.ts';
import { StorageRefused } from '../../storage/errors.ts';
import type { Boot } from '../base/boot.ts';

const BACKOFF: Backoff = { fromMs: 20, toMs: 2_000, jitter: 'added' };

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
  readonly #stopped = new AbortController();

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
    const { signal } = this.#stopped;
    for (let failures = 0; !signal.aborted; failures += 1) {
      try {
        const boot = await attempt();
        if (!signal.aborted) return boot;
        await boot.instance.close();
        return null;
      } catch (error) {
        if (isFinal(error)) throw error;
        const retryInMs = backoffMs(BACKOFF, failures, this.#random);
        this.#failed(error, retryInMs);
        await sleep(this.#clock, retryInMs, signal);
      }
    }
    return null;
  }

  /** Aborts when the replica stops. */
  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  stop(): void {
    this.#stopped.abort();
  }
}

function isFinal(error: unknown): boolean {
  if (error instanceof StorageRefused) return error.reason !== 'not-writable';
  return [StateMachineFailed, Retired, InvariantViolation].some((final) => error instanceof final);
}
