import type { Envelope } from '../../../src/definition/base/envelope.ts';
import type { ShownCall } from '../../worlds/world/results/shown-call.ts';
import { withSandbox } from '../sandbox/sandbox.ts';
import { observeSources } from '../sandbox/state-machine/observe-sources.ts';
import { type Gap, undecidedFor } from '../search/gaps.ts';
import { Budget, GAP_SEARCH_FACTOR } from '../under-faults/budget.ts';
import { QueryErrors } from '../under-faults/calls/query-errors.ts';
import type { Call } from '../under-faults/cluster/calls.ts';
import { generatorsOf } from '../under-faults/definition.ts';
import { examineNewInstances } from '../under-faults/instance/new-instances.ts';
import { QueryWaits, Subject } from '../under-faults/instance/subject.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../under-faults/options.ts';
import { pausesFor, sequenceTrial } from '../under-faults/standalone/draw-trials.ts';
import { faultOf } from '../under-faults/standalone/run-trial.ts';
import { loadOf } from './background.ts';
import { isLoad } from './failure.ts';
import type { AnyOptions } from './options.ts';
import type { ScriptRun } from './script-run.ts';

/** The sequences of the longer search begin with at most this many of the script's commands. */
const SCRIPT_COMMANDS_MAX = 40;

/** Finds the handlers for which every call of the background load was refused or skipped. */
export class LoadGaps {
  readonly #options: AnyOptions;
  /** For each command, its last refusal, or null once it has succeeded. */
  readonly #refusals = new Map<string, string | null>();
  #queryErrors: QueryErrors | null = null;
  #scriptCommands: readonly unknown[] = [];

  constructor(options: AnyOptions) {
    this.#options = options;
  }

  /** Makes the instances of a subject report the errors of their queries. */
  watchQueries(subject: Subject): void {
    this.#queryErrors ??= new QueryErrors(subject);
    subject.queryErrors = this.#queryErrors;
  }

  add({ cluster, calls }: ScriptRun): void {
    const made = cluster.clients.calls;
    for (const [at, call] of made.entries()) this.#count(call, calls[at] as ShownCall);
    this.#scriptCommands = made
      .filter((call) => call.kind === 'command' && !isLoad(call) && call.response?.kind === 'answer')
      .slice(0, SCRIPT_COMMANDS_MAX)
      .map(({ value }) => value);
  }

  /** A script can assert that its call fails, so only the load's calls can leave a gap. */
  #count({ kind, value }: Call, shown: ShownCall): void {
    if (kind === 'query' && !isLoad(shown)) this.#queryErrors?.note(value, null);
    if (shown.outcome?.kind !== 'ok') return;
    const refusal = shown.outcome.text.startsWith('the refusal') ? shown.outcome.text : null;
    if (kind === 'query') this.#queryErrors?.note(value, refusal);
    else if (isLoad(shown) || refusal === null) this.#noteCommand(value, refusal);
  }

  /**
   * Returns a warning for each gap that only the shortness of the script has left.
   *
   * @throws TestUndecided if there is another gap.
   */
  async judge(seed: number): Promise<string[]> {
    const open = this.#open;
    const gaps = open.length === 0 ? [] : await this.#confirm(open, seed);
    if (gaps.length > 0)
      throw undecidedFor('simulate', gaps, seed, generatorsOf(this.#options)?.origins.advice);
    return open.map(
      ({ message }) => `${message}: let the script last longer, so that its load makes more calls`,
    );
  }

  /** The gaps so far that the options do not declare. */
  get #open(): Gap[] {
    const { commands, gaps = [] } = this.#options;
    if (commands === undefined) return [];
    return [
      ...[...this.#refusals].flatMap(([name, refusal]) =>
        refusal === null
          ? []
          : { name, message: `no call of ${name} succeeded, and the last got ${refusal}`, isByChance: true },
      ),
      ...(generatorsOf(this.#options)?.skipped() ?? []),
      ...(this.#queryErrors?.gaps() ?? []),
    ].filter(({ name }) => !gaps.includes(name));
  }

  /**
   * Returns the gaps that a longer search does not close either. A short script leaves its load few calls, so the load
   * continues without a cluster, from the states that the script's commands lead to.
   */
  async #confirm(found: Gap[], seed: number): Promise<Gap[]> {
    let gaps = found;
    const subject = new Subject(this.#options as UnderFaultsOptions<AnyStateMachine>);
    await withSandbox([observeSources], async () => {
      try {
        examineNewInstances(subject);
        this.watchQueries(subject);
        subject.omitsStacks = subject.isDefined;
        const count = GAP_SEARCH_FACTOR * new Budget({}, {}).sequences(subject.hasFiles);
        for (let number = 0; number < count && gaps.length > 0; number += 1) {
          await this.#runSequence(subject, seed, number);
          const open = this.#open;
          gaps = gaps.filter(({ name }) => open.some((gap) => gap.name === name));
        }
      } finally {
        await subject.releaseAll();
      }
    });
    return gaps;
  }

  /** Only counts the outcomes. A fault proves nothing here, because the script's commands may rely on the calls between them. */
  async #runSequence(subject: Subject, seed: number, number: number): Promise<void> {
    const drawn = sequenceTrial(loadOf(subject, this.#options), seed, number);
    const first = this.#scriptCommands.slice(0, number % (this.#scriptCommands.length + 1));
    await faultOf(subject, {
      seed: drawn.seed,
      commands: [...first, ...drawn.commands],
      pauses: [...pausesFor(first, drawn.seed), ...drawn.pauses],
      snapshotAfter: first.length + drawn.snapshotAfter,
      queries: drawn.queries,
      isScripted: true,
    }).catch((error) => {
      if (!(error instanceof QueryWaits)) throw error;
      subject.queriesWait = true;
    });
    const { accepted, handlers } = subject.coverage;
    if (!subject.isDefined && accepted > 0) this.#refusals.set('apply()', null);
    for (const [name, refusal] of handlers) if (refusal === null) this.#refusals.set(name, null);
  }

  #noteCommand(command: unknown, refusal: string | null): void {
    const name = generatorsOf(this.#options) === undefined ? 'apply()' : (command as Envelope)[1];
    if (this.#refusals.get(name) !== null) this.#refusals.set(name, refusal);
  }
}
