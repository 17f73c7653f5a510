/**
 * Receives the result or error of a call such as `propose`, exactly once. The node invokes these methods
 * synchronously in the middle of its own processing, so they must be fast and must not throw.
 */
export interface Caller<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/** A `Caller` that exposes the outcome as a promise. */
export class AwaitingCaller<T> implements Caller<T> {
  resolve: (value: T) => void = noop;
  reject: (error: unknown) => void = noop;
  readonly promise = new Promise<T>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
}

/** Passes the outcome of a promise to `caller` once the promise settles. */
export function settleFromPromise<T>(caller: Caller<T>, outcome: Promise<T>): void {
  outcome.then(
    (value) => caller.resolve(value),
    (error: unknown) => caller.reject(error),
  );
}

const noop = (): void => {};
