// `debounce` and `throttle` of `node:util` use timers and a clock inside Node.js, which cannot be replaced. These counterparts
// use the global timers and `performance.now`, and so follow the environment of each call.
import util from 'node:util';
import { onAbort } from '../../../src/platform/on-abort.ts';
import { type Environment, reportUse } from './environment.ts';
import type { Patches } from './patches.ts';
import { abortError } from './timers.ts';

type Work = (...given: unknown[]) => unknown;

interface DebounceOptions {
  readonly leading?: boolean;
  readonly rejectOnCancel?: boolean;
  readonly signal?: AbortSignal;
}

interface ThrottleOptions {
  readonly concurrency?: number;
  readonly maxPending?: number;
  readonly overflow?: 'queue' | 'drop';
  readonly strict?: boolean;
  readonly signal?: AbortSignal;
}

interface WaitingCall extends PromiseWithResolvers<unknown> {
  readonly given: unknown[];
}

export function simulateRateLimits(patches: Patches<Environment>): void {
  function simulate<Given>(name: string, create: (given: Given) => Limiter): void {
    patches.substitute<Given>(util, name, (_environment, { given, real }) => {
      // The real function checks the arguments, and starts nothing.
      const model = real() as Work;
      const limiter = create(given);
      const limited = patches.wrap(
        (...values: unknown[]) => limiter.call(values),
        (environment, call) => {
          reportUse(environment, `util.${name}()`, 'time or chance', call.callee);
          return call.real();
        },
      );
      return limiter.expose(limited as Work, model);
    });
  }

  simulate<[Work, number, DebounceOptions?]>('debounce', (given) => new Debouncer(...given));
  simulate<[Work, number, number, ThrottleOptions?]>('throttle', (given) => new Throttler(...given));
}

/** The calls that wait, and the one timer that they wait for. */
abstract class Limiter {
  protected readonly waiting: WaitingCall[] = [];
  readonly #work: Work;
  readonly #signal: AbortSignal | undefined;
  #limited: Work | undefined;
  #timer: NodeJS.Timeout | null = null;

  constructor(work: Work, signal: AbortSignal | undefined) {
    this.#work = work;
    this.#signal = signal;
    onAbort(signal, () => this.cancel(signal?.reason));
  }

  get pending(): Promise<unknown> | null {
    return this.waiting.at(-1)?.promise ?? null;
  }

  get pendingCount(): number {
    return this.waiting.length;
  }

  protected get hasTimer(): boolean {
    return this.#timer !== null;
  }

  protected get isAborted(): boolean {
    return this.#signal?.aborted === true;
  }

  /** Gives `limited` the properties of `model`, which is the real function's result, and returns it. */
  expose(limited: Work, model: Work): Work {
    this.#limited = limited;
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(model))) {
      const member: unknown = Reflect.get(this, name);
      if (property.get !== undefined)
        Object.defineProperty(limited, name, { get: () => Reflect.get(this, name) });
      else if (typeof member === 'function') Reflect.set(limited, name, member.bind(this));
      else if (name !== 'prototype') Object.defineProperty(limited, name, property);
    }
    return limited;
  }

  call(given: unknown[]): Promise<unknown> {
    if (this.isAborted) return Promise.reject(abortError(this.#signal?.reason));
    const call = { ...Promise.withResolvers(), given };
    this.admit(call);
    return call.promise;
  }

  cancel(reason?: unknown): void {
    this.stopTimer();
    this.rejectWaiting(abortError(reason));
  }

  /** A simulated timer keeps no process alive, so this does nothing. */
  ref(): unknown {
    return this.#limited;
  }

  unref(): unknown {
    return this.#limited;
  }

  protected abstract admit(call: WaitingCall): void;

  protected invoke(given: unknown[]): Promise<unknown> {
    return Promise.try(() => this.#work.apply(this.#limited, given));
  }

  protected rejectWaiting(error: Error): void {
    for (const { reject } of this.waiting.splice(0)) reject(error);
  }

  protected startTimer(delayMs: number, fire: () => void): void {
    this.stopTimer();
    this.#timer = setTimeout(() => {
      this.#timer = null;
      fire();
    }, delayMs);
  }

  protected stopTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}

/** Runs the work once no call has come for `waitMs`, with the arguments of the last call. */
class Debouncer extends Limiter {
  readonly #waitMs: number;
  readonly #options: DebounceOptions;

  constructor(work: Work, waitMs: number, options: DebounceOptions = {}) {
    super(work, options.signal);
    this.#waitMs = waitMs;
    this.#options = { ...options };
  }

  flush(): void {
    if (this.waiting.length === 0) return;
    this.stopTimer();
    const calls = this.waiting.splice(0);
    const result = this.invoke(calls.at(-1)?.given ?? []);
    for (const { resolve } of calls) resolve(result);
  }

  protected admit(call: WaitingCall): void {
    const isLeading = this.#options.leading === true && !this.hasTimer;
    // A call that a later one supersedes need not be awaited.
    this.pending?.catch(() => {});
    if (this.#options.rejectOnCancel)
      this.rejectWaiting(abortError(undefined, 'The debounced call was superseded'));
    this.startTimer(this.#waitMs, () => this.flush());
    if (isLeading) call.resolve(this.invoke(call.given));
    else this.waiting.push(call);
  }
}

/** Starts at most `limit` calls in each window of `intervalMs`. A strict window slides, and any other begins with a call. */
class Throttler extends Limiter {
  activeCount = 0;
  readonly #limit: number;
  readonly #intervalMs: number;
  readonly #options: ThrottleOptions;
  /** For each started call that still counts, the time from which its interval runs. */
  #starts: number[] = [];

  constructor(work: Work, limit: number, intervalMs: number, options: ThrottleOptions = {}) {
    super(work, options.signal);
    this.#limit = limit;
    this.#intervalMs = intervalMs;
    this.#options = { ...options };
  }

  hasImmediateCapacity(): boolean {
    return !this.isAborted && this.waiting.length === 0 && this.#hasSlot && this.#delayMs() === 0;
  }

  override cancel(reason?: unknown): void {
    this.#starts = [];
    super.cancel(reason);
  }

  protected admit(call: WaitingCall): void {
    const { overflow, maxPending = Number.POSITIVE_INFINITY } = this.#options;
    if (this.hasImmediateCapacity() || (overflow !== 'drop' && this.waiting.length < maxPending)) {
      this.waiting.push(call);
      this.#drain();
      return;
    }
    call.promise.catch(() => {});
    call.reject(
      Object.assign(new Error('The call was dropped by the throttled function'), { code: 'ERR_THROTTLED' }),
    );
  }

  get #hasSlot(): boolean {
    return this.activeCount < (this.#options.concurrency ?? Number.POSITIVE_INFINITY);
  }

  #drain(): void {
    while (this.waiting.length > 0 && this.#hasSlot) {
      const delayMs = this.#delayMs();
      if (delayMs === 0) this.#start(this.waiting.shift() as WaitingCall);
      else {
        if (!this.hasTimer) this.startTimer(delayMs, () => this.#drain());
        return;
      }
    }
  }

  #start({ given, resolve }: WaitingCall): void {
    this.#starts.push((this.#options.strict ? undefined : this.#starts[0]) ?? wholeMs());
    this.activeCount += 1;
    const result = this.invoke(given);
    const onSettled = (): void => {
      this.activeCount -= 1;
      this.#drain();
    };
    resolve(result);
    result.then(onSettled, onSettled);
  }

  /** Returns how long the next call must wait for the window. A package's function can still have the times of an earlier run. */
  #delayMs(): number {
    const nowMs = wholeMs();
    const counts = (atMs: number): boolean => atMs <= nowMs && nowMs < atMs + this.#intervalMs;
    while (this.#starts.length > 0 && !counts(this.#starts[0] as number)) this.#starts.shift();
    return this.#starts.length < this.#limit ? 0 : (this.#starts[0] as number) + this.#intervalMs - nowMs;
  }
}

const wholeMs = (): number => Math.floor(performance.now());
