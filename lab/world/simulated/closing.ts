import type { SimulatedClock } from './clock.ts';
import type { SimulatedProcess } from './process.ts';

const LOOK_EVERY_MS = 100;

/**
 * Watches a replica that was asked to close. Its process must exit by itself once `close()` has settled and
 * no timers remain, because a leftover timer would keep a real process alive forever.
 */
export class Closing {
  /** Whether to restart the process as soon as it has exited. */
  startsAgain = false;
  readonly #process: SimulatedProcess;
  readonly #clock: SimulatedClock;
  readonly #ended: (lingers: string | null) => void;
  #isSettled = false;
  #patienceMs: number;

  /**
   * @param withinMs - The time limit. It counts only while the process runs, by the slower of the machine's
   *   clock and true time.
   * @param ended - Called with null when the process exits, or with the reason it is still alive when the
   *   time limit passes. Not called if the process is killed first.
   */
  constructor(
    { process, clock }: { readonly process: SimulatedProcess; readonly clock: SimulatedClock },
    withinMs: number,
    ended: (lingers: string | null) => void,
  ) {
    this.#process = process;
    this.#clock = clock;
    this.#patienceMs = withinMs;
    this.#ended = ended;
  }

  /** Delivers the close request to the process. A paused process receives it when it resumes. */
  begin(close: () => Promise<void>): void {
    this.#process.deliver(`${this.#process.name} closes`, 'input', () => {
      close().then(() => {
        this.#isSettled = true;
      });
    });
    this.#lookLater();
  }

  #lookLater(): void {
    const { simulation, name } = this.#process;
    const localUs = this.#clock.localUs;
    simulation.schedule(LOOK_EVERY_MS * 1000, `${name} is closing`, () => {
      const passedMs = (this.#clock.localUs - localUs) / 1000;
      if (this.#process.state === 'running')
        this.#patienceMs -= Math.min(LOOK_EVERY_MS, Math.max(0, passedMs));
      // Poll one microsecond later: a timer that has just fired may set another one at the end of its
      // event-loop turn, which has the same timestamp.
      simulation.schedule(1, `${name} is closing`, () => this.#look());
    });
  }

  #look(): void {
    if (!this.#process.alive) return;
    const lingers = this.#lingers();
    if (lingers !== null && this.#patienceMs > 0) this.#lookLater();
    else this.#ended(lingers);
  }

  #lingers(): string | null {
    if (!this.#isSettled) return 'close() has not settled';
    const timers = this.#clock.timersOf(this.#process);
    return timers === 0
      ? null
      : `${timers === 1 ? 'a timer keeps' : `${timers} timers keep`} its process alive`;
  }
}
