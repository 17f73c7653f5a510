import type { Clock, TimerHandle } from '../../../platform/clock.ts';
import type { GroupLog } from './group-log.ts';

const STEP_MS = 1000;

export interface ScrubPace {
  /**
   * The delay before the first pass of the background check for corruption (scrub), and between passes. 0
   * disables it.
   */
  readonly intervalMs: number;
  /**
   * The average rate at which the background check for corruption reads the log. Each block is read in one
   * piece, however large it is.
   */
  readonly bytesPerSecond: number;
}

export const noScrub: ScrubPace = { intervalMs: 0, bytesPerSecond: 1024 };

/**
 * Periodically reads and verifies all blocks of the open logs in the background, so that corruption is found
 * while other replicas still have the affected entries. Reads go through the operating system, so blocks
 * served from the page cache are not verified on the disk itself.
 */
export class Scrub {
  readonly #clock: Clock;
  readonly #pace: ScrubPace;
  readonly #logs: () => readonly GroupLog[];
  #timer: TimerHandle | null = null;
  /** Wakes the background check for corruption early from the pause that limits its read rate. */
  #resume: () => void = () => {};
  #currentPass: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(clock: Clock, pace: ScrubPace, logs: () => readonly GroupLog[]) {
    this.#clock = clock;
    this.#pace = pace;
    this.#logs = logs;
  }

  start(): void {
    if (this.#stopped || this.#pace.intervalMs === 0) return;
    this.#timer = this.#clock.setTimer(this.#pace.intervalMs, () => {
      this.#currentPass = this.#pass().then(() => this.start());
    });
  }

  /** Stops the background check for corruption. No read is in flight once the promise resolves. */
  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#resume();
    await this.#currentPass;
  }

  async #pass(): Promise<void> {
    let budget = this.#pace.bytesPerSecond;
    for (const log of this.#logs()) {
      for (const piece of log.blocks.held()) {
        if (this.#stopped) return;
        // Verify the block. A corrupt one makes the whole storage unusable, or only this log if several
        // groups share the storage. The next open reports the damage.
        if (!(await log.check(piece))) {
          if (log.isFailedAlone) break;
          this.#stopped = true;
          return;
        }
        budget -= piece.block.header.bodyLength;
        while (budget <= 0 && !this.#stopped) {
          await this.#pause();
          budget += this.#pace.bytesPerSecond;
        }
      }
    }
  }

  /** Waits one second, to keep the background reads within `bytesPerSecond`. `stop` ends the wait early. */
  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
      this.#timer = this.#clock.setTimer(STEP_MS, resolve);
    });
  }
}
