import type { DriverConnection } from '../../../../../src/sqlite/base/driver.ts';

type Callback = (...values: unknown[]) => unknown;

/**
 * The references from a driver's connections into a simulation. Native code holds a connection and its SQL functions
 * until its statements are garbage-collected, and the simulation holds those statements. The collector cannot see that
 * cycle, so every run would stay in memory.
 */
export class NativeReferences {
  readonly #slots: { callback: Callback | null }[] = [];

  /** Replaces the connection's `close`, and keeps track of the SQL functions that are defined on it. */
  adopt(connection: DriverConnection, close: () => void): DriverConnection {
    const define = connection.function.bind(connection);
    const defineReleasable = (name: unknown, options: unknown, implementation: unknown): unknown =>
      define(name as string, options as never, this.#releasable(implementation as Callback) as never);
    return Object.defineProperties(connection, {
      close: { value: this.#releasable(close) },
      function: { value: this.#releasable(defineReleasable) },
    });
  }

  /** Call it once the files are deleted. The collector may then finish closing a connection at any time. */
  release(): void {
    for (const slot of this.#slots.splice(0)) slot.callback = null;
  }

  #releasable(callback: Callback): Callback {
    const slot: { callback: Callback | null } = { callback };
    this.#slots.push(slot);
    const forward: Callback = (...values) => slot.callback?.(...values);
    // The drivers take the number of arguments from the function's length.
    return Object.defineProperty(forward, 'length', { value: callback.length });
  }
}
