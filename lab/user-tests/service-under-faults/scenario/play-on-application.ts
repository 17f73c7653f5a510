import { uptime } from 'node:process';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { RecordedRun } from '../../../reports/report/page/page.ts';
import { originOf, type RunResult } from '../../../worlds/world/results/run-result.ts';
import type { PlayOptions } from '../../../worlds/world/scenario-run.ts';
import {
  describeFailure,
  eventsOf,
  headlineOf,
  lineAt,
} from '../../programs/explanation/describe-failure.ts';
import type { RunPlan } from '../../programs/planning/plan.ts';
import type { RunContext } from '../../programs/run-context.ts';
import { NotSimulated } from '../../sandbox/application/refusal.ts';
import { withApplicationSandbox } from '../../sandbox/application/thread-environment.ts';
import { findFailure } from '../../search/search.ts';
import { ApplicationRun, type RunSettings } from '../application-run.ts';
import { ApplicationRuns, signatureOf } from '../application-runs.ts';
import { FailurePage } from '../failure-page.ts';
import { type AnyOptions, validate } from '../options.ts';
import { APPLICATION_CHECKER, APPLICATION_PROPERTY, type ScenarioFaults } from './scenario-faults.ts';
import { timelinePlans, withScenario } from './scenario-options.ts';

/** The run that a result describes, with its calls and restarts in the order of time. */
export interface ShownRun extends RecordedRun {
  readonly events: readonly { readonly atMs: number; text(): string }[];
}

interface PlayedRun {
  readonly context: RunContext;
  readonly scenarioFaults?: ScenarioFaults | undefined;
}

export interface PlayedApplication {
  readonly result: RunResult;
  /** Records the run, by running it again. */
  show(): Promise<ShownRun>;
}

/**
 * Runs a scenario once for `kontiki run --app`: the application without faults, then with the timeline, and then through a
 * full round of the timeline's kinds of fault. A fault at a fixed time seldom hits the moment that exposes a bug. The result
 * describes the first run that failed, or else that of the timeline.
 *
 * @throws InvalidOptions
 */
export function playOnApplication(
  given: AnyOptions,
  scenario: Scenario,
  playOptions: PlayOptions & { readonly seed: number },
): Promise<PlayedApplication> {
  validate(given);
  const options = withScenario({ ...given, rounds: given.rounds ?? 1, scenario });
  return withApplicationSandbox(() => new ApplicationPlay(options, scenario, playOptions).run());
}

class ApplicationPlay {
  readonly #options: AnyOptions;
  readonly #scenario: Scenario;
  readonly #seed: number;
  readonly #onOperations: PlayOptions['onOperations'];
  readonly #runs: ApplicationRuns;
  readonly #settings: RunSettings;
  readonly #beganAt = uptime();
  /** The sums of the runs that have ended, for the progress line. */
  readonly #done = { virtualMs: 0, operations: 0 };

  constructor(
    options: AnyOptions,
    scenario: Scenario,
    { seed, signal, onProgress, onOperations }: PlayOptions & { readonly seed: number },
  ) {
    this.#options = options;
    this.#scenario = scenario;
    this.#seed = seed;
    this.#onOperations = onOperations;
    this.#runs = new ApplicationRuns(options, seed);
    this.#settings = {
      isCancelled: ({ nowMs, calls }) => {
        onProgress?.({
          virtualMs: this.#done.virtualMs + nowMs,
          operations: this.#done.operations + calls.length,
        });
        return signal?.aborted === true;
      },
    };
  }

  async run(): Promise<PlayedApplication> {
    const { rounds } = this.#runs;
    const failed = await this.#runs.survey();
    if (failed !== null)
      return this.#reportOther(failed, 'this run had no faults, and came before the timeline');
    const timeline = await this.#playTimeline();
    if (timeline.context.failure !== null) return this.#reportTimeline(timeline, []);
    const kinds = this.#options.faults?.join(', ');
    const notes = rounds.findFailingCalls().map(({ message }) => message);
    let runs = 0;
    const inRound = await findFailure<RunPlan, ApplicationRun>({
      draw: () => (rounds.coverage === null ? [] : rounds.plans(this.#options)),
      run: (plan) => this.#execute(plan),
      signatureOf: ({ context }) => signatureOf(context),
      onPassed({ context }) {
        rounds.cover(context);
        runs += 1;
      },
    });
    if (inRound !== null)
      return this.#reportOther(
        inRound.context,
        `the timeline found nothing; this run is from the full round (${kinds}) after it`,
      );
    const share = Math.floor(100 * (rounds.coverage ?? 0));
    if (runs > 0)
      notes.push(
        `${formatCounted(runs, 'more run')} passed, and covered ${share}% of a full round (${kinds})`,
      );
    return this.#reportTimeline(timeline, notes);
  }

  /** Returns the run that failed, or else one that is inconclusive, or else the first. */
  async #playTimeline(): Promise<ApplicationRun> {
    let shown: ApplicationRun | undefined;
    for (const plan of timelinePlans(this.#scenario, this.#seed, this.#runs.rounds.windows)) {
      const run = await this.#execute(plan);
      if (run.context.failure !== null) return run;
      if (shown === undefined || run.scenarioFaults?.subjectRun.violation) shown = run;
    }
    return shown as ApplicationRun;
  }

  async #execute(plan: RunPlan): Promise<ApplicationRun> {
    const run = await this.#runs.execute(plan, this.#settings);
    if (run.wasCancelled) throw new Error('the run was interrupted');
    this.#done.virtualMs += run.context.nowMs;
    this.#done.operations += run.context.calls.length;
    return run;
  }

  async #reportTimeline(
    { context, scenarioFaults }: ApplicationRun,
    notes: readonly string[],
  ): Promise<PlayedApplication> {
    const { subjectRun } = scenarioFaults as ScenarioFaults;
    if (context.failure !== null)
      subjectRun.found({ checker: APPLICATION_CHECKER, message: headlineOf(context.failure) });
    subjectRun.notes.push(...context.notes.map(({ atMs, text }) => lineAt(atMs, text).trim()), ...notes);
    this.#onOperations?.(subjectRun.probe.history.operations);
    const result = { ...subjectRun.outcome, ...this.#factsOf(context) };
    return {
      result: await this.#withNondeterminism(result, context),
      show: repeaterOf(this.#options, { context, scenarioFaults }),
    };
  }

  async #reportOther(run: RunContext, note: string): Promise<PlayedApplication> {
    const result: RunResult = {
      ...new FailurePage(run).recorded(run).result,
      leaders: (await repeaterOf(this.#options, { context: run })()).result.leaders,
      ...this.#factsOf(run),
      ...originOf(this.#scenario),
      checkers: [{ name: APPLICATION_CHECKER, property: APPLICATION_PROPERTY, passed: false }],
      notes: [note],
    };
    const show = repeaterOf(this.#options, { context: run });
    return { result: run.plan.number === 0 ? result : await this.#withNondeterminism(result, run), show };
  }

  /** The report and `kontiki replay` show a repetition of a failure, so the user must know if that can differ. */
  async #withNondeterminism(result: RunResult, { failure }: RunContext): Promise<RunResult> {
    const difference = failure === null ? null : await this.#runs.findNondeterminism();
    return difference === null ? result : { ...result, notes: [...(result.notes ?? []), difference] };
  }

  #factsOf(
    run: RunContext,
  ): Pick<RunResult, 'seed' | 'digest' | 'events' | 'virtualMs' | 'wallMs' | 'trace'> {
    return {
      seed: this.#seed,
      digest: run.simulation.digest(),
      events: run.simulation.events,
      virtualMs: run.nowMs,
      wallMs: Math.round((uptime() - this.#beganAt) * 1000),
      trace:
        run.failure === null
          ? []
          : describeFailure(run)
              .slice(1)
              .flatMap((paragraph) => paragraph.split('\n')),
    };
  }
}

/** The returned function keeps the plan but not the run, because the command holds one for each seed. Call it once. */
function repeaterOf(options: AnyOptions, first: PlayedRun): () => Promise<ShownRun> {
  const run = first.context;
  const { plan } = run;
  const page = new FailurePage(run);
  // Real work that could not be prevented is not done a second time.
  const unrepeatable = run.failure?.error instanceof NotSimulated ? first : null;
  return async () => {
    const repeat = (): Promise<ApplicationRun> =>
      new ApplicationRun(options, plan, { observe: page.observe }).execute();
    const { context, scenarioFaults } = unrepeatable ?? (await withApplicationSandbox(repeat));
    const recorded = page.recorded(context);
    // The charts show what the result counts. The application's calls have a table of their own.
    if (scenarioFaults) recorded.recording.operations = scenarioFaults.subjectRun.probe.history.operations;
    return { ...recorded, events: eventsOf(context) };
  };
}
