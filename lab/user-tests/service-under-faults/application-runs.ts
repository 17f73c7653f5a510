import { formatCounted } from '../../../src/tooling/quantities.ts';
import { inspectContent } from '../../support/revealed.ts';
import { type Call, describeCall } from '../programs/calls.ts';
import { KnownHosts } from '../programs/outside/known-hosts.ts';
import { JOB_LEAD_MS, type PlannedFault, type RunPlan, type Window } from '../programs/planning/plan.ts';
import type { Survey } from '../programs/planning/planner.ts';
import { Rounds } from '../programs/planning/rounds.ts';
import { EPOCH_MS, type RunContext } from '../programs/run-context.ts';
import { lineOf } from '../sandbox/call-site.ts';
import type { Budget } from '../search/budget.ts';
import { fewerFaults, shrink } from '../search/search.ts';
import { isDefaultFault } from '../search/vocabulary.ts';
import { ApplicationRun, type RunSettings } from './application-run.ts';
import { type AnyOptions, DURATION_MS, faultKinds } from './options.ts';

/** A failure with at most this many faults is simple enough to report. */
const FEW_FAULTS = 2;
const OTHER_PLANS_MAX = 5;

/** The runs of an application for one seed: the survey, the plans that follow from it, and the simpler forms of a failure. */
export class ApplicationRuns {
  readonly rounds: Rounds;
  readonly #options: AnyOptions;
  readonly #hosts = new KnownHosts();
  #firstSurveyed: RunContext | null = null;

  constructor(options: AnyOptions, seed: number) {
    this.#options = options;
    this.rounds = new Rounds(seed);
  }

  /** Observes the application without faults, once for each window. Returns the run that failed, if one did. */
  async survey(): Promise<RunContext | null> {
    const { durationMs = DURATION_MS } = this.#options;
    const whole = { epochMs: EPOCH_MS, fromMs: 0, toMs: durationMs };
    const plan = { number: 0, seed: this.rounds.surveySeed, window: whole, faults: [] };
    const windowsOf = (run: RunContext): Window[] => windowsOfRareJobs(run, durationMs);
    const first = await this.#observe(plan, {
      isCancelled: (run) => run.isEnding && windowsOf(run).length > 0,
    });
    if (!first.wasCancelled) return this.#learnFrom(first.context);
    for (const window of windowsOf(first.context)) {
      const failed = this.#learnFrom((await this.#observe({ ...plan, window })).context);
      if (failed !== null) return failed;
    }
    return null;
  }

  /** Repeats a run of the survey, and describes the first difference. Returns null if there is none. */
  async findNondeterminism(): Promise<string | null> {
    const first = this.#firstSurveyed as RunContext;
    return differenceBetween(first, (await this.execute(first.plan)).context);
  }

  execute(plan: RunPlan, settings?: RunSettings): Promise<ApplicationRun> {
    return new ApplicationRun(this.#options, { hosts: this.#hosts.names, ...plan }, settings).execute();
  }

  #observe(plan: RunPlan, settings?: RunSettings): Promise<ApplicationRun> {
    return this.#hosts.learnFrom(
      (hosts) => this.execute({ ...plan, hosts }, settings),
      ({ context }) => ({ hosts: context.servedHosts, failure: context.failure }),
    );
  }

  /**
   * Returns a run with few faults that fails in the same way. A fault can be needed only for the timing that it causes, so
   * if many remain, the next few plans are tried too.
   */
  async shrink(failed: RunContext, budget: Budget): Promise<RunContext> {
    let best = await this.#removeFaults(failed, budget);
    for (let step = 1; step <= OTHER_PLANS_MAX && best.faults.length > FEW_FAULTS; step += 1) {
      const { context } = await this.execute(this.rounds.planOf(failed.plan.number + step));
      if (signatureOf(context) !== signatureOf(failed)) continue;
      const other = await this.#removeFaults(context, budget);
      if (other.faults.length < best.faults.length) best = other;
    }
    return best;
  }

  async #removeFaults(failed: RunContext, budget: Budget): Promise<RunContext> {
    const { smallest } = await shrink<readonly PlannedFault[], RunContext>(
      {
        simplify: (run) => fewerFaults(run, ({ faults }) => faults.flatMap(({ planned }) => planned ?? [])),
        run: async (faults) =>
          (await this.execute({ ...failed.plan, faults: faults.toSorted((a, b) => a.id - b.id) })).context,
        signatureOf,
      },
      failed,
      budget,
    );
    return smallest;
  }

  #learnFrom(run: RunContext): RunContext | null {
    if (run.failure !== null) return run;
    const { faults = faultKinds.filter(isDefaultFault), previous, instances } = this.#options;
    const hasWorkers = run.workerIds.length > 0;
    // With a previous release each run has a deploy already, and a single instance has no links.
    const kinds = faults.filter(
      (kind) => !(kind === 'deploy' && previous) && !(kind === 'partition' && instances === 1 && !hasWorkers),
    );
    const victims: Survey['victims'] = hasWorkers ? ['instance', 'worker'] : ['instance'];
    const calls = [...run.calls, ...run.timers];
    this.rounds.learn({ window: run.plan.window, calls, outlastMs: run.outlastMs, victims }, kinds);
    this.#firstSurveyed ??= run;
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

/** Equal for two runs that fail in the same way, and null for one that has passed. Messages are left out, because they contain the run's values. */
export function signatureOf({ failure }: RunContext): string | null {
  return failure && `${failure.heading}: ${Object(failure.error).name} ${lineOf(failure.error)}`;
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
