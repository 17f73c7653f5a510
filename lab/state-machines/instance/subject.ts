import type { CommandCodec } from '../../../src/common/codec/command-codec.ts';
import { msgpackCodec, userCodec } from '../../../src/common/codec/command-codec.ts';
import { InvalidOptions } from '../../../src/common/errors.ts';
import {
  type ApplyMeta,
  hooks,
  type RestoreMeta,
  type StateMachineHooks,
  type VersionRange,
} from '../../../src/node/state-machine.ts';
import { validateVersioning } from '../../../src/node/versions/support.ts';
import { isPromiseLike } from '../../../src/platform/promise-like.ts';
import { formatValue } from '../../../src/raft/option-validation.ts';
import type { AnyStateMachine, UnderFaultsOptions } from '../options.ts';
import { type Environment, withEnvironment } from './environment.ts';
import { ExternalState } from './external-state.ts';
import { print } from './print.ts';

/** The user's state machine with its command, query and result types erased. */
export interface UntypedStateMachine {
  apply(command: unknown, meta: ApplyMeta): unknown;
  query(query: unknown): unknown;
  snapshot?(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  restore?(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): unknown;
  readonly [hooks]?: StateMachineHooks;
}

/** Which of the user's state machines an instance runs: the option `previous`, or `stateMachine`. */
export type Code = 'previous' | 'new';

export function versionsOf(machine: UntypedStateMachine): VersionRange {
  return machine[hooks]?.versions ?? { min: 1, max: 1 };
}

/** The state machine under test: how to create instances of it, and which properties they must satisfy. */
export class Subject {
  readonly codec: CommandCodec<unknown>;
  readonly hasPrevious: boolean;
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
    this.hasPrevious = options.previous !== undefined;
    const { codec } = options;
    this.codec = codec === undefined ? msgpackCodec() : userCodec('codec', codec as CommandCodec<unknown>);
  }

  make(environment: Environment, code: Code = 'new'): UntypedStateMachine {
    const option = code === 'new' ? 'stateMachine' : 'previous';
    const machine: unknown = withEnvironment(environment, () => this.#options[option]?.());
    const { apply, query } = (machine ?? {}) as Partial<UntypedStateMachine>;
    if (typeof apply !== 'function' || typeof query !== 'function') {
      const found = isPromiseLike(machine) ? 'a promise' : formatValue(machine);
      throw new InvalidOptions([
        `${option}: expected the function to return an object with apply() and query(), found ${found}`,
      ]);
    }
    const problems = validateVersioning({ stateMachine: machine });
    if (this.#options.model !== undefined && (machine as UntypedStateMachine)[hooks]?.timers !== undefined)
      problems.push('model: a model receives only commands, so it cannot follow a state machine with timers');
    if (problems.length === 0) return machine as UntypedStateMachine;
    throw new InvalidOptions(problems.map((problem) => problem.replace(/^stateMachine/, option)));
  }

  /** The active version before and after the upgrade. Without previous code, it begins at the lowest version. */
  get versions(): { readonly before: number; readonly after: number } {
    if (this.#versions === null) throw new Error('call compareVersions() before reading versions');
    return this.#versions;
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
    if (before >= min && before <= max) return;
    throw new InvalidOptions([
      `stateMachine: expected support for version ${before}, the latest of \`previous\`, found the versions ${min} to ${max}`,
    ]);
  }

  /** Decodes a command from a copy of its bytes, so that the state machine cannot change the original. */
  decode(bytes: Uint8Array): unknown {
    return this.codec.decode(Buffer.from(bytes));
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
    if (this.#options.state !== undefined) return;
    const others = this.stateOf(other);
    for (const [name, text] of this.stateOf(one)) if (others.get(name) !== text) this.ignoreField(name);
  }

  /**
   * Excludes a replica-specific field of the state machine from later comparisons between instances.
   *
   * @returns False if the user selected the state to compare with the `state` option, in which case nothing
   *   is excluded.
   */
  ignoreField(field: string): boolean {
    if (this.#options.state !== undefined) return false;
    this.#ignoredFields.add(field);
    return true;
  }

  /** Returns the comparable state of an instance as text, keyed by field name. */
  stateOf(
    machine: UntypedStateMachine,
    toText: (value: unknown) => string = print,
  ): ReadonlyMap<string, string> {
    const { state } = this.#options;
    if (state !== undefined)
      return new Map([['the result of `state`', toText(state(machine as AnyStateMachine))]]);
    const fields = Object.entries(machine).filter(
      ([name, value]) =>
        value !== undefined && typeof value !== 'function' && !this.#ignoredFields.has(`\`${name}\``),
    );
    return new Map(fields.map(([name, value]) => [`\`${name}\``, toText(value)]));
  }

  /**
   * Evaluates the user's invariant. Returns null if it holds, or else a message that describes the violation.
   */
  checkInvariant(machine: UntypedStateMachine): string | null {
    const { invariant } = this.#options;
    if (invariant === undefined) return null;
    let answer: unknown;
    try {
      answer = invariant(machine as AnyStateMachine);
    } catch (error) {
      return `the invariant is broken: ${error instanceof Error ? error.message : String(error)}`;
    }
    if (isPromiseLike(answer)) {
      throw new TypeError('invariant: the function returned a promise, but must be synchronous');
    }
    return answer === false ? 'the invariant is broken' : null;
  }
}
