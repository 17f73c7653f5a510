import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { type Gap, undecidedFor } from '../../search/gaps.ts';
import type { FaultName } from '../../search/vocabulary.ts';
import { type Call, describeCall } from '../calls.ts';
import type { RunContext } from '../run-context.ts';
import { needsSurveySeed, type PlannedFault, type RunPlan, targetOf, type Window } from './plan.ts';
import { Planner, type Survey } from './planner.ts';
import { SiteFaults } from './site-faults.ts';

/** The plans of full rounds count from here, so that a `replay` string works with or without the option `rounds`. */
const FIRST_OF_ROUNDS = 1_000_000;
/** A full round ends with this many runs of combined faults for each window. */
const COMBINED_PER_ROUND = 8;
/** Without nodes, a round has more of them, because most are storms. */
const COMBINED_WITHOUT_NODES = 64;

export const isCombined = ({ number }: RunPlan): boolean => number > 0 && number < FIRST_OF_ROUNDS;

/** The options that decide the number of runs. */
interface Lengths {
  readonly runs?: number | undefined;
  readonly timeMs?: number | undefined;
  readonly rounds?: number | undefined;
}

/** The plans of one seed, and their coverage. Those of the survey have the number 0, and those with combined faults count from 1. */
export class Rounds {
  /** The seed of the survey's runs. */
  readonly surveySeed: number;
  readonly #sites = new SiteFaults();
  readonly #random: SimulatedRandom;
  readonly #planners: Planner[] = [];
  readonly #surveys: Survey[] = [];
  /** The last round in which each target was covered. */
  readonly #covered = new Map<string, number>();
  /** The shapes of the calls that have succeeded in any run. */
  readonly #working = new Set<string>();
  #round = 0;
  /** The number of runs with combined faults that have passed. */
  #combined = 0;

  constructor(seed: number, surveySeed?: number) {
    this.#random = SimulatedRandom.fromSeed(seed);
    this.surveySeed = surveySeed ?? this.#seedOf(0);
  }

  /** Adds the targets of a run without aimed faults. */
  learn(survey: Survey, wanted: readonly FaultName[]): void {
    this.#planners.push(new Planner(survey, wanted, this.#random.stream(`plans ${this.#planners.length}`)));
    this.#surveys.push(survey);
    const { fromMs, toMs } = survey.window;
    this.#sites.learn(survey.calls.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs));
    this.#noteSuccesses(survey.calls);
  }

  /** The windows that the survey has observed. */
  get windows(): Window[] {
    return this.#planners.map(({ window }) => window);
  }

  /** The share of a full round that the runs so far have covered, or null if a round has no faults. */
  get coverage(): number | null {
    const targets = [...new Set(this.#planners.flatMap(({ targets }) => targets))];
    if (targets.length === 0) return null;
    const covered = targets.filter((name) => this.#covered.has(name)).length;
    const combined = this.#combinedPerRound;
    return (covered + Math.min(this.#combined, combined)) / (targets.length + combined);
  }

  /** The fields of a test's result that describe the round. */
  get summary(): { readonly coverage?: number; readonly sites?: Record<string, string[]> } {
    const { coverage } = this;
    return coverage === null ? {} : { coverage, sites: this.#sites.describe() };
  }

  /** Whether all plans of the first round have run. */
  get hasEndedRound(): boolean {
    return this.#round > 0;
  }

  get #combinedPerRound(): number {
    if (this.#planners.every(({ targets }) => targets.length === 0)) return 1;
    const hasPeers = this.#surveys.some(({ victims }) => victims.includes('peer'));
    return (hasPeers ? COMBINED_WITHOUT_NODES : COMBINED_PER_ROUND) * this.#planners.length;
  }

  /** Call it with each run that has passed, before taking the next plan. */
  cover({ faults, plan, calls }: Pick<RunContext, 'faults' | 'plan' | 'calls'>): void {
    this.#noteSuccesses(calls);
    if (isCombined(plan)) this.#combined += 1;
    for (const fault of faults) this.#sites.add(fault);
    for (const { planned } of faults)
      if (planned !== null && (plan.number >= FIRST_OF_ROUNDS || !needsSurveySeed(planned)))
        this.#covered.set(targetOf(planned), this.#round);
  }

  #noteSuccesses(calls: readonly Call[]): void {
    for (const { outcome, shape } of calls) if (outcome?.kind === 'ok') this.#working.add(shape);
  }

  /** Yields the plans of full rounds. With only `runs`, it yields combined faults, because they find more in a few runs. */
  *plans(options: Lengths): Generator<RunPlan> {
    const { runs, timeMs, rounds = timeMs === undefined ? 1 : Infinity } = options;
    if (runs !== undefined && options.rounds === undefined) {
      for (let number = 1; number <= runs; number += 1) yield this.planOf(number);
      return;
    }
    for (; this.#round < rounds; this.#round += 1) {
      yield* this.#singlePlans();
      const count = this.#combinedPerRound;
      for (let run = 1; run <= count; run += 1) yield this.planOf(this.#round * count + run);
    }
  }

  /** Yields a plan for each target that the current round has yet to cover. */
  *#singlePlans(): Generator<RunPlan> {
    for (const [position, { targets }] of this.#planners.entries()) {
      // Each target has two plans. The second makes up for a run that did not reach the call.
      const count = 2 * targets.length;
      for (let index = this.#round * count; index < (this.#round + 1) * count; index += 1) {
        const plan = this.planOf(FIRST_OF_ROUNDS + index * this.#planners.length + position);
        if (this.#covered.get(targetOf(plan.faults[0] as PlannedFault)) !== this.#round) yield plan;
      }
    }
  }

  /** Returns each kind of call that failed in the survey, and has succeeded in no run. A job's retries or a `catch` would hide that. */
  findFailingCalls(): Gap[] {
    const working = this.#working;
    // A call that waits until the end of the run is aborted then, which is no failure.
    const failed = this.#surveys.flatMap(({ calls, window }) =>
      calls.filter(
        ({ shape, outcome }) => !working.has(shape) && outcome !== null && outcome.atMs <= window.toMs,
      ),
    );
    const examples = new Map(failed.map((call) => [call.shape, call]));
    return [...examples.values()].map((call) => ({
      name: call.handler ?? call.shape,
      message: `a call never succeeded, even without faults: ${describeCall(call)}`,
      isByChance: false,
    }));
  }

  planOf(number: number): RunPlan {
    const { length } = this.#planners;
    const offset = number - (number < FIRST_OF_ROUNDS ? 1 : FIRST_OF_ROUNDS);
    const [planner, index] = [this.#planners[offset % length] as Planner, Math.floor(offset / length)];
    if (number < FIRST_OF_ROUNDS) {
      const { window, faults } = planner.combined(index);
      return this.#planWith(number, window, faults);
    }
    const isMakeUp = index % 2 === 1;
    const faults = planner.faultsOfStep(Math.floor(index / 2), isMakeUp);
    const repeatsSurvey = isMakeUp || faults.some(needsSurveySeed);
    return { ...this.#planWith(repeatsSurvey ? 0 : number, planner.window, faults), number };
  }

  /** Returns a warning if the runs have covered less than a full round. */
  shortfalls(subject: string): string[] {
    const { coverage } = this;
    if (coverage === null || coverage === 1) return [];
    const advice = this.hasEndedRound ? `${subject} is not repeatable` : 'leave out `runs`';
    return [`the runs covered only ${Math.floor(100 * coverage)}% of a full round: ${advice}`];
  }

  /** @throws TestUndecided if a call has never succeeded, unless `declared` names it. */
  checkGaps(test: string, seed: number, declared: readonly string[] = []): void {
    const gaps = this.findFailingCalls().filter(({ name }) => !declared.includes(name));
    if (gaps.length > 0) throw undecidedFor(test, gaps, seed, [], 'call');
  }

  #planWith(number: number, window: Window, faults: readonly PlannedFault[]): RunPlan {
    return { number, seed: number === 0 ? this.surveySeed : this.#seedOf(number), window, faults };
  }

  #seedOf(number: number): number {
    return this.#random.stream(`seed ${number}`).integer(0, 2 ** 31);
  }
}
