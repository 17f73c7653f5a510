import { inspect } from 'node:util';
import { messageOf } from '../../src/platform/thrown-value.ts';
import { formatCounted } from '../../src/tooling/quantities.ts';
import { NotSimulated } from '../sandbox/application/refusal.ts';
import { withApplicationSandbox } from '../sandbox/application/thread-environment.ts';
import { realNow } from '../sandbox/real-clock.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { warnOfOtherRelease } from '../search/replay-release.ts';
import { formatReplay, parseReplay, type Replay } from '../search/replay-string.ts';
import { defaultSeed } from '../support/default-seed.ts';

import { outOfTime, TestUndecided } from '../support/undecided.ts';

import { ApplicationAtFault } from './errors.ts';
import { describeFailure } from './explanation/describe-failure.ts';
import { FailurePage } from './explanation/failure-page.ts';
import {
  type AnyOptions,
  type ServiceUnderFaultsOptions,
  type ServiceUnderFaultsReport,
  validate,
} from './options.ts';
import type { RunPlan } from './plan.ts';
import type { RunContext } from './run-context.ts';
import { timelinePlans, withScenario } from './scenario/scenario-options.ts';
import { differenceBetween, Search, signatureOf } from './search.ts';

/**
 * Runs an application of `kontiki/service` on simulated instances, and injects faults around its own calls. See
 * docs/guide/testing-an-application.md.
 *
 * @typeParam Value - The type of the values in the key-value store.
 * @throws ApplicationAtFault with the fewest faults that cause the failure, and the way to repeat it.
 * @throws TestUndecided if `timeMs` is too short for one full round, or if a call never succeeds and `gaps` does not name it.
 * @throws InvalidOptions
 */
export async function serviceUnderFaults<World = undefined, Value = unknown>(
  options: ServiceUnderFaultsOptions<World, Value>,
): Promise<ServiceUnderFaultsReport> {
  validate(options as AnyOptions);
  const report = await withApplicationSandbox(() =>
    new ApplicationTest(withScenario(options as AnyOptions)).run(),
  );
  if (report.warnings !== undefined)
    process.emitWarning(`serviceUnderFaults: ${report.warnings.join('; ')}`, {
      type: 'KontikiWarning',
      code: 'KONTIKI_TESTED_LITTLE',
    });
  const warnings = [...warnOfOtherRelease('serviceUnderFaults', options.replay), ...(report.warnings ?? [])];
  return warnings.length === 0 ? report : { ...report, warnings };
}

class ApplicationTest {
  readonly #options: AnyOptions;
  readonly #seed: number;
  readonly #replayed: Replay | null;
  readonly #search: Search;
  readonly #deadlineMs: number;
  readonly #totals = { runs: 0, faults: 0, calls: 0 };

  constructor(options: AnyOptions) {
    const { replay, runs, timeMs = Infinity } = options;
    const replayed = replay === undefined ? null : parseReplay(replay);
    const seed = replayed?.seed ?? options.seed ?? defaultSeed();
    this.#options = options;
    this.#seed = seed;
    this.#replayed = replayed;
    this.#search = new Search(options, seed);
    this.#deadlineMs = runs === undefined ? realNow() + timeMs : Infinity;
  }

  async run(): Promise<ServiceUnderFaultsReport> {
    const failed = await this.#search.survey();
    if (failed !== null) throw await this.#explain(failed);
    const { scenario, rounds } = this.#options;
    const warnings = scenario === undefined ? [] : await this.#playTimeline(scenario);
    if (this.#replayed !== null) warnings.push(...(await this.#replay(this.#replayed)));
    else if (scenario === undefined || rounds !== undefined) warnings.push(...(await this.#explore()));
    if (this.#replayed === null) this.#checkGaps();
    const { coverage } = this.#search;
    return {
      seed: this.#seed,
      ...this.#totals,
      ...(coverage !== null && { coverage }),
      ...(warnings.length > 0 && { warnings }),
    };
  }

  #checkGaps(): void {
    const gaps = this.#search.findFailingCalls().filter(({ name }) => !this.#options.gaps?.includes(name));
    if (gaps.length === 0) return;
    throw new TestUndecided(
      [
        `serviceUnderFaults is undecided with seed ${this.#seed}, because it has not tested every call:`,
        ...gaps.map(({ message }) => `  ${message}`),
        `If that is intended, add the option gaps: [${gaps.map(({ name }) => inspect(name)).join(', ')}]`,
      ].join('\n'),
    );
  }

  /** Each run has the next seed. Returns the warnings. */
  async #playTimeline(scenario: Scenario): Promise<string[]> {
    const replayed = this.#replayed;
    const length = replayed === null ? (this.#options.runs ?? 1) : Number(replayed.number === 0);
    const seeds = Array.from({ length }, (_, run) => this.#seed + (replayed?.ids[0] ?? run));
    const warnings = new Set<string>();
    for (const plan of seeds.flatMap((seed) => timelinePlans(scenario, seed, this.#search.windows))) {
      const { context, scenarioFaults } = await this.#search.execute(plan);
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
    const plan = this.#search.planOf(number);
    const { context } = await this.#search.execute({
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
    const search = this.#search;
    const { runs, scenario } = this.#options;
    const nondeterminism = await search.findNondeterminism();
    const isCancelled = (): boolean => realNow() > this.#deadlineMs;
    let number = 0;
    for (const plan of search.plans()) {
      if (number++ === runs && scenario === undefined) break;
      const { context, wasCancelled } = await search.execute(plan, { isCancelled });
      if (context.failure !== null) throw await this.#explain(await search.shrink(context));
      if (wasCancelled && !search.hasEndedRound) throw outOfTime('serviceUnderFaults', 'one full round');
      if (wasCancelled) break;
      this.#count(context);
    }
    return [...(nondeterminism === null ? [] : [nondeterminism]), ...this.#shortfalls()];
  }

  /** A run in which the faults kept the application from doing anything has shown nothing. */
  #count(run: RunContext): void {
    const { successes, faults } = run;
    this.#search.cover(run);
    if (successes === 0) return;
    this.#totals.runs += 1;
    this.#totals.faults += faults.length;
    this.#totals.calls += successes;
  }

  #shortfalls(): string[] {
    const { runs, faults } = this.#totals;
    const { coverage } = this.#search;
    if ((coverage ?? 1) < 1) {
      const advice = this.#search.hasEndedRound ? 'the application is not repeatable' : 'leave out `runs`';
      return [
        `${formatCounted(runs, 'run')} covered only ${Math.floor(100 * (coverage ?? 0))}% of a full round: ${advice}`,
      ];
    }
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
    const { context: again } = await this.#search.execute(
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
    try {
      if (html !== false) lines.push(`Report: ${shownPage.write(shown, this.#seed, replay, html)}`);
    } catch (error) {
      lines.push(`The report could not be written: ${messageOf(error)}`);
    }
    return { shown, replay, advice: [lines.join('\n')] };
  }
}

/** @param seed - The seed of the whole test. */
function replayOf(plan: RunPlan, seed: number): Replay {
  const { number, faults, scenario } = plan;
  const ids = scenario !== undefined && plan.seed !== seed ? [plan.seed - seed] : faults.map(({ id }) => id);
  return { seed, number, ids };
}
