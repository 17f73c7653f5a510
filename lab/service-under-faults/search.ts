import { formatCounted } from '../../src/tooling/quantities.ts';
import { lineOf } from '../sandbox/call-site.ts';
import { inspectContent } from '../support/revealed.ts';
import { SimulatedRandom } from '../world/simulated/engine/random.ts';
import { ApplicationRun, type RunSettings } from './application-run.ts';
import { type Call, describeCall } from './calls.ts';
import { type AnyOptions, DURATION_MS, faultKinds, isPath } from './options.ts';
import {
  JOB_LEAD_MS,
  needsSurveySeed,
  type PlannedFault,
  Planner,
  type RunPlan,
  targetOf,
  type Window,
} from './plan.ts';
import { EPOCH_MS, type RunContext } from './run-context.ts';

/** A failure with at most this many faults is simple enough to report. */
const FEW_FAULTS = 2;
const OTHER_PLANS_MAX = 5;
/** The plans of full rounds count from here, so that a `replay` string works with or without the option `rounds`. */
const FIRST_OF_ROUNDS = 1_000_000;
/** A full round ends with this many runs of combined faults for each window. */
const COMBINED_PER_ROUND = 8;

interface FailingCall {
  /** The name by which the option `gaps` declares the call. */
  readonly name: string;
  readonly message: string;
}

/** The runs of one seed. Those of the survey have the number 0, and those with combined faults count from 1. */
export class Search {
  readonly #options: AnyOptions;
  readonly #random: SimulatedRandom;
  readonly #planners: Planner[] = [];
  /** The last round in which each target was covered. */
  readonly #covered = new Map<string, number>();
  /** The shapes of the calls that have succeeded in any run. */
  readonly #working = new Set<string>();
  #round = 0;
  /** The number of runs with combined faults that have passed. */
  #combined = 0;
  readonly #surveyed: RunContext[] = [];

  constructor(options: AnyOptions, seed: number) {
    this.#options = options;
    this.#random = SimulatedRandom.fromSeed(seed);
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

  /** Whether all plans of the first round have run. */
  get hasEndedRound(): boolean {
    return this.#round > 0;
  }

  get #combinedPerRound(): number {
    return this.#planners.some(({ targets }) => targets.length > 0)
      ? COMBINED_PER_ROUND * this.#planners.length
      : 1;
  }

  /** Call it with each run that has passed, before taking the next plan. */
  cover({ faults, plan, calls }: RunContext): void {
    this.#noteSuccesses(calls);
    if (plan.number > 0 && plan.number < FIRST_OF_ROUNDS) this.#combined += 1;
    for (const { planned } of faults)
      if (planned !== null && (plan.number >= FIRST_OF_ROUNDS || !needsSurveySeed(planned)))
        this.#covered.set(targetOf(planned), this.#round);
  }

  #noteSuccesses(calls: readonly Call[]): void {
    for (const { outcome, shape } of calls) if (outcome?.kind === 'ok') this.#working.add(shape);
  }

  /** Yields the plans of full rounds. With only `runs`, it yields combined faults, because they find more in a few runs. */
  *plans(): Generator<RunPlan> {
    const { runs, timeMs, rounds = timeMs === undefined ? 1 : Infinity } = this.#options;
    if (runs !== undefined && this.#options.rounds === undefined) {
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

  /** Observes the application without faults, once for each window. Returns the run that failed, if one did. */
  async survey(): Promise<RunContext | null> {
    const { durationMs = DURATION_MS } = this.#options;
    const plan = this.#planWith(0, { epochMs: EPOCH_MS, fromMs: 0, toMs: durationMs }, []);
    await this.#loadPackages(plan);
    const windowsOf = (run: RunContext): Window[] => windowsOfRareJobs(run, durationMs);
    const first = await this.execute(plan, {
      isCancelled: (run) => run.isEnding && windowsOf(run).length > 0,
    });
    if (!first.wasCancelled) return this.#learnFrom(first.context);
    for (const window of windowsOf(first.context)) {
      const failed = this.#learnFrom((await this.execute({ ...plan, window })).context);
      if (failed !== null) return failed;
    }
    return null;
  }

  /** Repeats a run of the survey, and describes the first difference. Returns null if there is none. */
  async findNondeterminism(): Promise<string | null> {
    const first = this.#surveyed[0] as RunContext;
    return differenceBetween(first, (await this.execute(first.plan)).context);
  }

  /** Returns each kind of call that failed in the survey, and has succeeded in no run. A job's retries or a `catch` would hide that. */
  findFailingCalls(): FailingCall[] {
    const working = this.#working;
    // A call that waits until the end of the run is aborted then, which is no failure.
    const failed = this.#surveyed.flatMap(({ calls, plan }) =>
      calls.filter(
        ({ shape, outcome }) => !working.has(shape) && outcome !== null && outcome.atMs <= plan.window.toMs,
      ),
    );
    const examples = new Map(failed.map((call) => [call.shape, call]));
    return [...examples.values()].map((call) => ({
      name: call.handler ?? call.shape,
      message: `a call never succeeded, even without faults: ${describeCall(call)}`,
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

  execute(plan: RunPlan, settings?: RunSettings): Promise<ApplicationRun> {
    return new ApplicationRun(this.#options, plan, settings).execute();
  }

  /**
   * Returns a run with few faults that fails in the same way. A fault can be needed only for the timing that it causes, so
   * if many remain, the next few plans are tried too.
   */
  async shrink(failed: RunContext): Promise<RunContext> {
    let best = await this.#removeFaults(failed);
    for (let step = 1; step <= OTHER_PLANS_MAX && best.faults.length > FEW_FAULTS; step += 1) {
      const { context } = await this.execute(this.planOf(failed.plan.number + step));
      if (signatureOf(context) !== signatureOf(failed)) continue;
      const other = await this.#removeFaults(context);
      if (other.faults.length < best.faults.length) best = other;
    }
    return best;
  }

  /** Returns the run with the fewest of these faults that fails in the same way. A plan is small, so all subsets are tried. */
  async #removeFaults(failed: RunContext): Promise<RunContext> {
    const injected = failed.plan.faults.filter((fault) =>
      failed.faults.some(({ planned }) => planned === fault),
    );
    const subsets: PlannedFault[][] = [[]];
    for (const fault of injected) subsets.push(...subsets.map((some) => [...some, fault]));
    for (const faults of subsets.slice(0, -1).sort((a, b) => a.length - b.length)) {
      const { context } = await this.execute({ ...failed.plan, faults });
      if (signatureOf(context) === signatureOf(failed)) return context;
    }
    return failed;
  }

  #planWith(number: number, window: Window, faults: readonly PlannedFault[]): RunPlan {
    return { number, seed: this.#random.stream(`seed ${number}`).integer(0, 2 ** 31), window, faults };
  }

  /** A package is loaded only once, and may draw random numbers then. That must not happen in a run that counts. */
  async #loadPackages(plan: RunPlan): Promise<void> {
    const { app, module, previous } = this.#options;
    const { context } = new ApplicationRun(this.#options, plan);
    const paths = { app, module, 'previous.app': previous?.app, 'previous.module': previous?.module };
    for (const [option, path] of Object.entries(paths))
      if (isPath(path)) void context.load(option, path, context.worldThread);
    await context.realWork.drain();
  }

  #learnFrom(run: RunContext): RunContext | null {
    if (run.failure !== null) return run;
    const { faults = faultKinds, previous, instances } = this.#options;
    // With a previous release each run has a deploy already, and a single instance has no links.
    const kinds = faults.filter(
      (kind) => !(kind === 'deploy' && previous) && !(kind === 'partition' && instances === 1),
    );
    const survey = { window: run.plan.window, calls: run.calls, outlastMs: run.outlastMs };
    this.#planners.push(new Planner(survey, kinds, this.#random.stream(`plans ${this.#planners.length}`)));
    this.#surveyed.push(run);
    this.#noteSuccesses(run.calls);
    return null;
  }
}

/**
 * A day of heartbeats would take minutes to simulate, and a jump of the clocks would be a fault. So a job that is too
 * rare for a run gets runs that start just before it is due. An earlier fault could rightly prevent that occurrence.
 */
function windowsOfRareJobs({ jobs }: RunContext, durationMs: number): Window[] {
  const windows = new Map<number, Window>();
  for (const { schedule, atMs } of jobs.values()) {
    const leadMs = Math.ceil(atMs / 1000) * 1000 + JOB_LEAD_MS;
    const due = schedule.after(EPOCH_MS + leadMs);
    if (due < EPOCH_MS + durationMs) continue;
    const epochMs = due - leadMs;
    const limitMs = Math.min(schedule.after(due) - epochMs, windows.get(due)?.limitMs ?? Infinity);
    windows.set(due, { epochMs, fromMs: leadMs - 1000, toMs: leadMs + durationMs, limitMs });
  }
  return [...windows.values()];
}

/** Equal for two runs that fail in the same way. Messages are left out, because they contain the run's values. */
export function signatureOf({ failure }: RunContext): string {
  return failure === null
    ? 'passed'
    : `${failure.heading}: ${Object(failure.error).name} ${lineOf(failure.error)}`;
}

/** Describes the first difference between two runs of one plan, or returns null if they were the same. */
export function differenceBetween(one: RunContext, other: RunContext): string | null {
  const summaryOf = (call: Call | undefined): string => `${call?.atMs} ${call?.text} ${call?.outcome?.text}`;
  const call = one.calls.find(
    (call, position) => !areEqualButForIds(summaryOf(call), summaryOf(other.calls[position])),
  );
  const [world = '', otherWorld = ''] = [one, other].map((run) => inspectContent(run.world, { depth: 4 }));
  // The digests cannot be compared, because they cover the bytes of the ids.
  const isSame = one.simulation.events === other.simulation.events && signatureOf(one) === signatureOf(other);
  if (call === undefined && isSame && areEqualButForIds(world, otherWorld)) return null;
  const part = isSame ? 'in their `world`' : `within ${formatCounted(one.calls.length, 'call')}`;
  return (
    `two runs with the same seed differed ${call === undefined ? part : `first where ${describeCall(call)}`}. The application ` +
    'uses a variable that outlives a run, or a function such as Date.now that was saved before the test began. ' +
    'Give `app` as the path of a module, and keep shared state in `world`'
  );
}

/** A package's pool of random ids outlives a run. Other ids make no difference as long as all else stays the same. */
function areEqualButForIds(one: string, other: string): boolean {
  const [words = [], others = []] = [one, other].map(
    (text): string[] => text.match(/[\w-]+…?|[^\s']/g) ?? [],
  );
  const areIds = (a: string, b: string): boolean =>
    a.length === b.length && (a.length >= 6 || a.endsWith('…')) && /[^\d-]/.test(a + b);
  return (
    words.length === others.length &&
    words.every((word, at) => word === others[at] || areIds(word, others[at] as string))
  );
}
