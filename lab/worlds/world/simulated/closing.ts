import type { SimulatedClock } from './engine/clock.ts';
import type { SimulatedProcess } from './engine/process.ts';

const POLL_INTERVAL_MS = 100;

/**
 * Verifies that a simulated replica that was asked to close lets its process exit in time. The process counts
 * as exited once `close()` has settled and no timers remain, because a leftover timer would keep a real
 * process alive.
 */
export class Closing {
  /** Whether to restart the process as soon as it has exited. */
  restartOnExit = false;
  readonly #process: SimulatedProcess;
  readonly #clock: SimulatedClock;
  readonly #ended: (reason: string | null) => void;
  #isSettled = false;
  #remainingMs: number;

  /**
   * @param withinMs - The time limit for the process to exit. It counts down only while the process is not
   *   paused, and at the rate of the machine's clock or of virtual time, whichever is slower.
   * @param ended - Called with null when the process exits, or with the reason it is still alive when the
   *   time limit passes. Not called if the process is killed first.
   */
  constructor(
    { process, clock }: { readonly process: SimulatedProcess; readonly clock: SimulatedClock },
    withinMs: number,
    ended: (reason: string | null) => void,
  ) {
    this.#process = process;
    this.#clock = clock;
    this.#remainingMs = withinMs;
    this.#ended = ended;
  }

  /** Delivers the close request to the process. A paused process receives it when it resumes. */
  begin(close: () => Promise<void>): void {
    this.#process.deliver(`${this.#process.name} closes`, 'input', () => {
      close().then(() => {
        this.#isSettled = true;
      });
    });
    this.#schedulePoll();
  }

  #schedulePoll(): void {
    const { simulation, name } = this.#process;
    const localUs = this.#clock.localUs;
    simulation.schedule(POLL_INTERVAL_MS * 1000, `${name} is closing`, () => {
      const passedMs = (this.#clock.localUs - localUs) / 1000;
      if (this.#process.state === 'running')
        this.#remainingMs -= Math.min(POLL_INTERVAL_MS, Math.max(0, passedMs));
      // Check for leftover timers one microsecond later. A timer that has just fired may set another one at
      // the end of its event-loop turn, at the same virtual time, and checking now would miss that one.
      simulation.schedule(1, `${name} is closing`, () => this.#poll());
    });
  }

  #poll(): void {
    if (!this.#process.alive) return;
    const reason = this.#whyStillAlive();
    if (reason !== null && this.#remainingMs > 0 && !this.#isSettled) this.#schedulePoll();
    else this.#ended(reason);
  }

  #whyStillAlive(): string | null {
    if (!this.#isSettled) return 'close() has not settled';
    const timers = this.#clock.timersOf(this.#process);
    return timers === 0
      ? null
      : `${timers === 1 ? 'a timer keeps' : `${timers} timers keep`} its process alive`;
  }
}
