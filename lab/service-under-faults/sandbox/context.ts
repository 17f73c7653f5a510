import { AsyncLocalStorage } from 'node:async_hooks';
import type { Simulation } from '../../world/simulated/engine/simulation.ts';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';

/** The simulated thread of the code that is executing. Other code, such as a test runner's, has none. */
export const threadContext = new AsyncLocalStorage<SimulatedThread | undefined>();

/** The threads for which Node is loading a module, with real I/O. Their simulation waits meanwhile. */
export const loadingThreads = new WeakSet<SimulatedThread>();

/** The call of the lock's or job's callback in which the code is executing. */
export const callbackContext = new AsyncLocalStorage<object>();

type RealWork = (() => Promise<void>)[];
const realWork = new WeakMap<Simulation, RealWork>();

/** Returns the queue of the work in real time that must end before the simulation's next event. */
export function realWorkOf(simulation: Simulation): RealWork {
  if (!realWork.has(simulation)) realWork.set(simulation, []);
  return realWork.get(simulation) as RealWork;
}

export function enterThread<Result>(thread: SimulatedThread | undefined, callback: () => Result): Result {
  return threadContext.run(thread, callback);
}

/** Answers a call on a simulated thread. `real` makes the same call to the function that was replaced. */
export type Substitute<Thread, Arguments> = (
  thread: Thread,
  given: Arguments,
  real: () => unknown,
) => unknown;

/** Replaces properties of global objects and built-in modules, and restores them. */
export class Patches<Thread = SimulatedThread> {
  readonly #undo: (() => void)[] = [];
  readonly #currentThread: () => Thread | undefined;

  /** @param currentThread - Returns the simulated thread of the code that is executing, if it has one. */
  constructor(currentThread: () => Thread | undefined) {
    this.#currentThread = currentThread;
  }

  set(object: object, name: string, value: unknown): void {
    const before = Object.getOwnPropertyDescriptor(object, name);
    const enumerable = before?.enumerable ?? false;
    if (!Reflect.defineProperty(object, name, { value, enumerable, configurable: true, writable: true }))
      return;
    this.#undo.push(() =>
      before === undefined
        ? Reflect.deleteProperty(object, name)
        : Object.defineProperty(object, name, before),
    );
  }

  /** Replaces a function or a constructor for the code on simulated threads only. Does nothing if this Node lacks it. */
  substitute<Arguments = unknown[]>(
    object: object,
    name: string,
    substitute: Substitute<Thread, Arguments>,
  ): void {
    const original: unknown = Reflect.get(object, name);
    if (typeof original !== 'function') return;
    const call = (given: unknown[], real: () => unknown): unknown => {
      const thread = this.#currentThread();
      return thread === undefined ? real() : substitute(thread, given as Arguments, real);
    };
    const proxy = new Proxy(original, {
      apply: (target, self, given) => call(given, () => Reflect.apply(target, self, given)),
      construct: (target, given, subclass) =>
        call(given, () => Reflect.construct(target, given, subclass)) as object,
    });
    this.set(object, name, proxy);
  }

  /** Calls `notify` whenever a getter is read. */
  beforeGet(object: object, name: string, notify: () => void): void {
    const before = Object.getOwnPropertyDescriptor(object, name) as PropertyDescriptor;
    Object.defineProperty(object, name, {
      ...before,
      get() {
        notify();
        return before.get?.call(this);
      },
    });
    this.#undo.push(() => Object.defineProperty(object, name, before));
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
  }
}
