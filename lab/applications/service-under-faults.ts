import { randomInt } from 'node:crypto';
import { uptime } from 'node:process';
import { messageOf } from '../../src/platform/thrown-value.ts';
import { formatCounted } from '../../src/tooling/quantities.ts';
import { describeFailure } from './describe-failure.ts';
import { ApplicationAtFault } from './errors.ts';
import { FailurePage } from './failure-page.ts';
import {
  type AnyOptions,
  type ServiceUnderFaultsOptions,
  type ServiceUnderFaultsReport,
  validate,
} from './options.ts';
import type { RunContext } from './run-context.ts';
import { NotSimulated } from './sandbox/real-io.ts';
import { withSandbox } from './sandbox/sandbox.ts';
import { differenceBetween, Search } from './search.ts';

/** Test runners time out after 5 s, and a failure must still be shrunk. */
const TIME_MS = 3000;

/**
 * Runs an application of `kontiki/service` on simulated instances, and injects faults around its own calls. See
 * docs/guide/testing-an-application.md.
 *
 * @typeParam Value - The type of the values in the key-value store.
 * @throws ApplicationAtFault with the fewest faults that cause the failure, and the way to repeat it.
 * @throws InvalidOptions
 */
export async function serviceUnderFaults<World = undefined, Value = unknown>(
  options: ServiceUnderFaultsOptions<World, Value>,
): Promise<ServiceUnderFaultsReport> {
  validate(options as AnyOptions);
  const report = await withSandbox(() => new ApplicationTest(options as AnyOptions).run());
  if (report.warnings !== undefined)
    process.emitWarning(`serviceUnderFaults: ${report.warnings.join('; ')}`, {
      type: 'KontikiWarning',
      code: 'KONTIKI_TESTED_LITTLE',
    });
  return report;
}

/** A test runner's fake timers do not replace `uptime`. */
const realNowMs = (): number => uptime() * 1000;

class ApplicationTest {
  readonly #options: AnyOptions;
  readonly #seed: number;
  /** The number of the run to replay, and the ids of its faults. Empty for a search. */
  readonly #replayed: readonly number[];
  readonly #search: Search;
  readonly #deadlineMs: number;
  readonly #totals = { runs: 0, faults: 0, calls: 0 };

  constructor(options: AnyOptions) {
    const { replay, runs, timeMs = runs === undefined ? TIME_MS : Number.POSITIVE_INFINITY } = options;
    const [seed = options.seed ?? randomInt(2 ** 31), ...replayed] = replay?.split(':').map(Number) ?? [];
    this.#options = options;
    this.#seed = seed;
    this.#replayed = replayed;
    this.#search = new Search(options, seed);
    this.#deadlineMs = realNowMs() + timeMs;
  }

  async run(): Promise<ServiceUnderFaultsReport> {
    const failed = await this.#search.survey();
    if (failed !== null) throw await this.#explain(failed);
    const warnings = await (this.#replayed.length > 0 ? this.#replay() : this.#explore());
    return { seed: this.#seed, ...this.#totals, ...(warnings.length > 0 && { warnings }) };
  }

  /** Returns the warnings, as `#explore` does. */
  async #replay(): Promise<string[]> {
    const [number = 0, ...ids] = this.#replayed;
    if (number > 0) {
      const plan = this.#search.planOf(number);
      const { context } = await this.#search.execute({
        ...plan,
        faults: plan.faults.filter(({ id }) => ids.includes(id)),
      });
      if (context.failure !== null) throw await this.#explain(context);
      this.#count(context);
    }
    return ['only one run was replayed: remove `replay` to search again'];
  }

  async #explore(): Promise<string[]> {
    const search = this.#search;
    const nondeterminism = await search.findNondeterminism();
    for (let number = 1; number <= (this.#options.runs ?? number); number += 1) {
      const isCancelled = (): boolean => number > 1 && realNowMs() > this.#deadlineMs;
      const { context, wasCancelled } = await search.execute(search.planOf(number), { isCancelled });
      if (context.failure !== null) throw await this.#explain(await search.shrink(context));
      if (wasCancelled) break;
      this.#count(context);
    }
    return [
      ...(nondeterminism === null ? [] : [nondeterminism]),
      ...search.findFailingCalls(),
      ...this.#shortfalls(),
    ];
  }

  /** A run in which the faults kept the application from doing anything has shown nothing. */
  #count({ successes, faults }: RunContext): void {
    if (successes === 0) return;
    this.#totals.runs += 1;
    this.#totals.faults += faults.length;
    this.#totals.calls += successes;
  }

  #shortfalls(): string[] {
    const { runs, faults } = this.#totals;
    const needed = this.#search.runsPerRound;
    if (runs < needed)
      return [
        `only ${formatCounted(runs, 'run')} passed, and it takes ${needed} to disturb each kind of call: raise \`timeMs\` or \`runs\``,
      ];
    return faults === 0 && this.#options.faults?.length !== 0 ? ['no fault was injected'] : [];
  }

  async #explain(run: RunContext): Promise<ApplicationAtFault> {
    const cause = run.failure?.error;
    // Real work that could not be prevented is not done a second time.
    const { replay, advice } =
      cause instanceof NotSimulated ? { replay: null, advice: [] } : await this.#repeat(run);
    const faults = run.faults.map(({ sentence }) => sentence);
    return new ApplicationAtFault([...describeFailure(run), ...advice].join('\n\n'), {
      cause,
      faults,
      replay,
    });
  }

  /** Runs a failure again, to learn whether it can be replayed, and to record it for the report. */
  async #repeat(run: RunContext): Promise<{ replay: string | null; advice: string[] }> {
    const { html } = this.#options;
    const page = new FailurePage(run);
    const { context: again } = await this.#search.execute(
      run.plan,
      html === false ? {} : { observe: page.observe },
    );
    const difference = differenceBetween(run, again);
    if (difference !== null)
      return { replay: null, advice: [`The failure cannot be replayed, because ${difference}.`] };
    const replay = [this.#seed, run.plan.number, ...run.plan.faults.map(({ id }) => id)].join(':');
    const lines = [`To repeat it, add the option replay: '${replay}'`];
    try {
      if (html !== false) lines.push(`Report: ${page.write(again, this.#seed, replay, html)}`);
    } catch (error) {
      lines.push(`The report could not be written: ${messageOf(error)}`);
    }
    return { replay, advice: [lines.join('\n')] };
  }
}
