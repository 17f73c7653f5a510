import { malformedCall } from '../../../../src/definition/base/refusals.ts';
import type { InputChecks, Validated } from '../../../../src/definition/replica/handlers/input-checks.ts';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import { currentEnvironment, type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { print } from '../../search/print.ts';

/** How the waits of a replica's schemas are simulated. */
export type SchemaWaits = Required<Pick<Environment, 'timerClock' | 'computer' | 'onResource'>>;

/**
 * Runs the schemas of one edition of a definition's code. A node awaits an asynchronous schema in virtual time, as a member does.
 * The checks repeat its calls without a node, and cannot wait, so they get the result that the schema last had for that input.
 */
export class SimulatedSchemas {
  readonly #results = new Map<string, () => Validated>();
  /** Present while a node is calling the state machine. */
  #waits: SchemaWaits | null = null;

  /** Makes a call of a node, in which schemas may begin. */
  ofNode<T>(waits: SchemaWaits, call: () => T): T {
    this.#waits = waits;
    try {
      return call();
    } finally {
      this.#waits = null;
    }
  }

  /** Called for each new cluster, so that no run depends on an earlier one. */
  clear(): void {
    this.#results.clear();
  }

  readonly surround: InputChecks['surround'] = (name, input, validate) =>
    this.#waits === null
      ? this.#repeat(name, input, validate)
      : this.#run(name, input, validate, this.#waits);

  #run(name: string, input: unknown, validate: () => Validated, waits: SchemaWaits): Validated {
    const { captureTimers: _, ...environment } = currentEnvironment() as Environment;
    const result = withEnvironment({ ...environment, ...waits }, validate);
    if (!isPromiseLike(result)) return result;
    const key = print([name, input]);
    return Promise.resolve(result).then(
      (validation) => {
        this.#results.set(key, () => validation);
        return validation;
      },
      (error: unknown) => {
        const rethrow = (): never => {
          throw error;
        };
        this.#results.set(key, rethrow);
        return rethrow();
      },
    );
  }

  /** A call that no node has checked has no outcome to compare, so every instance refuses it alike. */
  #repeat(name: string, input: unknown, validate: () => Validated): Validated {
    const recorded = this.#results.size > 0 ? this.#results.get(print([name, input])) : undefined;
    const result = (recorded ?? validate)();
    if (!isPromiseLike(result)) return result;
    result.then(undefined, () => {});
    throw malformedCall();
  }
}
