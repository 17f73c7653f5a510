/** Hears what came of a call, once. Whoever tells it is in the midst of their own work: it must neither throw nor take long. */
export interface Caller<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/** One who waits for a promise. */
export class AwaitingCaller<T> implements Caller<T> {
  resolve: (value: T) => void = notYet;
  reject: (error: unknown) => void = notYet;
  readonly promise = new Promise<T>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
}

/** What came of the call, once that is known. */
export function tell<T>(caller: Caller<T>, outcome: Promise<T>): void {
  outcome.then(
    (value) => caller.resolve(value),
    (error: unknown) => caller.reject(error),
  );
}

const notYet = (): void => {};
