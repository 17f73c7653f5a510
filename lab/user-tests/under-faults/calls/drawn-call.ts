// A definition's arbitraries yield envelopes where they can, so that fast-check can filter out the invalid ones. The calls
// that are not complete when they are drawn get their envelope here, just before they are made.
import { CommandRefused, InvalidOptions } from '../../../../src/common/errors.ts';
import type { Database } from '../../../../src/definition/tables/database.ts';
import { digestOf } from '../../../../src/definition/tables/snapshot.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { copyCall, printedAs } from '../../search/print.ts';
import { atDate } from '../instance/handler-date.ts';
import { PENDING, settledWithin } from '../instance/settle.ts';
import { internalsOf, type UntypedStateMachine } from '../instance/untyped-machine.ts';

/** Takes the place of a call that is not to be made. */
export const SKIPPED: unique symbol = Symbol('skipped');

/** The real time after which an asynchronous schema counts as stuck. */
const SCHEMA_WITHIN_MS = 5_000;

/** The handler of a deferred call. */
export interface CallSource {
  /** The option that generates the calls, such as `commands.move`. */
  readonly option: string;
  readonly name: string;
  /** Called with the reason why a call is skipped, or with null if it is made. */
  readonly onResolved: (whySkipped: string | null) => void;
}

/** The state in which a call is about to be made. */
export interface Situation {
  readonly machine: UntypedStateMachine;
  /** The date that the handler will see, and so the input's function too. */
  readonly dateMs: number;
  readonly onDateRead: () => void;
  /** The user writes an input's function for the latest tables and rows, so it may throw on earlier ones. */
  readonly mayHaveOldRows: boolean;
  readonly hasOldCallers: boolean;
}

/** The deferred call from which an envelope was made. */
const origins = new WeakMap<object, DeferredCall>();
/** For an envelope from the previous schema, the one from the current schema, or `SKIPPED` if that refuses the input. */
const currentForms = new WeakMap<object, unknown>();

/** A call whose input is a function of the tables, or whose schema is asynchronous. */
export class DeferredCall {
  readonly source: CallSource;
  readonly input: unknown;
  readonly #callFor: (input: unknown) => unknown;
  /**
   * The checks repeat each sequence. A function that ran again could have effects that are blamed on a handler.
   * The key is the digest of the tables, and also the date if the function has read it.
   */
  readonly #calls = new Map<string, unknown>();

  /** @param callFor - Returns an envelope or a `CommandRefused`, or a promise of either. */
  constructor(source: CallSource, input: unknown, callFor: (input: unknown) => unknown) {
    this.source = source;
    this.input = input;
    this.#callFor = callFor;
  }

  /** Returns an envelope or `SKIPPED`, or a promise of either. */
  resolve({ machine, dateMs, onDateRead, mayHaveOldRows }: Situation): unknown {
    const database = internalsOf(machine)?.database as Database;
    const isFunction = typeof this.input === 'function';
    let key = isFunction ? digestOf(database) : '';
    const datedKey = `${key} ${dateMs}`;
    const onRead = (): void => {
      key = datedKey;
      onDateRead();
    };
    if (this.#calls.has(datedKey)) key = datedKey;
    const call =
      this.#calls.get(key) ??
      atDate(isFunction ? dateMs : null, () => this.#callOn(database, mayHaveOldRows), onRead);
    if (call === null) return SKIPPED;
    this.#calls.set(key, call);
    return andThen(call, (made) => this.#accepted(made));
  }

  /** Returns null if the function has failed on old rows. */
  #callOn({ tables }: Database, mayHaveOldRows: boolean): unknown {
    let { input } = this;
    try {
      if (typeof input === 'function') input = skippedIfUndefined(input(tables));
    } catch (error) {
      if (mayHaveOldRows) {
        this.source.onResolved(`its function threw ${String(error)}`);
        return null;
      }
      throw new InvalidOptions([
        `${this.source.option}: the function threw ${String(error)}${atSiteOf(error)}. It may only read, and returns undefined to skip a call`,
      ]);
    }
    if (input instanceof Promise) {
      input.catch(() => {});
      throw new InvalidOptions([
        `${this.source.option}: the function returned a promise. Make it synchronous`,
      ]);
    }
    const call = input === SKIPPED ? input : this.#callFor(input);
    return call instanceof Promise ? this.#inTime(call) : call;
  }

  async #inTime(validation: Promise<unknown>): Promise<unknown> {
    const call = await settledWithin(validation, SCHEMA_WITHIN_MS);
    if (call !== PENDING) return call;
    throw new InvalidOptions([
      `${this.source.option}: the schema did not settle within ${SCHEMA_WITHIN_MS / 1000} s`,
    ]);
  }

  #accepted(call: unknown): unknown {
    if (!Array.isArray(call)) {
      this.source.onResolved(
        call instanceof CommandRefused
          ? `its last input was invalid (${call.message})`
          : 'its function returned undefined',
      );
      return SKIPPED;
    }
    this.source.onResolved(null);
    return this.made(call);
  }

  /** Notes that this call has become the envelope `call`. */
  protected made(call: readonly unknown[]): unknown {
    for (const form of [call, fromCurrentCaller(call)]) if (Array.isArray(form)) origins.set(form, this);
    printedAs(this, call);
    return call;
  }
}

/**
 * Returns a drawn command or query as it travels, or `SKIPPED`. The result is a promise only if a schema is asynchronous.
 * A call from another run is resolved again, because the ids of that run may have been random.
 *
 * @throws InvalidOptions if the input's function throws, or is asynchronous.
 */
export function resolveCall(drawn: unknown, situation: Situation): unknown {
  const deferred = drawn instanceof DeferredCall ? drawn : origins.get(drawn as object);
  const call = deferred === undefined ? drawn : deferred.resolve(situation);
  return situation.hasOldCallers ? call : andThen(call, fromCurrentCaller);
}

/** Returns a copy of an envelope that `resolveCall` does not resolve again. */
export function asResolved(call: unknown): unknown {
  if (!origins.has(call as object)) return call;
  const copy = copyCall(call as unknown[]);
  if (currentForms.has(call as object)) currentForms.set(copy, currentForms.get(call as object));
  return copy;
}

/** @param current - The result of the current schema for the same input. */
export function markAsOld(call: object, current: unknown): void {
  currentForms.set(call, current instanceof CommandRefused ? SKIPPED : current);
}

/** Returns the call that a caller with the current schema makes for the same input, or `SKIPPED`. */
export function fromCurrentCaller(call: unknown): unknown {
  return currentForms.get(call as object) ?? call;
}

function skippedIfUndefined(input: unknown): unknown {
  return input === undefined ? SKIPPED : input;
}

export function andThen(value: unknown, next: (value: unknown) => unknown): unknown {
  return value instanceof Promise ? value.then(next) : next(value);
}
