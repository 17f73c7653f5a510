import { randomFraction } from '../../sandbox/randomness.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import type { Simulation } from '../../world/simulated/engine/simulation.ts';

const LATE_PER_MILLE = 200;
const [DELAY_MIN_MS, DELAY_MAX_MS] = [20, 5_000];

/**
 * Draws the delays of the answers or of the values on their way to a script, which then acts on something that is out of date,
 * such as a lock that has expired. Faults of the nodes rarely cause that.
 */
export class LateDeliveries {
  count = 0;
  /** Null unless the options ask for this fault. */
  readonly #random: SimulatedRandom | null;

  /** @param stream - Each fault has its own random stream, so that the other does not change its delays. */
  constructor(simulation: Simulation, stream: 'late answers' | 'late values', isWanted: boolean) {
    this.#random = isWanted ? simulation.random.stream(stream) : null;
  }

  get isWanted(): boolean {
    return this.#random !== null;
  }

  /** Returns the next delay in milliseconds, which is usually 0. */
  draw(): number {
    if (!this.#random?.chance(LATE_PER_MILLE)) return 0;
    this.count += 1;
    // Each order of magnitude is equally likely, because the script's own timeouts can be short or long.
    return Math.round(DELAY_MIN_MS * (DELAY_MAX_MS / DELAY_MIN_MS) ** randomFraction(this.#random));
  }
}
