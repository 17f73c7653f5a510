import { type AsyncHook, AsyncLocalStorage, createHook } from 'node:async_hooks';
import { captureStack, lineOf, ownLineOf } from '../service-under-faults/sandbox/call-site.ts';
import type { TimerClock } from '../service-under-faults/sandbox/timers.ts';
import { type Environment, withEnvironment } from '../under-faults/instance/environment.ts';
import { adoptTimer, interceptTimers } from './timer-interception.ts';

const CONTINUATION = /^(PROMISE|TickObject|Microtask)$/;
const IO =
  /^(FSREQ|FILEHANDLE|TCP|UDP|PIPECONNECT|PROCESS|GET\w+INFO|QUERYWRAP$|WORKER$|ZLIB$|[A-Z\d]+REQUEST$)/;

interface Listeners {
  /** Returns false if real work has woken the script's code. Its timers then stay real. */
  readonly isAnswered: () => boolean;
  /** Returns the clock for the timer that the script is creating. */
  readonly timerClock: () => TimerClock;
  /** Called before the callback of any I/O that the script has started. */
  readonly beforeIoEnds: () => void;
  /** Called with each promise, microtask and `nextTick` that the script creates. */
  readonly onContinuation: (resource: object) => void;
}

/**
 * Notices the timers and the I/O that a script starts. They would end in real time, so a run that waited for them
 * could not be repeated. Timers are moved into the simulation. Other work, such as a logger's, is only
 * remembered, to explain a script that is stuck.
 */
export class RealWork {
  latest: { readonly what: string; readonly site: object } | null = null;
  readonly #context = new AsyncLocalStorage<boolean>();
  readonly #listeners: Listeners;
  readonly #ioIds = new Set<number>();
  #restoreTimers = (): void => {};
  #environment: Environment | null = null;
  /** This hook slows every promise down, so it is enabled only once there is I/O. */
  readonly #ioHook: AsyncHook;
  readonly #hook = createHook({
    init: (id, type, _trigger, resource) => {
      if (!this.isInScript) return;
      if (CONTINUATION.test(type)) this.#listeners.onContinuation(resource);
      else if (IO.test(type)) this.#onIo(id, type);
      else if (type === 'Timeout' || type === 'Immediate') this.#onRealTimer(resource);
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

  /** Runs the script with a simulated clock, timers and random numbers. */
  watch<Result>(sources: Pick<Environment, 'now' | 'random' | 'substitute'>, script: () => Result): Result {
    this.#hook.enable();
    const { isAnswered, timerClock } = this.#listeners;
    const timers = {
      get clock() {
        return timerClock();
      },
    };
    this.#restoreTimers = interceptTimers(() => (this.isInScript && isAnswered() ? timers : undefined));
    const environment = { ...sources, onUse: () => {} };
    this.#environment = environment;
    return this.#context.run(true, () => withEnvironment(environment, script));
  }

  stop(): void {
    if (this.#environment !== null) this.#environment.hasEnded = true;
    this.#restoreTimers();
    this.#hook.disable();
    this.#ioHook.disable();
    this.#context.disable();
  }

  #onIo(id: number, type: string): void {
    this.latest = { what: `real I/O (${type})`, site: captureStack() };
    this.#ioIds.add(id);
    this.#ioHook.enable();
  }

  /**
   * Handles a timer from a function that was saved before the test. A package that saves `setTimeout` means to
   * avoid fake timers, as a test runner does for its own timeouts, so its timers stay real.
   */
  #onRealTimer(timer: object): void {
    const site = captureStack();
    const frames = String(Object(site).stack).split('\n');
    const caller = frames.find((stack) => lineOf({ stack }) !== null);
    const isPromised = frames.some((frame) => frame.includes('node:timers/promises'));
    if (this.#listeners.isAnswered() && (isPromised || ownLineOf({ stack: caller }) !== null))
      adoptTimer(timer, this.#listeners.timerClock());
    else this.latest = { what: 'a timer of a package that has saved the real function', site };
  }
}
