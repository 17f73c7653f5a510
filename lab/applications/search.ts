import { inspect } from 'node:util';
import { formatCounted } from '../../src/tooling/quantities.ts';
import { SimulatedRandom } from '../world/simulated/engine/random.ts';
import { ApplicationRun, type RunSettings } from './application-run.ts';
import { type Call, describeCall } from './calls.ts';
import { type AnyOptions, DURATION_MS, faultKinds, isPath } from './options.ts';
import { type PlannedFault, Planner, type RunPlan, type Window } from './plan.ts';
import { EPOCH_MS, type RunContext } from './run-context.ts';
import { lineOf } from './sandbox/call-site.ts';

/** The time between the scheduling of a rare job and its occurrence, in which the instances agree on the job's record. */
const JOB_LEAD_MS = 5000;
/** A failure with at most this many faults is simple enough to report. */
const FEW_FAULTS = 2;
const OTHER_PLANS_MAX = 5;

/** The runs of one seed. Those of the survey have the number 0, and the others count from 1. */
export class Search {
  readonly #options: AnyOptions;
  readonly #random: SimulatedRandom;
  readonly #planners: Planner[] = [];
  readonly #surveyed: RunContext[] = [];

  constructor(options: AnyOptions, seed: number) {
    this.#options = options;
    this.#random = SimulatedRandom.fromSeed(seed);
  }

  /** The number of runs that it takes to plan each typical fault at each of the application's calls. */
  get runsPerRound(): number {
    return this.#planners.length * Math.max(...this.#planners.map(({ runsPerRound }) => runsPerRound));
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

  /** Describes each kind of call that only failed in the survey. A job's retries or a `catch` would hide that. */
  findFailingCalls(): string[] {
    const calls = this.#surveyed.flatMap((run) => run.calls);
    const working = new Set(calls.filter(({ outcome }) => outcome?.kind === 'ok').map(({ shape }) => shape));
    // A call that waits until the end of the run is aborted then, which is no failure.
    const failed = this.#surveyed.flatMap(({ calls, plan }) =>
      calls.filter(
        ({ shape, outcome }) => !working.has(shape) && outcome !== null && outcome.atMs <= plan.window.toMs,
      ),
    );
    const examples = new Map(failed.map((call) => [call.shape, call]));
    return [...examples.values()].map(
      (call) => `a call never succeeded, even without faults: ${describeCall(call)}`,
    );
  }

  planOf(number: number): RunPlan {
    const { length } = this.#planners;
    const planner = this.#planners[(number - 1) % length] as Planner;
    return this.#planWith(number, planner.window, planner.faultsOf(Math.floor((number - 1) / length)));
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
    for (const load of context.loads) await load();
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
    windows.set(due, { epochMs: due - leadMs, fromMs: leadMs - 1000, toMs: leadMs + durationMs });
  }
  return [...windows.values()];
}

/** Equal for two runs that fail in the same way. Messages are left out, because they contain the run's values. */
function signatureOf({ failure }: RunContext): string {
  return failure === null
    ? 'passed'
    : `${failure.heading}: ${Object(failure.error).name} ${lineOf(failure.error)}`;
}

/** Describes the first difference between two runs of one plan, or returns null if they were the same. */
export function differenceBetween(one: RunContext, other: RunContext): string | null {
  const summaryOf = (call: Call | undefined): string => `${call?.atMs} ${call?.text} ${call?.outcome?.text}`;
  const call = one.calls.find((call, position) => summaryOf(call) !== summaryOf(other.calls[position]));
  const [world, otherWorld] = [one, other].map((run) => inspect(run.world, { depth: 4 }));
  const isSame =
    one.simulation.digest() === other.simulation.digest() && signatureOf(one) === signatureOf(other);
  if (call === undefined && isSame && world === otherWorld) return null;
  const part = isSame ? 'in their `world`' : `within ${formatCounted(one.calls.length, 'call')}`;
  return (
    `two runs with the same seed differed ${call === undefined ? part : `first where ${describeCall(call)}`}. The application ` +
    'uses a variable that outlives a run, or a function such as Date.now that was saved before the test began. ' +
    'Give `app` as the path of a module, and keep shared state in `world`'
  );
}
