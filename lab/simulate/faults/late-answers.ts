import { randomFraction } from '../../sandbox/randomness.ts';
import type { Call } from '../../under-faults/cluster/calls.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import type { Simulation } from '../../world/simulated/engine/simulation.ts';

const LATE_PER_MILLE = 200;
const [DELAY_MIN_MS, DELAY_MAX_MS] = [20, 5_000];

/**
 * Delays the answers of a script's commands and reads, as a pause of the calling process would. The caller then acts on
 * an answer that is out of date, such as a lock that has expired. Faults of the nodes rarely cause that.
 */
export class LateAnswers {
  count = 0;
  /** Null unless the options ask for late answers. */
  readonly #random: SimulatedRandom | null;

  constructor(simulation: Simulation, isWanted: boolean) {
    this.#random = isWanted ? simulation.random.stream('late answers') : null;
  }

  /** Returns the delay for a call that has ended, or 0. A refusal is an answer too, but no other error is. */
  draw(call: Call): number {
    if (call.response?.kind !== 'answer' || !this.#random?.chance(LATE_PER_MILLE)) return 0;
    this.count += 1;
    // Each order of magnitude is equally likely, because the script's own timeouts can be short or long.
    call.lateMs = Math.round(DELAY_MIN_MS * (DELAY_MAX_MS / DELAY_MIN_MS) ** randomFraction(this.#random));
    return call.lateMs;
  }
}
