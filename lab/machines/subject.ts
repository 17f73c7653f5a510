import { isPromiseLike } from '../../src/doors/promise-like.ts';
import { msgpackCodec, userCodec } from '../../src/node/command-codec.ts';
import { InvalidOptions } from '../../src/node/errors.ts';
import type { CommandCodec } from '../../src/node/state-machine.ts';
import { shown } from '../../src/raft/option-mistakes.ts';
import type { AnyStateMachine, UnderFaultsOptions } from './options.ts';
import { Outside } from './outside.ts';
import { print } from './print.ts';
import type { Surroundings } from './surroundings.ts';
import { within } from './surroundings.ts';

/** A state machine as the lab handles it, whatever its types are. */
export interface Handled {
  apply(command: unknown, meta: { readonly index: number; readonly term: number }): unknown;
  query(query: unknown): unknown;
  snapshot?(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  restore?(chunks: AsyncIterable<Uint8Array>): unknown;
}

/** What is tried: how to make one, and what has to hold of it. */
export class Subject {
  readonly codec: CommandCodec<unknown>;
  readonly #options: UnderFaultsOptions<AnyStateMachine>;
  /** When one was made, its number, how many snapshots it wrote: no replica has to agree on those. */
  readonly #ownFields = new Set<string>();
  #outside: Outside | null = null;

  constructor(options: UnderFaultsOptions<AnyStateMachine>) {
    this.#options = options;
    const { codec } = options;
    this.codec = codec === undefined ? msgpackCodec() : userCodec('codec', codec as CommandCodec<unknown>);
  }

  make(surroundings: Surroundings): Handled {
    const machine: unknown = within(surroundings, () => this.#options.stateMachine());
    const { apply, query } = (machine ?? {}) as Partial<Handled>;
    if (typeof apply === 'function' && typeof query === 'function') return machine as Handled;
    const found = isPromiseLike(machine) ? 'a promise' : shown(machine);
    throw new InvalidOptions([
      `stateMachine: expected to get an object with apply() and query(), found ${found}`,
    ]);
  }

  makeModel(): { apply(command: unknown): unknown } | null {
    return (this.#options.model?.() as { apply(command: unknown): unknown } | undefined) ?? null;
  }

  /** What all state machines share, however many are made. */
  get outside(): Outside {
    if (this.#outside === null) throw new Error('two new state machines were not compared yet');
    return this.#outside;
  }

  /** Fields in which these two differ need not be equal from now on. */
  compareNew(one: Handled, other: Handled): void {
    if (one === other) {
      throw new TypeError(
        'stateMachine: it gave the same object twice; each replica, and each start of one, needs its own',
      );
    }
    this.#outside = new Outside(one, other);
    if (this.#options.state !== undefined) return;
    const others = this.stateOf(other);
    for (const [name, text] of this.stateOf(one)) if (others.get(name) !== text) this.setAside(name);
  }

  /** This field tells something of one replica, and need not be equal any more. @returns false for what `state` gives. */
  setAside(field: string): boolean {
    if (this.#options.state !== undefined) return false;
    this.#ownFields.add(field);
    return true;
  }

  /** By the names of its fields. */
  stateOf(machine: Handled, toText: (value: unknown) => string = print): ReadonlyMap<string, string> {
    const { state } = this.#options;
    if (state !== undefined)
      return new Map([['what `state` gives', toText(state(machine as AnyStateMachine))]]);
    const fields = Object.entries(machine).filter(
      ([name, value]) =>
        value !== undefined && typeof value !== 'function' && !this.#ownFields.has(`\`${name}\``),
    );
    return new Map(fields.map(([name, value]) => [`\`${name}\``, toText(value)]));
  }

  /** null when the invariant holds, else what is said of it. */
  broken(machine: Handled): string | null {
    const { invariant } = this.#options;
    if (invariant === undefined) return null;
    let answer: unknown;
    try {
      answer = invariant(machine as AnyStateMachine);
    } catch (error) {
      return `the invariant is broken: ${error instanceof Error ? error.message : String(error)}`;
    }
    if (isPromiseLike(answer)) {
      throw new TypeError('invariant: it gave a promise, and has to say at once whether it holds');
    }
    return answer === false ? 'the invariant is broken' : null;
  }
}
