import type { Scenario } from '../../model/scenario/scenario.ts';
import { defaultSeed } from '../../support/default-seed.ts';
import { outOfTime } from '../../support/undecided.ts';
import { describeFailure } from '../programs/explanation/describe-failure.ts';
import type { RunPlan } from '../programs/planning/plan.ts';
import type { RunContext } from '../programs/run-context.ts';
import { NotSimulated } from '../sandbox/application/refusal.ts';
import { withApplicationSandbox } from '../sandbox/application/thread-environment.ts';
import { Budget } from '../search/budget.ts';
import { withProgress } from '../search/progress.ts';
import { warnOfOtherRelease } from '../search/replay-release.ts';
import { formatReplay, parseReplay, type Replay } from '../search/replay-string.ts';
import { findFailure } from '../search/search.ts';
import type { ApplicationRun } from './application-run.ts';
import { ApplicationRuns, differenceBetween, signatureOf } from './application-runs.ts';
import { ApplicationAtFault } from './errors.ts';
import { FailurePage } from './failure-page.ts';
import {
  type AnyOptions,
  type ServiceUnderFaultsOptions,
  type ServiceUnderFaultsReport,
  validate,
} from './options.ts';
import { timelinePlans, withScenario } from './scenario/scenario-options.ts';

/**
 * Runs an application of `kontiki/service` on simulated instances, and injects faults around its own calls. See
 * docs/guide/testing-an-application.md.
 *
 * @typeParam Value - The type of the values in the key-value store.
 * @typeParam State - The first argument of `always` and `eventually`. Annotate that parameter to give it a type.
 * @throws ApplicationAtFault with the fewest faults that cause the failure, and the way to repeat it.
 * @throws TestUndecided if `timeMs` is too short for one full round, or if a call never succeeds and `gaps` does not name it.
 * @throws InvalidOptions
 */
export async function serviceUnderFaults<World = undefined, Value = unknown, State = never>(
  options: ServiceUnderFaultsOptions<World, Value, State>,
): Promise<ServiceUnderFaultsReport> {
  validate(options as AnyOptions);
  const report = await withProgress('serviceUnderFaults', () =>
    withApplicationSandbox(() => new ApplicationTest(withScenario(options as AnyOptions)).run()),
  );
  if (report.warnings !== undefined)
    process.emitWarning(`serviceUnderFaults: ${report.warnings.join('; ')}`, {
      type: 'KontikiWarning',
      code: 'KONTIKI_TESTED_LITTLE',
    });
  const warnings = [...warnOfOtherRelease('serviceUnderFaults', options.replay), ...(report.warnings ?? [])];
  return warnings.length === 0 ? report : { ...report, warnings };
}

/** A plan has few faults, so shrinking seldom needs this many runs. */
const SHRINK_RUNS = 80;

class ApplicationTest {
  readonly #options: AnyOptions;
  readonly #seed: number;
  readonly #replayed: Replay | null;
  readonly #runs: ApplicationRuns;
  readonly #budget: Budget;
  readonly #totals = { runs: 0, faults: 0, calls: 0 };

  constructor(options: AnyOptions) {
    const { replay } = options;
    const replayed = replay === undefined ? null : parseReplay(replay);
    const seed = replayed?.seed ?? options.seed ?? defaultSeed();
    this.#options = options;
    this.#seed = seed;
    this.#replayed = replayed;
    this.#runs = new ApplicationRuns(options, seed);
    this.#budget = new Budget(options, SHRINK_RUNS);
  }

  async run(): Promise<ServiceUnderFaultsReport> {
    const failed = await this.#runs.survey();
    if (failed !== null) throw await this.#explain(failed);
    const { scenario, rounds } = this.#options;
    const warnings = scenario === undefined ? [] : await this.#playTimeline(scenario);
    if (this.#replayed !== null) warnings.push(...(await this.#replay(this.#replayed)));
    else if (scenario === undefined || rounds !== undefined) warnings.push(...(await this.#explore()));
    if (this.#replayed === null)
      this.#runs.rounds.checkGaps('serviceUnderFaults', this.#seed, this.#options.gaps);
    return {
      seed: this.#seed,
      ...this.#totals,
      ...this.#runs.rounds.summary,
      ...(warnings.length > 0 && { warnings }),
    };
  }

  /** Each run has the next seed. Returns the warnings. */
  async #playTimeline(scenario: Scenario): Promise<string[]> {
    const replayed = this.#replayed;
    const length = replayed === null ? (this.#options.runs ?? 1) : Number(replayed.number === 0);
    const seeds = Array.from({ length }, (_, run) => this.#seed + (replayed?.ids[0] ?? run));
    const warnings = new Set<string>();
    for (const plan of seeds.flatMap((seed) => timelinePlans(scenario, seed, this.#runs.rounds.windows))) {
      const { context, scenarioFaults } = await this.#runs.execute(plan);
      if (context.failure !== null) throw await this.#explain(context);
      const doubt = scenarioFaults?.subjectRun.violation;
      if (doubt) warnings.add(doubt.message);
      this.#count(context);
    }
    return [...warnings];
  }

  /** Returns the warnings, as `#explore` does. */
  async #replay({ number, ids }: Replay): Promise<string[]> {
    const warning = 'only one run was replayed: remove `replay` to search again';
    if (number === 0) return [warning];
    const plan = this.#runs.rounds.planOf(number);
    const { context } = await this.#runs.execute({
      ...plan,
      faults: plan.faults.filter(({ id }) => ids.includes(id)),
    });
    if (context.failure !== null) throw await this.#explain(context);
    this.#count(context);
    // Other calls or other timings lead to another plan, which passes whether or not the bug has been fixed.
    const faults = context.faults.map(({ sentence }) => sentence).join(', and ');
    return [`${warning}. In that run, ${faults || 'no fault occurred'}`];
  }

  async #explore(): Promise<string[]> {
    const { rounds } = this.#runs;
    const { runs = Infinity, scenario } = this.#options;
    const nondeterminism = await this.#runs.findNondeterminism();
    const hasTime = this.#budget.until(1);
    const plans = rounds.plans(this.#options).take(scenario === undefined ? runs : Infinity);
    let isOutOfTime = false;
    const failed = await findFailure<RunPlan, ApplicationRun>({
      *draw() {
        for (const plan of plans) {
          yield plan;
          if (isOutOfTime) return;
        }
      },
      run: (plan) => this.#runs.execute(plan, { isCancelled: () => !hasTime() }),
      signatureOf: ({ context }) => signatureOf(context),
      onPassed: ({ context, wasCancelled }) => {
        isOutOfTime = wasCancelled;
        if (!wasCancelled) this.#count(context);
      },
      coverage: () => rounds.coverage,
    });
    if (failed !== null) throw await this.#explain(await this.#runs.shrink(failed.context, this.#budget));
    if (isOutOfTime && !rounds.hasEndedRound) throw outOfTime('serviceUnderFaults', 'one full round');
    return [...(nondeterminism === null ? [] : [nondeterminism]), ...this.#shortfalls()];
  }

  /** A run in which the faults kept the application from doing anything has shown nothing. */
  #count(run: RunContext): void {
    const { successes, faults } = run;
    this.#runs.rounds.cover(run);
    if (successes === 0) return;
    this.#totals.runs += 1;
    this.#totals.faults += faults.length;
    this.#totals.calls += successes;
  }

  #shortfalls(): string[] {
    const { faults } = this.#totals;
    const ofRound = this.#runs.rounds.shortfalls('the application');
    if (ofRound.length > 0) return ofRound;
    return faults === 0 && this.#options.faults?.length !== 0 ? ['no fault was injected'] : [];
  }

  async #explain(run: RunContext): Promise<ApplicationAtFault> {
    // Real work that could not be prevented is not done a second time.
    const { shown, replay, advice } =
      run.failure?.error instanceof NotSimulated
        ? { shown: run, replay: null, advice: [] }
        : await this.#repeat(run);
    const faults = shown.faults.map(({ sentence }) => sentence);
    return new ApplicationAtFault([...describeFailure(shown), ...advice].join('\n\n'), {
      cause: shown.failure?.error,
      faults,
      replay,
    });
  }

  /** Runs a failure again, to learn whether it can be replayed, and to record it for the report. */
  async #repeat(run: RunContext): Promise<{ shown: RunContext; replay: string | null; advice: string[] }> {
    const { html } = this.#options;
    const page = new FailurePage(run);
    const { context: again } = await this.#runs.execute(
      run.plan,
      html === false ? {} : { observe: page.observe },
    );
    const difference = differenceBetween(run, again);
    const replay = difference === null ? formatReplay(replayOf(run.plan, this.#seed)) : null;
    const lines = [
      replay === null
        ? `The failure cannot be replayed, because ${difference}.`
        : `To repeat it, add the option replay: '${replay}'`,
    ];
    // The message and the report must show the same ids. Raft was recorded only in the repetition.
    const [shown, shownPage] =
      signatureOf(again) === signatureOf(run) ? [again, page] : [run, new FailurePage(run)];
    if (html !== false) lines.push(shownPage.report(shown, this.#seed, replay, html));
    return { shown, replay, advice: [lines.join('\n')] };
  }
}

/** @param seed - The seed of the whole test. */
function replayOf(plan: RunPlan, seed: number): Replay {
  const { number, faults, scenario } = plan;
  const ids = scenario !== undefined && plan.seed !== seed ? [plan.seed - seed] : faults.map(({ id }) => id);
  return { seed, number, ids };
}
