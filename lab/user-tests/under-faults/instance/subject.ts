import type { CommandCodec } from '../../../../src/common/codec/command-codec.ts';
import { msgpackCodec, userCodec } from '../../../../src/common/codec/command-codec.ts';
import { InvalidOptions } from '../../../../src/common/errors.ts';
import { type Envelope, NAME_PATTERN } from '../../../../src/definition/base/envelope.ts';
import { hooks } from '../../../../src/node/base/state-machine.ts';
import { pluginOf } from '../../../../src/node/runtime/plugin.ts';
import { validateVersioning } from '../../../../src/node/versions/support.ts';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import { formatValue } from '../../../../src/raft/option-validation.ts';
import { unreadablePartOf } from '../../../support/revealed.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { gapAdvice } from '../../search/gaps.ts';
import { print, printedAsCall, printField, printingOriginIf } from '../../search/print.ts';
import { AnswerTexts } from '../calls/answer-texts.ts';
import type { QueryErrors } from '../calls/query-errors.ts';
import { type Outcome, textOf } from '../cluster/calls.ts';
import type { Committed } from '../committed.ts';
import { generatorsOf } from '../definition.ts';
import { Directories } from '../disk/directories.ts';
import type { DirectoryImage } from '../disk/directory-image.ts';
import { FaultFound } from '../fault.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../options.ts';
import { describeLateTimer } from '../timers/late-timer.ts';
import type { Coverage } from '../warnings.ts';
import { CreatedMachine } from './created-machine.ts';
import { ExternalState } from './external-state.ts';
import { atDate, type DatedMachine, describeInvariantDate } from './handler-date.ts';
import { PreviousTables } from './previous-tables.ts';
import { settled } from './settle.ts';
import { SimulatedSchemas } from './simulated-schemas.ts';
import { failUnreadable, type UnreadableResult } from './unreadable-result.ts';
import { hasTimers, internalsOf, type UntypedStateMachine, versionsOf } from './untyped-machine.ts';
import { UseLog } from './uses.ts';

/** Which of the user's state machines an instance runs: the option `previous`, or `stateMachine`. */
export type Code = 'previous' | 'new';

/** Thrown when the first query waits, so that the test can find out what it waits for, and then start again. */
export class QueryWaits extends Error {
  readonly query: unknown;
  constructor(query: unknown) {
    super('a query waits');
    this.query = query;
  }
}

/** The facts about a state machine that the cases without a cluster find, and that the checks of a cluster need. */
export interface Traits {
  readonly queriesWait: boolean | null;
  readonly hasSimulatedDates: boolean;
  readonly ignoredFields: readonly string[];
}

/** The state machine under test: how to create instances of it, and which properties they must satisfy. */
export class Subject {
  readonly codec: CommandCodec<unknown>;
  readonly hasPrevious: boolean;
  readonly hasModel: boolean;
  readonly uses: UseLog;
  /** The option `gaps`. */
  readonly gaps: readonly string[];
  /** Null without an invariant. */
  readonly previousTables: PreviousTables | null;
  /** The likely mistakes of a definition's handlers in the current case, by the name of their timer or table. */
  readonly #slips = new Map<string, string>();
  #unreadable: UnreadableResult | null = null;
  readonly coverage: Coverage = {
    accepted: 0,
    refused: 0,
    handlers: new Map(),
    crashedChanges: 0,
    resumes: 0,
    waitsInVain: false,
  };
  /** The size of the commands, results and states that the cases without a cluster have met, as a measure of their work. */
  bytesHandled = 0;
  /** Whether the new code has the hook `persistence`. It is known once an instance has been made. */
  isPersistent = false;
  /** Whether the new code comes from a definition. */
  isDefined = false;
  /** Whether the new code is a definition with `replicate: 'writes'`. */
  logsWrites = false;
  /** The manifest under which such a definition replays commands until its activation, if the previous code does so. */
  replayedManifest: string | null = null;
  /** Whether the new code calls `replicaDirectory()`. */
  hasFiles = false;
  /** Whether pending queries wait for later commands rather than for I/O. Null until a query is pending. */
  queriesWait: boolean | null = null;
  /** Null during the final checks of `simulate`, which repeat a script's queries on states that they never met. */
  queryErrors: QueryErrors | null = null;
  /** Whether the errors of new instances get no stack. See `quickFaultOf`. */
  omitsStacks = false;
  /** Whether the invariant has failed in a run with timers. Only then is it also evaluated before each timer. */
  seeksCulprit = false;
  /** Whether a replayed handler has read its stamp, or an input's function the clock. The rows can then hold simulated dates. */
  hasSimulatedDates = false;
  /** Whether the state machine has timers. See confirm-invariant.ts. */
  hasTimers = false;
  /** Whether the standalone run in progress stops the time at the deadlines of timers. */
  stopsAtTimers = false;
  /** Whether the standalone run in progress leaves the invariant out. */
  skipsInvariant = false;
  /** See the field of `Trial`. It is set while such a case runs. */
  committed: Committed | null = null;
  /** Whether the invariant has read the simulated date in its last evaluation. */
  hasInvariantReadDate = false;
  /** The index before the first command of a standalone run. A stored position cannot have the index 0. */
  startIndex = 0;
  readonly #answerTexts = new AnswerTexts();
  readonly #directories = new Directories();
  /** The state machines that have files. */
  readonly schemas: Record<Code, SimulatedSchemas> = {
    new: new SimulatedSchemas(),
    previous: new SimulatedSchemas(),
  };
  readonly #unreleased = new Set<CreatedMachine>();
  #versions: { readonly before: number; readonly after: number } | null = null;
  readonly #options: UnderFaultsOptions<AnyStateMachine>;
  /**
   * The fields that may differ between replicas, such as a creation time, an instance number or a count of
   * snapshots written.
   */
  readonly #ignoredFields = new Set<string>();
  #externalState: ExternalState | null = null;

  constructor(options: UnderFaultsOptions<AnyStateMachine>) {
    this.#options = options;
    this.gaps = options.gaps ?? [];
    this.uses = new UseLog(this.gaps);
    this.previousTables = options.invariant === undefined ? null : new PreviousTables();
    this.hasPrevious = options.previous !== undefined;
    this.hasModel = options.model !== undefined;
    const { codec } = options;
    this.codec = codec === undefined ? msgpackCodec() : userCodec('codec', codec as CommandCodec<unknown>);
  }

  /** @param image - The content of the state machine's directory, if it asks for one. */
  make(environment: Environment, code: Code, image: DirectoryImage): CreatedMachine {
    const option = code === 'new' ? 'stateMachine' : 'previous';
    const { created: machine, directory } = this.#directories.provide(image, (): unknown =>
      withEnvironment(environment, () => this.#options[option]?.()),
    );
    const { apply, query } = (machine ?? {}) as Partial<UntypedStateMachine>;
    if (typeof apply !== 'function' || typeof query !== 'function') {
      const found = isPromiseLike(machine) ? 'a promise' : formatValue(machine);
      throw new InvalidOptions([
        `${option}: expected the function to return an object with apply() and query(), found ${found}`,
      ]);
    }
    pluginOf((machine as UntypedStateMachine)[hooks])?.migrations?.forgetHistory?.();
    const created = new CreatedMachine(machine as UntypedStateMachine, directory, environment);
    if (directory !== null) this.#unreleased.add(created);
    if (created.isPersistent) this.startIndex = 1;
    this.#watchForSlips(created.machine, code);
    this.#prepareSchemas(created.machine, code);
    if (code === 'new') [this.isPersistent, this.hasFiles] = [created.isPersistent, directory !== null];
    if (code === 'new') this.isDefined = internalsOf(created.machine) !== undefined;
    const problems = validateVersioning({ stateMachine: machine });
    // The test discards and overwrites the state, so it must never open files that are kept elsewhere.
    if (created.isPersistent && directory === null)
      problems.push(
        `${option}: a persistent state machine must keep its files in replicaDirectory(); call it in this function`,
      );
    if (this.hasModel && created.machine[hooks]?.timers !== undefined)
      problems.push('model: a model receives only commands, so it cannot follow a state machine with timers');
    if (problems.length === 0) return created;
    throw new InvalidOptions(problems.map((problem) => problem.replace(/^stateMachine/, option)));
  }

  /** A generated call carries the output of an asynchronous schema, because an instance without a node cannot await one. */
  #prepareSchemas(machine: UntypedStateMachine, code: Code): void {
    const inputs = internalsOf(machine)?.inputs;
    if (inputs === undefined) return;
    inputs.trustsOutputs = () => true;
    inputs.surround = this.schemas[code].surround;
  }

  #watchForSlips(machine: UntypedStateMachine, code: Code): void {
    const internals = internalsOf(machine);
    if (internals === undefined) return;
    // The deploy may be the fix for a slip of the previous code.
    internals.slips.reportTo((warning, name) => {
      if (code === 'new' && !this.gaps.includes(name)) this.#slips.set(name, warning);
    });
    internals.database.watchesEveryMigration = true;
  }

  /** Shrinking needs each test case to fail only for its own uses and slips. */
  beginCase(): void {
    this.uses.clear();
    this.#slips.clear();
    this.#unreadable = null;
  }

  /** @throws FaultFound if the case has used something that can differ between servers, has returned what cannot be compared, or has made a slip. */
  endCase(): void {
    this.uses.check();
    if (this.#unreadable !== null) failUnreadable(this.#unreadable);
    if (this.#slips.size === 0) return;
    throw new FaultFound({
      kind: 'mistake',
      message: `${[...this.#slips.values()].join('. ')}. ${gapAdvice([...this.#slips.keys()])}`,
    });
  }

  async release(created: CreatedMachine): Promise<void> {
    await created.release();
    this.#unreleased.delete(created);
  }

  /** Closes every state machine that has files, and removes all directories. */
  async releaseAll(): Promise<void> {
    await Promise.all([...this.#unreleased].map((created) => this.release(created)));
    this.#directories.removeAll();
  }

  /**
   * Returns whether a query of a state machine in memory may stay pending.
   *
   * @throws QueryWaits if that is not known yet.
   */
  acceptsWaiting(query: unknown): boolean {
    if (this.queriesWait === null) throw new QueryWaits(query);
    return this.queriesWait;
  }

  /** The active version before and after the upgrade. Without previous code, it begins at the lowest version. */
  get versions(): { readonly before: number; readonly after: number } {
    if (this.#versions === null) throw new Error('call compareVersions() before reading versions');
    return this.#versions;
  }

  /**
   * Whether the callers with the previous schemas end with the deploy. Replayed commands branch on the new version, which
   * is activated once no such caller is left.
   */
  get outlivesOldCallers(): boolean {
    return !this.logsWrites && this.versions.before < this.versions.after;
  }

  get traits(): Traits {
    const { queriesWait, hasSimulatedDates } = this;
    return { queriesWait, hasSimulatedDates, ignoredFields: [...this.#ignoredFields] };
  }

  /** Takes over the traits from a search in another process. */
  adopt({ queriesWait, hasSimulatedDates, ignoredFields }: Traits): void {
    this.queriesWait = queriesWait;
    this.hasSimulatedDates = hasSimulatedDates;
    for (const field of ignoredFields) this.ignoreField(field);
  }

  readonly onSimulatedDate = (): void => {
    this.hasSimulatedDates = true;
  };

  /** Begins a message about code that is not the new one at its latest version. */
  contextOf(code: Code, version: number): string {
    if (code === 'previous') return 'in the previous code, ';
    return version < this.versions.after ? `before the activation of version ${this.versions.after}, ` : '';
  }

  /**
   * Reads the versions of the new code and, given two instances of it, those of the previous code.
   *
   * @throws InvalidOptions if the new code cannot replace the previous code.
   */
  compareVersions(machine: UntypedStateMachine, [previous, another]: readonly UntypedStateMachine[]): void {
    if (previous !== undefined && previous === another)
      throw new InvalidOptions([
        'previous: the function returned the same object twice; it must create a new instance',
      ]);
    const { min, max } = versionsOf(machine);
    const before = previous === undefined ? min : versionsOf(previous).max;
    this.#versions = { before, after: max };
    this.hasTimers = hasTimers(machine);
    this.logsWrites = internalsOf(machine)?.evaluation !== undefined;
    const deployed = previous && internalsOf(previous);
    if (this.logsWrites && deployed?.evaluation === undefined)
      this.replayedManifest = deployed?.manifestOf(before) ?? null;
    if (before >= min && before <= max) return;
    throw new InvalidOptions([
      `stateMachine: expected support for version ${before}, the latest of \`previous\`, found the versions ${min} to ${max}`,
    ]);
  }

  /** Decodes a command from a copy of its bytes, so that the state machine cannot change the original. */
  decode(bytes: Uint8Array): unknown {
    return this.asCall(this.codec.decode(Buffer.from(bytes)));
  }

  /** Makes a failure show a copy of a command or query as it shows the original. */
  readonly asCall = (value: unknown): unknown => {
    if (!this.isDefined) return value;
    const isDrawn = (this.#options.commands ?? this.#options.queries) !== undefined;
    return printingOriginIf(
      isDrawn ? generatorsOf(this.#options)?.origins.isRead : undefined,
      printedAsCall(value),
    );
  };

  textOf(answer: unknown): string {
    return this.isDefined ? this.#answerTexts.of(answer) : textOf(answer);
  }

  /** Makes the case fail if a result has a part that cannot be read, because any two such parts have the same `text`. */
  noteUnreadable(source: string, result: unknown, text: string): void {
    const name = unreadablePartOf(result, text);
    if (name !== null && !this.gaps.includes(name)) this.#unreadable ??= { source, name };
  }

  /** Counts the outcome of a command in `coverage`. */
  count(bytes: Uint8Array, { kind, text, value }: Outcome): void {
    const { coverage } = this;
    this.bytesHandled += bytes.length + text.length;
    coverage[kind === 'result' ? 'accepted' : 'refused'] += 1;
    // A retired command is generated for the sake of the previous version.
    if (!this.isDefined || (kind === 'refusal' && Object(value).reason === 'unknown-command')) return;
    const [, name] = this.decode(bytes) as Envelope;
    // The calls of workers and leases have other names, and are no handlers of the user's.
    if (NAME_PATTERN.test(name) && coverage.handlers.get(name) !== null)
      coverage.handlers.set(name, kind === 'result' ? null : text);
  }

  makeModel(): { apply(command: unknown): unknown } | null {
    return (this.#options.model?.() as { apply(command: unknown): unknown } | undefined) ?? null;
  }

  /**
   * The objects outside the state machine that all of its instances can reach, such as module variables. They
   * are watched to detect side effects of `apply`.
   */
  get externalState(): ExternalState {
    if (this.#externalState === null)
      throw new Error('call compareNewInstances() before reading externalState');
    return this.#externalState;
  }

  /**
   * Compares two newly created instances of the state machine. Objects that both refer to are watched from
   * then on for side effects of `apply`. Fields in which they already differ are specific to a replica, and
   * are ignored in later comparisons.
   */
  compareNewInstances(one: UntypedStateMachine, other: UntypedStateMachine): void {
    if (one === other) {
      throw new TypeError(
        'stateMachine: the function returned the same object twice; it must create a new instance for each replica and each restart',
      );
    }
    this.#externalState = new ExternalState(one, other);
    if (this.#options.state === undefined) this.ignoreChangedFields(this.stateOf(one), other);
  }

  ignoreChangedFields(before: ReadonlyMap<string, string>, machine: UntypedStateMachine): void {
    const after = this.stateOf(machine);
    for (const [name, text] of before) if (after.get(name) !== text) this.ignoreField(name);
  }

  /**
   * Excludes a replica-specific field of the state machine from later comparisons between instances.
   *
   * @returns False if the user selected the state to compare with the `state` option, in which case nothing
   *   is excluded.
   */
  ignoreField(field: string): boolean {
    if (this.#options.state !== undefined || this.isDefined) return false;
    this.#ignoredFields.add(field);
    return true;
  }

  /**
   * Returns the comparable state of an instance as text, keyed by field name. The fields of a persistent state
   * machine are handles and buffers, so they are not compared.
   */
  stateOf(
    machine: UntypedStateMachine,
    toText: (value: unknown) => string = this.#options.state === undefined ? printField : print,
  ): ReadonlyMap<string, string> {
    const { state } = this.#options;
    if (state !== undefined) {
      const selected = state(machine as AnyStateMachine);
      const text = toText(selected);
      this.noteUnreadable('`state`', selected, text);
      return new Map([['the result of `state`', text]]);
    }
    if (machine[hooks]?.persistence !== undefined) return new Map();
    const tables = internalsOf(machine)?.database.filled();
    if (tables !== undefined)
      return new Map(
        tables.map(({ name, size, content }) => [`the table \`${name}\``, `${size} ${content.hash}`]),
      );
    const fields = Object.entries(machine).filter(
      ([name, value]) =>
        value !== undefined && typeof value !== 'function' && !this.#ignoredFields.has(`\`${name}\``),
    );
    const constants = this.#externalState?.constants;
    return new Map(
      fields.map(([name, value]) => [`\`${name}\``, constants?.textOf(value, toText) ?? toText(value)]),
    );
  }

  /**
   * Evaluates the user's invariant. Returns null if it holds, or else a message that describes the violation.
   */
  checkInvariant(state: DatedMachine): string | null {
    const answer = this.#evaluateInvariant(state);
    if (!isPromiseLike(answer)) return answer;
    throw new TypeError('invariant: the function returned a promise, but must be synchronous');
  }

  /** Like `checkInvariant`, but the invariant of a persistent state machine may be asynchronous. */
  async awaitInvariant(state: DatedMachine): Promise<string | null> {
    if (state.machine[hooks]?.persistence === undefined) return this.checkInvariant(state);
    return settled(this.#evaluateInvariant(state), 'the invariant', true);
  }

  #evaluateInvariant(state: DatedMachine): string | null | Promise<string | null> {
    if (this.#options.invariant === undefined || this.skipsInvariant) return null;
    let readMs: number | undefined;
    this.hasInvariantReadDate = false;
    const onRead = (dateMs: number): void => {
      readMs = dateMs;
      this.hasInvariantReadDate = true;
    };
    const circumstances = (): string => describeInvariantDate(readMs) + this.#describeLateness(state);
    const verdict = (answer: unknown): string | null =>
      answer === false ? `the invariant is broken${circumstances()}` : null;
    const onError = (error: unknown): string =>
      `the invariant is broken: ${error instanceof Error ? error.message : String(error)}${circumstances()}`;
    try {
      const { machine } = state;
      const given = this.#options.invariant as (...parameters: unknown[]) => unknown;
      const invariant = (): unknown =>
        this.isDefined ? given(machine, this.previousTables?.of(machine)) : given(machine);
      const answer = atDate(state.dateMs, invariant, onRead);
      return isPromiseLike(answer) ? Promise.resolve(answer).then(verdict, onError) : verdict(answer);
    } catch (error) {
      return onError(error);
    }
  }

  #describeLateness({ lateTimer }: DatedMachine): string {
    if (!lateTimer || !this.hasInvariantReadDate) return '';
    return ` (${describeLateTimer(lateTimer, this.isDefined)}, because the test stops the time for only so many timers)`;
  }
}
