import { emitWarning } from 'node:process';
import { printable } from '../../../src/platform/printable.ts';
import type { RecordedRun } from '../../reports/report/page/page.ts';
import type { RunRecording } from '../../reports/report/page/run-recording.ts';
import { defaultSeed, SEEDS } from '../../support/default-seed.ts';
import { outOfTime } from '../../support/undecided.ts';
import { KnownHosts } from '../programs/outside/known-hosts.ts';
import type { RunPlan } from '../programs/planning/plan.ts';
import type { Survey } from '../programs/planning/planner.ts';
import { Rounds } from '../programs/planning/rounds.ts';
import { ownLineOf } from '../sandbox/call-site.ts';
import { watchResources } from '../sandbox/computation.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { Budget } from '../search/budget.ts';
import { asRecordedRun, reportFailure, writePage } from '../search/failure-page.ts';
import { warnOfOtherRelease } from '../search/replay-release.ts';
import { formatReplay, parseReplay, type Replay } from '../search/replay-string.ts';
import { type Attempts, fewerFaults, findFailure, shrink } from '../search/search.ts';
import { examineNewInstances } from '../under-faults/instance/new-instances.ts';
import { Subject } from '../under-faults/instance/subject.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../under-faults/options.ts';
import { errorOf, type Failure, reproduction, type ScriptFailed } from './failure.ts';
import { sourceOf } from './faults/drawn-faults.ts';
import { LoadGaps } from './load-gaps.ts';
import { Omissions } from './omissions.ts';
import { type AnyOptions, type SimulateReport, workerFaultsOf } from './options.ts';
import { type Script, type ScriptCase, ScriptRun, type TestContext } from './script-run.ts';

const RUNS = 10;
/** A test that `timeMs` ends before this many runs is undecided. */
const RUNS_MIN = 3;
/** Shrinking may simulate this many events, and each run counts as `RUN_COST` more. That allows at most 50 runs. */
const [SHRINK_EVENTS, RUN_COST] = [4_000_000, 80_000];

/** One call of `simulate`: it searches for a run that fails, shrinks that, and reports. */
export class ScriptTest {
  readonly #options: AnyOptions;
  readonly #script: Script;
  readonly #context: TestContext;
  readonly #site: object;
  readonly #replayed: Replay | null;
  readonly #budget: Budget;
  readonly #omissions: Omissions;
  readonly #load: LoadGaps;
  readonly #report: { seed: number; clusters: number; commands: number; faults: number };
  readonly #hosts = new KnownHosts();
  #last: ScriptRun | null = null;
  /** Null until a run has shown workers, at which `faults` lets faults aim. */
  #rounds: Rounds | null = null;

  /** @param site - The stack of the call of `simulate`. */
  constructor(options: AnyOptions, script: Script, context: TestContext, site: object) {
    this.#options = options;
    this.#script = script;
    this.#context = context;
    this.#site = site;
    this.#replayed = options.replay === undefined ? null : parseReplay(options.replay);
    this.#budget = new Budget(options, SHRINK_EVENTS);
    this.#omissions = new Omissions(options);
    this.#load = new LoadGaps(options);
    const seed = this.#replayed?.seed ?? options.seed ?? defaultSeed();
    this.#report = { seed, clusters: 0, commands: 0, faults: 0 };
  }

  async run(): Promise<SimulateReport> {
    const failed = await findFailure({
      draw: () => this.#cases(),
      run: (one) => this.#executeWithHosts(one),
      signatureOf,
      onPassed: (run) => this.#count(run),
      coverage: () => this.#rounds?.coverage ?? null,
    });
    if (failed !== null) throw this.#explain(this.#replayed === null ? await this.#shrink(failed) : failed);
    const { html, replay } = this.#options;
    if (html !== undefined) writePage(html, this.#recorded(this.#last as ScriptRun));
    if (this.#budget.isTimed && this.#report.clusters < RUNS_MIN)
      throw outOfTime('simulate', `${RUNS_MIN} runs`);
    const rounds = this.#replayed === null ? this.#rounds : null;
    if (this.#budget.isTimed && rounds?.hasEndedRound === false)
      throw outOfTime('simulate', 'one full round');
    rounds?.checkGaps('simulate', this.#report.seed, this.#options.gaps);
    const coverage = rounds?.coverage ?? null;
    const report = coverage === null ? this.#report : { ...this.#report, coverage };
    const omitted =
      this.#replayed === null
        ? [
            ...this.#omissions.describe(),
            ...(rounds?.shortfalls('the script') ?? []),
            ...(await this.#load.judge(this.#report.seed)),
          ]
        : ['only one run was replayed: remove `replay` to search again'];
    if (omitted.length > 0)
      emitWarning('simulate passed, but tested less than it was asked to.', {
        code: 'KONTIKI_TESTED_LITTLE',
        detail: omitted.map(printable).join('\n'),
      });
    const warnings = [...warnOfOtherRelease('simulate', replay), ...omitted];
    return warnings.length === 0 ? report : { ...report, warnings };
  }

  /** The first run that has workers serves as the survey of their calls, and the plans of a full round follow it. */
  *#cases(): Generator<ScriptCase> {
    if (this.#replayed !== null) return yield* this.#replayedCases(this.#replayed);
    const budget = this.#budget;
    const { runs = budget.isTimed ? Infinity : undefined } = this.#options;
    for (const one of this.#drawnCases(runs)) {
      const { leftMs } = budget;
      yield one;
      // The next run would take about as long as this one.
      if (budget.isTimed && leftMs - budget.leftMs > budget.leftMs) return;
    }
  }

  /** @param runs - Undefined for the default. */
  *#drawnCases(runs: number | undefined): Generator<ScriptCase> {
    for (let number = 0; number < (runs ?? RUNS) && this.#rounds === null; number += 1)
      yield { seed: (this.#report.seed + number) % SEEDS, kept: null };
    const plans = this.#rounds?.plans({ rounds: runs === undefined ? 1 : Infinity }).take(runs ?? Infinity);
    for (const plan of plans ?? []) yield this.#caseOf(plan, null);
  }

  *#replayedCases({ seed, number, ids }: Replay): Generator<ScriptCase> {
    yield { seed, kept: number === 0 ? ids : null };
    if (number > 0 && this.#rounds !== null) yield this.#caseOf(this.#rounds.planOf(number), ids);
  }

  #caseOf(plan: RunPlan, kept: ScriptCase['kept']): ScriptCase {
    return { seed: plan.seed, kept, aimed: { plan, surveySeed: (this.#rounds as Rounds).surveySeed } };
  }

  #executeWithHosts(one: ScriptCase): Promise<ScriptRun> {
    const execute = (hosts: ReadonlySet<string>): Promise<ScriptRun> => this.#execute({ ...one, hosts });
    // The replay of a run with aimed faults repeats only the survey, so such a run must not add to the hosts.
    if (one.aimed !== undefined) return execute(this.#hosts.names);
    return this.#hosts.learnFrom(execute, ({ workers, failure }) => ({
      hosts: workers?.run.servedHosts,
      failure: failure && { error: failure.cause },
    }));
  }

  /** Each run has a new subject, so that its verdict does not depend on what earlier runs have learned. */
  #execute(one: ScriptCase): Promise<ScriptRun> {
    const subject = new Subject(this.#options as UnderFaultsOptions<AnyStateMachine>);
    return withSandbox([observeSources, watchResources], async () => {
      try {
        examineNewInstances(subject);
        const run = new ScriptRun(subject, this.#options, one, this.#context);
        this.#load.watchQueries(subject);
        await run.run(this.#script);
        return run;
      } finally {
        await subject.releaseAll();
      }
    });
  }

  #count(run: ScriptRun): void {
    const report = this.#report;
    report.clusters += 1;
    report.commands += run.cluster.commands.length;
    report.faults += run.faults.length - run.withoutEffect.length;
    report.faults += run.lostAnswers.count + run.lateAnswers.count + run.lateValues.count;
    this.#omissions.add(run);
    this.#load.add(run);
    this.#last = run;
    const {
      workers,
      seed,
      case: { aimed },
    } = run;
    if (workers === null || !workers.hasWorkers) return;
    if (aimed === undefined) this.#learnFrom(workers.survey, seed);
    else this.#rounds?.cover({ faults: workers.run.faults, calls: workers.run.calls, plan: aimed.plan });
  }

  #learnFrom(survey: Survey, seed: number): void {
    const rounds = new Rounds(seed, seed);
    rounds.learn(survey, workerFaultsOf(this.#options));
    if (rounds.coverage !== null) this.#rounds = rounds;
  }

  async #shrink(failed: ScriptRun): Promise<ScriptRun> {
    const { smallest } = await shrink<readonly number[], ScriptRun>(
      {
        simplify,
        run: (kept) => this.#execute({ ...failed.case, kept }),
        signatureOf,
        charge: ({ cluster }) => this.#budget.spend(RUN_COST + cluster.simulation.events),
      },
      failed,
      this.#budget,
    );
    return smallest;
  }

  #explain(run: ScriptRun): ScriptFailed {
    const { html } = this.#options;
    const failure = run.failure as Failure;
    const note =
      html === undefined
        ? "For a timeline of the run, add `html: 'run.html'`."
        : reportFailure(() => html, this.#recorded(run));
    const ofWorkers = run.workers?.hasWorkers ? run.workers.describe(failure) : null;
    const circumstances = { seed: seedOf(run), replay: replayOf(run), note, ofWorkers };
    return errorOf({ ...failure, site: failure.site ?? this.#site }, run, circumstances);
  }

  #recorded(run: ScriptRun): RecordedRun {
    const { cluster, faults, failure, withoutEffect, workers } = run;
    const recording = run.recording as RunRecording;
    recording.showCalls(run.calls);
    if (workers?.hasWorkers) recording.application = { markup: () => workers.markup(), group: 'machine' };
    return asRecordedRun(
      {
        test: 'simulate',
        seed: seedOf(run),
        again: reproduction(replayOf(run)),
        simulation: cluster.simulation,
        failure: failure && { checker: 'script', message: failure.message },
        injections: faults,
        leaders: cluster.world.leaderships,
        notes: withoutEffect,
        trace: [],
      },
      recording,
    );
  }
}

/** Returns the seed from which the search comes to this run. */
function seedOf({ seed, case: { aimed } }: ScriptRun): number {
  return aimed?.surveySeed ?? seed;
}

function replayOf(run: ScriptRun): string {
  return formatReplay({ seed: seedOf(run), number: run.case.aimed?.plan.number ?? 0, ids: run.begun });
}

/** A run with workers can have a hundred late values, and seldom needs one. So the aimed faults are first tried without the rest. */
function* simplify(failed: ScriptRun): Attempts<readonly number[], ScriptRun> {
  const aimed = failed.begun.filter((id) => sourceOf(id) === 'aimed');
  const fewer = aimed.length > 0 && aimed.length < failed.begun.length ? yield aimed : null;
  yield* fewerFaults(fewer ?? failed, ({ begun }) => begun);
}

/** Messages are left out, because they contain the run's values. */
function signatureOf({ failure }: ScriptRun): string | null {
  if (failure === null) return null;
  const { name, kind } = Object(failure.cause);
  return `${name} ${kind} ${ownLineOf(failure.site)}`;
}
