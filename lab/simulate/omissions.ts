import type { Fault, Scenario } from '../scenario/scenario.ts';
import { QueryErrors } from '../under-faults/calls/query-errors.ts';
import { tolerableFaults } from '../under-faults/cluster/search-clusters.ts';
import { generatorsOf } from '../under-faults/definition.ts';
import type { Subject } from '../under-faults/instance/subject.ts';
import { ignoredExpectations } from '../under-faults/warnings.ts';
import { unsupportedIn } from '../world/subjects/limits.ts';
import { isLoad } from './failure.ts';
import { type AnyOptions, timedFaultsOf } from './options.ts';
import type { ScriptRun } from './script-run.ts';

/** Collects what the options and the script of a passing test asked for, but its runs did not do. */
export class Omissions {
  readonly #options: AnyOptions;
  readonly #ofRuns = new Set<string>();
  /** The faults of the options that began in some run. The repetitions of a step share one. */
  readonly #begun = new Set<Fault>();
  #queryErrors: QueryErrors | null = null;
  #lostAnswers = 0;
  #lateAnswers = 0;
  #lateValues = 0;

  constructor(options: AnyOptions) {
    this.#options = options;
  }

  /** Makes the replicas of a run report the errors of their queries. An error then fails the run if the load meets it. */
  watchQueries(subject: Subject, run: ScriptRun): void {
    this.#queryErrors ??= new QueryErrors(subject);
    this.#queryErrors.isOfScript = (query) => run.hasUnanswered(query);
    subject.queryErrors = this.#queryErrors;
  }

  add(run: ScriptRun): void {
    this.#countAnswers(run);
    this.#lostAnswers += run.lostAnswers.count;
    this.#lateAnswers += run.lateAnswers.count;
    this.#lateValues += run.lateValues.count;
    for (const { fault } of run.begunSteps) this.#begun.add(fault);
    for (const sentence of [...run.withoutEffect, ...run.notAwaited, ...run.skips.warnings])
      this.#ofRuns.add(sentence);
  }

  describe(): Set<string> {
    const { scenario, faults = [], gaps = [] } = this.#options;
    const sentences = new Set([
      ...(scenario === undefined ? [] : [...ignoredExpectations(scenario), ...this.#ignoredSteps(scenario)]),
      ...this.#ofRuns,
      ...(this.#queryErrors?.leftToScript ?? []),
      ...[...(generatorsOf(this.#options)?.skipped() ?? []), ...(this.#queryErrors?.gaps() ?? [])]
        .filter(({ name }) => !gaps.includes(name))
        .map(({ message }) => message),
    ]);
    const why = this.#whyNoRandomFault();
    if (why !== null) sentences.add(`no random fault began in any seed: ${why}`);
    if (faults.includes('lost-answer') && this.#lostAnswers === 0)
      sentences.add(
        'no answer was lost in any seed: send more commands from the script, or call loseAnswer()',
      );
    if (faults.includes('late-answer') && this.#lateAnswers === 0)
      sentences.add('no answer was late in any seed: make more calls from the script');
    if (faults.includes('late-value') && this.#lateValues === 0)
      sentences.add('no value was late in any seed: let the script watch or subscribe to more changes');
    return sentences;
  }

  /** A script can assert that its query is refused, so only the load's refusals count as errors. */
  #countAnswers({ cluster, calls }: ScriptRun): void {
    for (const [at, shown] of calls.entries()) {
      const call = cluster.clients.calls[at];
      if (call?.kind !== 'query' || shown.outcome?.kind !== 'ok') continue;
      const { text } = shown.outcome;
      this.#queryErrors?.note(call.value, isLoad(shown) && text.startsWith('the refusal') ? text : null);
    }
  }

  #whyNoRandomFault(): string | null {
    const { scenario, replicas = 3 } = this.#options;
    const families = timedFaultsOf(this.#options);
    if (families.length === 0) return null;
    if (scenario !== undefined) return 'the timeline of `scenario` replaces `faults`';
    if (tolerableFaults({ families, replicas }).length === 0) return '`wipe` needs at least three replicas';
    return this.#begun.size > 0
      ? null
      : '`faults` are spread over 10 s, so sleep between the calls, or use inject()';
  }

  #ignoredSteps({ file, timeline }: Scenario): string[] {
    return timeline.flatMap((step) => {
      const where = `the scenario's step at ${file}:${step.line}`;
      const unsupported = unsupportedIn(step, 'state machine');
      if (unsupported.length > 0)
        return unsupported.map((name) => `${where} has \`${name}\`, which simulate does not support`);
      if (this.#begun.has(step.fault)) return [];
      const awaited = step.when ?? 'the step was due and possible';
      return `${where} never began in any seed: the script ended before ${awaited}`;
    });
  }
}
