import type { Clock } from '../../../platform/clock.ts';
import { sleep, Timer } from '../../../platform/timer.ts';
import type { GroupLog } from './group-log.ts';

/** The pause that keeps the background reads within `bytesPerSecond`. */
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
  readonly #timer: Timer;
  readonly #stop = new AbortController();
  #currentPass: Promise<void> = Promise.resolve();

  constructor(clock: Clock, pace: ScrubPace, logs: () => readonly GroupLog[]) {
    this.#clock = clock;
    this.#timer = new Timer(clock);
    this.#pace = pace;
    this.#logs = logs;
  }

  start(): void {
    if (this.#stop.signal.aborted || this.#pace.intervalMs === 0) return;
    this.#timer.start(this.#pace.intervalMs, () => {
      this.#currentPass = this.#pass().then(() => this.start());
    });
  }

  /** Stops the background check for corruption. No read is in flight once the promise resolves. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#timer.stop();
    await this.#currentPass;
  }

  async #pass(): Promise<void> {
    let budget = this.#pace.bytesPerSecond;
    for (const log of this.#logs()) {
      for (const piece of log.blocks.held()) {
        if (this.#stop.signal.aborted) return;
        // Verify the block. A corrupt one makes the whole storage unusable, or only this log if several
        // groups share the storage. The next open reports the damage.
        if (!(await log.check(piece))) {
          if (log.isFailedAlone) break;
          this.#stop.abort();
          return;
        }
        budget -= piece.block.header.bodyLength;
        while (budget <= 0 && !this.#stop.signal.aborted) {
          await sleep(this.#clock, STEP_MS, this.#stop.signal);
          budget += this.#pace.bytesPerSecond;
        }
      }
    }
  }
}
