import { emitWarning } from 'node:process';
import { printable } from '../../src/platform/printable.ts';
import type { RecordedRun } from '../report/page/page.ts';
import type { RunRecording } from '../report/page/run-recording.ts';
import { ownLineOf } from '../sandbox/call-site.ts';
import { watchResources } from '../sandbox/computation.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { Budget } from '../search/budget.ts';
import { asRecordedRun, reportFailure, writePage } from '../search/failure-page.ts';
import { warnOfOtherRelease } from '../search/replay-release.ts';
import { formatReplay, parseReplay, type Replay } from '../search/replay-string.ts';
import { fewerFaults, findFailure, shrink } from '../search/search.ts';
import { defaultSeed, SEEDS } from '../support/default-seed.ts';
import { outOfTime } from '../support/undecided.ts';
import { examineNewInstances } from '../under-faults/instance/new-instances.ts';
import { Subject } from '../under-faults/instance/subject.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../under-faults/options.ts';
import { errorOf, type Failure, reproduction, type ScriptFailed } from './failure.ts';
import { LoadGaps } from './load-gaps.ts';
import { Omissions } from './omissions.ts';
import type { AnyOptions, SimulateReport } from './options.ts';
import { type Script, type ScriptCase, ScriptRun, type TestContext } from './script-run.ts';

const RUNS = 10;
/** A test that `timeMs` ends before this many runs is undecided. */
const RUNS_MIN = 3;
/** Shrinking may simulate this many events, and each run counts as `RUN_COST` more. That allows at most 50 runs. */
const [SHRINK_EVENTS, RUN_COST] = [1_000_000, 20_000];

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
  #last: ScriptRun | null = null;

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
      run: (one) => this.#execute(one),
      signatureOf,
      onPassed: (run) => this.#count(run),
    });
    if (failed !== null) throw this.#explain(this.#replayed === null ? await this.#shrink(failed) : failed);
    const { html, replay } = this.#options;
    if (html !== undefined) writePage(html, this.#recorded(this.#last as ScriptRun));
    if (this.#budget.isTimed && this.#report.clusters < RUNS_MIN)
      throw outOfTime('simulate', `${RUNS_MIN} runs`);
    const omitted =
      this.#replayed === null
        ? [...this.#omissions.describe(), ...(await this.#load.judge(this.#report.seed))]
        : ['only one run was replayed: remove `replay` to search again'];
    if (omitted.length > 0)
      emitWarning('simulate passed, but tested less than it was asked to.', {
        code: 'KONTIKI_TESTED_LITTLE',
        detail: omitted.map(printable).join('\n'),
      });
    const warnings = [...warnOfOtherRelease('simulate', replay), ...omitted];
    return warnings.length === 0 ? this.#report : { ...this.#report, warnings };
  }

  *#cases(): Generator<ScriptCase> {
    const { seed } = this.#report;
    if (this.#replayed !== null) return yield { seed, kept: this.#replayed.ids };
    const budget = this.#budget;
    const { runs = budget.isTimed ? Infinity : RUNS } = this.#options;
    for (let number = 0; number < runs; number += 1) {
      const { leftMs } = budget;
      yield { seed: (seed + number) % SEEDS, kept: null };
      // The next run would take about as long as this one.
      if (budget.isTimed && leftMs - budget.leftMs > budget.leftMs) return;
    }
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
  }

  async #shrink(failed: ScriptRun): Promise<ScriptRun> {
    const { smallest } = await shrink<readonly number[], ScriptRun>(
      {
        simplify: (run) => fewerFaults(run, ({ drawn }) => drawn.begun),
        run: (kept) => this.#execute({ seed: failed.seed, kept }),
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
    return errorOf({ ...failure, site: failure.site ?? this.#site }, run, replayOf(run), note);
  }

  #recorded(run: ScriptRun): RecordedRun {
    const { seed, cluster, faults, failure, withoutEffect } = run;
    const recording = run.recording as RunRecording;
    recording.showCalls(run.calls);
    return asRecordedRun(
      {
        test: 'simulate',
        seed,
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

function replayOf({ seed, drawn }: ScriptRun): string {
  return formatReplay({ seed, number: 0, ids: drawn.begun });
}

/** Messages are left out, because they contain the run's values. */
function signatureOf({ failure }: ScriptRun): string | null {
  if (failure === null) return null;
  const { name, kind } = Object(failure.cause);
  return `${name} ${kind} ${ownLineOf(failure.site)}`;
}
