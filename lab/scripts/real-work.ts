import { type AsyncHook, AsyncLocalStorage, createHook } from 'node:async_hooks';
import { captureStack, lineOf, ownLineOf } from '../applications/sandbox/call-site.ts';
import { type Environment, withEnvironment } from '../state-machines/instance/environment.ts';
import type { Failure } from './failure.ts';

const TIMER =
  'the script sets a timer outside the simulation. Use cluster.sleep(), or the `timeoutMs` of a call';
const CONTINUATION = /^(PROMISE|TickObject|Microtask)$/;
const IO =
  /^(FSREQ|FILEHANDLE|TCP|UDP|PIPECONNECT|PROCESS|GET\w+INFO|QUERYWRAP$|WORKER$|ZLIB$|[A-Z\d]+REQUEST$)/;

interface Listeners {
  readonly fail: (failure: Failure) => void;
  /** Called before the callback of any I/O that the script has started. */
  readonly beforeIoEnds: () => void;
  /** Called with each promise, microtask and `nextTick` that the script creates. */
  readonly onContinuation: (resource: object) => void;
}

/**
 * Notices the timers and the I/O that a script starts. They end in real time, so a run that waited for them
 * could not be repeated. A timer of the script's own fails the run at once. Other work, such as a logger's,
 * is only remembered, to explain a script that is stuck.
 */
export class RealWork {
  latest: { readonly what: string; readonly site: object } | null = null;
  readonly #context = new AsyncLocalStorage<boolean>();
  readonly #listeners: Listeners;
  readonly #ioIds = new Set<number>();
  /** This hook slows every promise down, so it is enabled only once there is I/O. */
  readonly #ioHook: AsyncHook;
  readonly #hook = createHook({
    init: (id, type, _trigger, resource) => {
      if (!this.isInScript) return;
      if (CONTINUATION.test(type)) this.#listeners.onContinuation(resource);
      else if (IO.test(type)) this.#onIo(id, type);
      // A refused timer must not keep the test's process alive.
      else if ((type === 'Timeout' || type === 'Immediate') && this.#refusesTimer()) Object(resource).unref();
    },
  });

  constructor(listeners: Listeners) {
    this.#ioHook = createHook({ before: (id) => void (this.#ioIds.has(id) && listeners.beforeIoEnds()) });
    this.#listeners = listeners;
  }

  /** Whether the code that is executing belongs to the script. */
  get isInScript(): boolean {
    return this.#context.getStore() === true;
  }

  /**
   * Runs the script with a simulated clock and random numbers. The global timers may be fake, so no hook
   * would see them.
   */
  watch<Result>(sources: Pick<Environment, 'now' | 'random'>, script: () => Result): Result {
    this.#hook.enable();
    const captureTimers = (): (() => void) | null => (this.#refusesTimer() ? () => {} : null);
    return this.#context.run(true, () =>
      withEnvironment({ ...sources, onUse: () => {}, captureTimers }, script),
    );
  }

  stop(): void {
    this.#hook.disable();
    this.#ioHook.disable();
    this.#context.disable();
  }

  #onIo(id: number, type: string): void {
    this.latest = { what: `real I/O (${type})`, site: captureStack() };
    this.#ioIds.add(id);
    this.#ioHook.enable();
  }

  #refusesTimer(): boolean {
    const site = captureStack();
    const caller = String(Object(site).stack)
      .split('\n')
      .find((stack) => lineOf({ stack }) !== null);
    const isOwn = ownLineOf({ stack: caller }) !== null;
    if (isOwn) this.#listeners.fail({ message: TIMER, site });
    else this.latest = { what: 'a timer', site };
    return isOwn;
  }
}
