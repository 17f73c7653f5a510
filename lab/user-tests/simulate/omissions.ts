import type { Fault, Scenario } from '../../model/scenario/scenario.ts';
import { unsupportedIn } from '../../worlds/world/subjects/limits.ts';
import { tolerableFaults } from '../under-faults/cluster/search-clusters.ts';
import { ignoredExpectations } from '../under-faults/warnings.ts';
import { type AnyOptions, timedFaultsOf } from './options.ts';
import type { ScriptRun } from './script-run.ts';
import { hasNodes } from './without-nodes.ts';

/** Collects what the options and the script of a passing test asked for, but its runs did not do. */
export class Omissions {
  readonly #options: AnyOptions;
  readonly #ofRuns = new Set<string>();
  /** The faults of the options that began in some run. The repetitions of a step share one. */
  readonly #begun = new Set<Fault>();
  #hasWorkers = false;
  #workersSucceeded = false;
  #lostAnswers = 0;
  #lateAnswers = 0;
  #lateValues = 0;

  constructor(options: AnyOptions) {
    this.#options = options;
  }

  add(run: ScriptRun): void {
    this.#hasWorkers ||= run.workers?.hasWorkers === true;
    this.#workersSucceeded ||= (run.workers?.run.successes ?? 0) > 0;
    this.#lostAnswers += run.lostAnswers.count;
    this.#lateAnswers += run.lateAnswers.count;
    this.#lateValues += run.lateValues.count;
    for (const { fault } of run.begunSteps) this.#begun.add(fault);
    for (const sentence of [...run.withoutEffect, ...run.notAwaited, ...run.skips.warnings])
      this.#ofRuns.add(sentence);
    if (run.undecided !== null) this.#ofRuns.add(`a run with faults was undecided: ${run.undecided.message}`);
  }

  describe(): Set<string> {
    const { scenario, faults = [] } = this.#options;
    const sentences = new Set([
      ...(scenario === undefined ? [] : [...ignoredExpectations(scenario), ...this.#ignoredSteps(scenario)]),
      ...this.#ofRuns,
    ]);
    const why = this.#whyNoRandomFault();
    if (why !== null) sentences.add(`no random fault began in any seed: ${why}`);
    if (!this.#hasWorkers && !hasNodes(this.#options))
      sentences.add('nothing ran: pass the option `stateMachine`, or start a worker');
    if (this.#hasWorkers) {
      if (!this.#workersSucceeded)
        sentences.add('no call of a worker succeeded in any run: let the script sleep while they work');
      // The coverage shows whether the answers of workers had their faults.
      return sentences;
    }
    if (faults.some((name) => ['outage', 'slow-request', 'hung-request', 'error-response'].includes(name)))
      sentences.add(
        'only the requests of workers can have some of the `faults`, and the script started none',
      );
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

  #whyNoRandomFault(): string | null {
    const { scenario, replicas = 3 } = this.#options;
    const families = timedFaultsOf(this.#options);
    if (families.length === 0 || !hasNodes(this.#options)) return null;
    if (scenario !== undefined)
      return this.#hasWorkers ? null : 'the timeline of `scenario` replaces `faults`';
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
