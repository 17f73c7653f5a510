import { formatCount, formatMoment } from '../report/quantities.ts';
import type { RunResult } from '../report/run-result.ts';
import type { LiveLine } from './live-line.ts';
import type { Machine } from './machine.ts';
import type { RunRequest } from './run-request.ts';
import type { ChosenWorld } from './runner.ts';

/**
 * The number of runs started ahead for each job. The queued runs keep all threads busy while an earlier, long
 * run is still in progress.
 */
const AHEAD = 4;

export interface FinishedRun {
  readonly result: RunResult;
  /** The wall time at which the run ended. */
  readonly endedAtMs: number;
}

/**
 * Starts the requested runs, possibly in parallel, and returns their results in order: by scenario, then by
 * seed.
 */
export class RunsInOrder {
  readonly #request: RunRequest;
  readonly #world: ChosenWorld;
  readonly #live: LiveLine;
  readonly #machine: Pick<Machine, 'now'>;
  readonly #signal: AbortSignal;
  readonly #aborted: Promise<null>;
  readonly #underWay: Promise<FinishedRun>[] = [];
  #begun = 0;

  constructor(
    request: RunRequest,
    { world, live, machine }: { world: ChosenWorld; live: LiveLine; machine: Pick<Machine, 'now'> },
    signal: AbortSignal,
  ) {
    this.#request = request;
    this.#world = world;
    this.#live = live;
    this.#machine = machine;
    this.#signal = signal;
    this.#aborted = new Promise((resolve) => {
      signal.addEventListener('abort', () => resolve(null), { once: true });
    });
  }

  /** Returns the next result, or null after an interrupt. Rejects if the lab itself failed. */
  async next(): Promise<FinishedRun | null> {
    const { scenarios, seeds, jobs } = this.#request;
    const ahead = jobs === 1 ? 1 : jobs * AHEAD;
    while (this.#underWay.length < ahead && this.#begun < scenarios.length * seeds.length) this.#begin();
    try {
      // A runner in the middle of a step does not notice the abort signal at once, and Ctrl-C should not wait
      // for it.
      const result = await Promise.race([this.#underWay.shift() ?? null, this.#aborted]);
      return this.#signal.aborted ? null : result;
    } catch (error) {
      if (this.#signal.aborted) return null;
      throw error;
    }
  }

  #begin(): void {
    const { scenarios, seeds } = this.#request;
    const position = this.#begun % seeds.length;
    const scenario = scenarios[Math.floor(this.#begun / seeds.length)];
    const seed = seeds[position];
    if (scenario === undefined || seed === undefined) return;
    this.#begun += 1;
    const place = seeds.length > 1 ? ` (${position + 1} of ${formatCount(seeds.length)})` : '';
    const running = this.#world.runner(scenario, {
      seed,
      signal: this.#signal,
      onProgress: ({ virtualMs, operations }) =>
        this.#live.update(
          () =>
            `running ${scenario.name}, seed ${seed}${place}: ${formatMoment(virtualMs)} of ${this.#world.time} time, ` +
            `${formatCount(operations)} operations`,
        ),
    });
    const run = running.then((result) => ({ result, endedAtMs: this.#machine.now() }));
    // `next` reports a failure when it reaches this run. Until then, prevent an unhandled rejection.
    run.catch(() => {});
    this.#underWay.push(run);
  }
}
