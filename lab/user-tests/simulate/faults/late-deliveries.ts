import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { randomFraction } from '../../sandbox/randomness.ts';
import type { DrawnFaults } from './drawn-faults.ts';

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
  readonly #name: 'late-answer' | 'late-value';
  readonly #drawn: DrawnFaults;
  #draws = 0;

  /** Each fault has its own random stream, so that the other does not change its delays. */
  constructor(
    simulation: Simulation,
    drawn: DrawnFaults,
    name: 'late-answer' | 'late-value',
    isWanted: boolean,
  ) {
    this.#name = name;
    this.#drawn = drawn;
    this.#random = isWanted ? simulation.random.stream(`${name.replace('-', ' ')}s`) : null;
  }

  get isWanted(): boolean {
    return this.#random !== null;
  }

  /** Returns the next delay in milliseconds, which is usually 0. */
  draw(): number {
    if (!this.#random?.chance(LATE_PER_MILLE)) return 0;
    // Each order of magnitude is equally likely, because the script's own timeouts can be short or long.
    const delayMs = Math.round(DELAY_MIN_MS * (DELAY_MAX_MS / DELAY_MIN_MS) ** randomFraction(this.#random));
    if (!this.#drawn.begin(this.#name, this.#draws++)) return 0;
    this.count += 1;
    return delayMs;
  }
}
