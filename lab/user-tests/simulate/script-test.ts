import { emitWarning } from 'node:process';
import { printable } from '../../../src/platform/printable.ts';
import type { RecordedRun } from '../../reports/report/page/page.ts';
import type { RunRecording } from '../../reports/report/page/run-recording.ts';
import { defaultSeed, SEEDS } from '../../support/default-seed.ts';
import { NothingToCheck, outOfTime, TestUndecided } from '../../support/undecided.ts';
import { KnownHosts } from '../programs/outside/known-hosts.ts';
import type { RunPlan, Window } from '../programs/planning/plan.ts';
import type { Survey } from '../programs/planning/planner.ts';
import { isCombined, Rounds } from '../programs/planning/rounds.ts';
import { NotSimulated } from '../sandbox/application/refusal.ts';
import { guardThreads } from '../sandbox/application/thread-environment.ts';
import { ownLineOf } from '../sandbox/call-site.ts';
import { watchResources } from '../sandbox/computation.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { Budget } from '../search/budget.ts';
import { asRecordedRun, reportFailure, writePage } from '../search/failure-page.ts';
import { gapAdvice } from '../search/gaps.ts';
import { printBriefly } from '../search/print.ts';
import { warnOfOtherRelease } from '../search/replay-release.ts';
import { formatReplay, parseReplay, type Replay } from '../search/replay-string.ts';
import { type Attempts, fewerFaults, findFailure, shrink } from '../search/search.ts';
import { examineNewInstances } from '../under-faults/instance/new-instances.ts';
import { Subject } from '../under-faults/instance/subject.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../under-faults/options.ts';
import { failoverFaultsOf } from './background.ts';
import { drawFailoverTimes, FAILOVER_RUNS } from './failovers.ts';
import { errorOf, type Failure, reproduction, type ScriptFailed } from './failure.ts';
import { sourceOf } from './faults/drawn-faults.ts';
import type { Storm } from './faults/storms.ts';
import { LoadGaps } from './load-gaps.ts';
import { Omissions } from './omissions.ts';
import { type AnyOptions, type SimulateReport, workerFaultsOf } from './options.ts';
import { keeping, NO_SAVINGS, type Savings } from './savings.ts';
import { type Script, type ScriptCase, ScriptRun, type TestContext } from './script-run.ts';
import { hasNodes } from './without-nodes.ts';

const RUNS = 10;
/** A test that `timeMs` ends before this many runs is undecided. */
const RUNS_MIN = 3;
/** Shrinking may simulate this many events, and each run counts as `RUN_COST` more. That allows at most 50 runs. */
const [SHRINK_EVENTS, RUN_COST] = [4_000_000, 80_000];

const RUN_COST_WITHOUT_NODES = 20_000;
/** Without nodes, one in this many runs with combined faults has aimed ones, and the others have a storm. */
const AIMED_EVERY = 8;
const NOT_REPEATABLE =
  'The run took another course when it was repeated, so `replay` may not reproduce it. A package, or a variable outside the script, keeps state between runs.';

/** The number in a `replay` string of the second survey, which has the savings of the runs that follow. */
const SECOND_SURVEY = 999_999;
/** The runs that aim at a failover have the numbers before that. */
const FIRST_FAILOVER = SECOND_SURVEY - FAILOVER_RUNS;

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
  readonly #ended = Promise.withResolvers<void>();
  /** Resolves once the sandbox that the runs of a round share has been removed. */
  #sandbox: Promise<void> | null = null;
  #last: ScriptRun | null = null;
  /** The first run whose history was too hard to check. */
  #undecided: ScriptRun | null = null;
  /** Null until a run has shown workers, at which `faults` lets faults aim. */
  #rounds: Rounds | null = null;
  /** The parts that the latest survey did not use. */
  #unused = NO_SAVINGS;
  #failoverTimes: readonly number[] = [];
  /** The workers of the survey, in a test without nodes. */
  #peers: Pick<Storm, 'workerIds' | 'serverIds'> | null = null;
  /** See `Properties.reached`. */
  readonly #reached = new Map<string, boolean>();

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
    try {
      return await this.#search();
    } finally {
      this.#ended.resolve();
      await this.#sandbox;
    }
  }

  async #search(): Promise<SimulateReport> {
    const failed = await findFailure({
      draw: () => this.#cases(),
      run: (one) => this.#executeWithHosts(one),
      signatureOf,
      onPassed: (run) => this.#count(run),
      coverage: () => this.#rounds?.coverage ?? null,
    });
    if (failed !== null) {
      const smallest = this.#replayed === null ? await this.#shrink(failed) : failed;
      throw this.#explain(smallest, await this.#repeats(smallest));
    }
    const { html, replay } = this.#options;
    if (html !== undefined) writePage(html, this.#recorded(this.#undecided ?? (this.#last as ScriptRun)));
    this.#checkDecided();
    if (this.#budget.isTimed && this.#report.clusters < RUNS_MIN)
      throw outOfTime('simulate', `${RUNS_MIN} runs`);
    const rounds = this.#replayed === null ? this.#rounds : null;
    if (this.#budget.isTimed && rounds?.hasEndedRound === false)
      throw outOfTime('simulate', 'one full round');
    rounds?.checkGaps('simulate', this.#report.seed, this.#options.gaps);
    if (this.#replayed === null) this.#checkReached();
    const report = { ...this.#report, ...rounds?.summary };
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

  /** @throws TestUndecided if the history of a run may hide a violation. */
  #checkDecided(): void {
    const run = this.#undecided;
    if (run === null) return;
    throw new TestUndecided(
      `simulate is undecided with seed ${seedOf(run)}, because in a run with faults, ${run.undecided?.message}.\nTo reproduce: ${reproduction(replayOf(run))}`,
    );
  }

  /** @throws TestUndecided if a check of `sometimes` has passed in no run, unless `gaps` names it. */
  #checkReached(): void {
    const { gaps = [] } = this.#options;
    const missed = [...this.#reached].flatMap(([name, has]) => (has || gaps.includes(name) ? [] : name));
    if (missed.length === 0) return;
    throw new TestUndecided(
      [
        `simulate is undecided with seed ${this.#report.seed}, because a check of \`sometimes\` has passed in no run:`,
        ...missed.map((name) => `  ${printBriefly(name)}`),
        gapAdvice(missed),
      ].join('\n'),
    );
  }

  /** The first run that has workers shows what they use, a second one surveys their calls, and the plans of a full round follow. */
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
    yield* this.#secondSurvey(null);
    const plans = this.#rounds?.plans({ rounds: runs === undefined ? 1 : Infinity }).take(runs ?? Infinity);
    const isCounted = (runs ?? Infinity) !== Infinity;
    if (!isCounted) yield* this.#failoverCases();
    for (const plan of plans ?? []) yield this.#caseOf(plan, null);
    // A coverage of 1 must mean the same with any options.
    if (isCounted && this.#rounds?.coverage === 1) yield* this.#failoverCases();
  }

  *#failoverCases(): Generator<ScriptCase> {
    if (this.#rounds === null) return;
    for (const at of this.#failoverTimes.keys()) yield this.#caseOf(this.#planOf(FIRST_FAILOVER + at), null);
  }

  *#replayedCases({ seed, number, ids }: Replay): Generator<ScriptCase> {
    yield { seed, kept: number === 0 ? ids : null };
    if (number > 0) yield* this.#secondSurvey(number === SECOND_SURVEY ? ids : null);
    if (number > 0 && number !== SECOND_SURVEY && this.#rounds !== null)
      yield this.#caseOf(this.#planOf(number), ids);
  }

  /** A plan can rely on the exact course of the survey, so that must have the same cluster as the plan's run. */
  *#secondSurvey(kept: ScriptCase['kept']): Generator<ScriptCase> {
    if (this.#rounds !== null) yield { seed: this.#rounds.surveySeed, kept, savings: this.#unused };
  }

  #planOf(number: number): RunPlan {
    const plan = (this.#rounds as Rounds).planOf(number);
    return this.#failoverTimes[number - FIRST_FAILOVER] === undefined ? plan : { ...plan, faults: [] };
  }

  #caseOf(plan: RunPlan, kept: ScriptCase['kept']): ScriptCase {
    const { surveySeed, windows } = this.#rounds as Rounds;
    const { fromMs, toMs } = windows[0] as Window;
    const savings = {
      ...this.#unused,
      followers: this.#unused.followers && !isCombined(plan),
      checkers: hasNodes(this.#options),
    };
    if (this.#peers !== null && isCombined(plan) && plan.number % AIMED_EVERY !== 0) {
      const storm = { ...this.#peers, activeMs: toMs, number: plan.number };
      const aimed = { plan: { ...plan, faults: [] }, surveySeed, surveyMs: toMs - fromMs };
      return { seed: plan.seed, kept, aimed, savings, storm };
    }
    const failoverAtMs = this.#failoverTimes[plan.number - FIRST_FAILOVER];
    return {
      seed: plan.seed,
      kept,
      aimed: { plan, surveySeed, surveyMs: toMs - fromMs },
      savings,
      failoverAtMs,
    };
  }

  #executeWithHosts(one: ScriptCase): Promise<ScriptRun> {
    const execute = (hosts: ReadonlySet<string>): Promise<ScriptRun> =>
      this.#executeChecked({ ...one, hosts });
    // The replay of a run with aimed faults repeats only the survey, so such a run must not add to the hosts.
    if (one.aimed !== undefined) return execute(this.#hosts.names);
    return this.#hosts.learnFrom(execute, ({ workers, failure }) => ({
      hosts: workers?.run.servedHosts,
      failure: failure && { error: failure.cause },
    }));
  }

  /** A run that fails is repeated with Kontiki's own checkers, so that no bug of Kontiki is blamed on the user. */
  async #executeChecked(one: ScriptCase): Promise<ScriptRun> {
    const run = await this.#execute(one);
    const { savings } = run.case;
    if (run.failure === null || !savings?.checkers) return run;
    const checked = await this.#execute({ ...run.case, savings: { ...savings, checkers: false } });
    return checked.failure === null || signatureOf(checked) === signatureOf(run) ? run : checked;
  }

  async #execute(one: ScriptCase): Promise<ScriptRun> {
    const run = await this.#executeOnce(one);
    return run.isVoid ? this.#execute({ ...one, savings: keeping(one.savings as Savings, run.uses) }) : run;
  }

  /** Each run has a new subject, so that its verdict does not depend on what earlier runs have learned. */
  #executeOnce(one: ScriptCase): Promise<ScriptRun> {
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
    if (run.undecided !== null && !(run.undecided instanceof NothingToCheck)) this.#undecided ??= run;
    const { workers } = run;
    const { aimed } = run.case;
    for (const [name, has] of workers?.reached ?? [])
      this.#reached.set(name, has || this.#reached.get(name) === true);
    if (workers === null || !workers.hasWorkers) return;
    if (aimed === undefined) this.#learnFrom(run, workers.survey);
    else if (run.case.failoverAtMs === undefined)
      this.#rounds?.cover({ faults: workers.run.faults, calls: workers.run.calls, plan: aimed.plan });
  }

  #learnFrom({ seed, uses, startMs, workers, case: { savings } }: ScriptRun, survey: Survey): void {
    if (workers?.run.workerKind === 'peer')
      this.#peers = { workerIds: workers.run.workerIds, serverIds: workers.run.machines.serverIds };
    const { replicas, scenario, previous, commands } = this.#options;
    const followers =
      this.#peers === null &&
      [replicas, scenario, previous, commands].every((option) => option === undefined);
    this.#unused = savings ?? keeping({ followers, coordination: true, checkers: false }, uses);
    this.#failoverTimes =
      failoverFaultsOf(this.#options).length === 0 ? [] : drawFailoverTimes(survey.calls, startMs, seed);
    const rounds = new Rounds(seed, seed);
    rounds.learn(survey, workerFaultsOf(this.#options));
    if (rounds.coverage === null) return;
    this.#rounds = rounds;
    // Replacing the globals for each run would make V8 discard the code that it has optimized.
    this.#sandbox ??= withSandbox([observeSources, watchResources, guardThreads], () => this.#ended.promise);
  }

  async #shrink(failed: ScriptRun): Promise<ScriptRun> {
    // A replay starts from the savings of the plan, so each attempt does too.
    const { aimed, savings } = failed.case;
    const fresh = aimed && this.#caseOf(aimed.plan, null).savings;
    const planned = fresh
      ? { ...failed.case, savings: { ...fresh, checkers: savings?.checkers === true } }
      : failed.case;
    const { smallest } = await shrink<readonly number[], ScriptRun>(
      {
        simplify: hasNodes(this.#options) ? simplify : simplifyRepeatedly,
        run: (kept) => this.#execute({ ...planned, kept }),
        signatureOf,
        charge: ({ cluster }) =>
          this.#budget.spend(
            (hasNodes(this.#options) ? RUN_COST : RUN_COST_WITHOUT_NODES) + cluster.simulation.events,
          ),
      },
      failed,
      this.#budget,
    );
    return smallest;
  }

  /** The packages of a system keep their variables between runs, which can change a run with the same seed. */
  async #repeats(run: ScriptRun): Promise<boolean> {
    const hasMessages = (run.workers?.run.machines.messages.length ?? 0) > 0;
    if ((hasNodes(this.#options) && !hasMessages) || run.failure?.cause instanceof NotSimulated) return true;
    const again = await this.#execute({ ...run.case, kept: run.begun });
    const courseOf = ({ failure, cluster, workers }: ScriptRun): string =>
      `${failure?.message} ${cluster.nowMs} ${workers?.run.machines.messages.length}`;
    return courseOf(again) === courseOf(run);
  }

  #explain(run: ScriptRun, repeats: boolean): ScriptFailed {
    const { html } = this.#options;
    const failure = run.failure as Failure;
    const ofWorkers = run.workers?.hasWorkers ? run.workers.describe(failure) : null;
    const note =
      html === undefined
        ? "For a timeline of the run, add `html: 'run.html'`."
        : reportFailure(() => html, this.#recorded(run));
    const circumstances = {
      seed: seedOf(run),
      replay: replayOf(run),
      note: repeats ? note : `${NOT_REPEATABLE}\n${note}`,
      ofWorkers,
    };
    return errorOf({ ...failure, site: failure.site ?? this.#site }, run, circumstances);
  }

  #recorded(run: ScriptRun): RecordedRun {
    const { cluster, faults, failure, withoutEffect, workers } = run;
    const recording = run.recording as RunRecording;
    recording.showCalls(run.calls);
    const group = hasNodes(this.#options) ? 'machine' : null;
    if (workers?.hasWorkers) recording.application = { markup: () => workers.markup(), group };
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
  const { aimed, savings } = run.case;
  const number = aimed?.plan.number ?? (savings === undefined ? 0 : SECOND_SURVEY);
  return formatReplay({ seed: seedOf(run), number, ids: run.begun });
}

/** A run with workers can have a hundred late values, and seldom needs one. So the aimed faults are first tried without the rest. */
function* simplify(failed: ScriptRun): Attempts<readonly number[], ScriptRun> {
  const aimed = failed.begun.filter((id) => sourceOf(id) === 'aimed');
  const fewer = aimed.length > 0 && aimed.length < failed.begun.length ? yield aimed : null;
  yield* fewerFaults(fewer ?? failed, ({ begun }) => begun);
}

/** A fault of a storm shifts all later messages, so one that seemed to be needed can be spared once others have gone. */
function* simplifyRepeatedly(failed: ScriptRun): Attempts<readonly number[], ScriptRun> {
  for (let smallest = failed, before: ScriptRun | null = null; smallest !== before;) {
    before = smallest;
    const attempts = fewerFaults(smallest, ({ begun }) => begun);
    for (let next = attempts.next(); !next.done;) {
      const run: ScriptRun | null = yield next.value;
      smallest = run ?? smallest;
      next = attempts.next(run);
    }
    if (smallest.begun.length <= 1) return;
  }
}

/** Messages are left out, because they contain the run's values. */
function signatureOf({ failure }: ScriptRun): string | null {
  if (failure === null) return null;
  const { name, kind } = Object(failure.cause);
  return `${name} ${kind} ${ownLineOf(failure.site)}`;
}
