import type { Simulation } from '../../worlds/world/simulated/engine/simulation.ts';

/** Work in real time that must end before the next event of one simulation, so that the machine's speed changes no run. */
export class RealWork {
  static readonly #ofSimulation = new WeakMap<Simulation, RealWork>();
  readonly #queue: (() => Promise<unknown>)[] = [];

  static of(simulation: Simulation): RealWork {
    return RealWork.#ofSimulation.getOrInsertComputed(simulation, () => new RealWork());
  }

  /** True if the simulation must stop for `drain`. That does not depend on how fast the work is. */
  get isBusy(): boolean {
    return this.#queue.length > 0;
  }

  /** Runs `work` after the current event, and after all earlier work. */
  add(work: () => Promise<unknown>): void {
    this.#queue.push(work);
  }

  /** If some work rejects, the rest stays in the queue. */
  async drain(): Promise<void> {
    while (this.isBusy) await this.#queue.shift()?.();
  }
}
