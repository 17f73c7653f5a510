import { type AsyncHook, createHook } from 'node:async_hooks';
import type { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { advancingClocks, forwardOnly } from '../advancing-clock.ts';
import { captureStack } from '../call-site.ts';
import { adoptCryptoJob, continueAfter, REAL_COMPRESSION } from '../computation.ts';
import {
  type Computer,
  currentEnvironment,
  type Environment,
  endEnvironment,
  type TimerClock,
  withEnvironment,
} from '../environment.ts';
import { randomFraction } from '../randomness.ts';
import { seededSources } from '../seeded-sources.ts';
import { adoptTimer, isUsersTimer } from './adopt-timer.ts';

const IO = /^(FSREQ|FILEHANDLE|TCP|UDP|PIPECONNECT|PROCESS|GET\w+INFO|QUERYWRAP$|WORKER$|[A-Z\d]+REQUEST$)/;
/** Code that waits for the clock in a loop would otherwise never end. */
const CLOCK_READ_MS = 0.001;

interface Listeners {
  /** Returns false if real work has woken the script's code. Its timers and computations then stay real. */
  readonly isAnswered: () => boolean;
  /** Returns the clock for the timer that the script is creating. */
  readonly timerClock: () => TimerClock;
  readonly computer: Computer;
  readonly onClockRead: () => void;
  /** Called before the callback of any I/O that the script has started. */
  readonly beforeIoEnds: () => void;
  readonly onContinuation: (resource: object) => void;
}

/**
 * Moves the timers and computations that a script starts into the simulation. Its I/O ends in real time, so a run that waited
 * for it could not be repeated. A logger's I/O is harmless, so none is refused, but it is remembered to explain a stuck script.
 */
export class ScriptEnvironment {
  latest: { readonly what: string; readonly site: object } | null = null;
  readonly #listeners: Listeners;
  readonly #ioIds = new Set<number>();
  #environment: Environment | null = null;
  /** This hook slows every promise down, so it is enabled only once there is I/O. */
  readonly #ioHook: AsyncHook;

  constructor(listeners: Listeners) {
    this.#ioHook = createHook({ before: (id) => void (this.#ioIds.has(id) && listeners.beforeIoEnds()) });
    this.#listeners = listeners;
  }

  /** Whether the code that is executing belongs to the script. */
  get isInScript(): boolean {
    return currentEnvironment() === this.#environment;
  }

  run<Result>(clock: SimulatedClock, random: SimulatedRandom, script: () => Result): Result {
    const { isAnswered, timerClock, computer, onClockRead: onRead, onContinuation } = this.#listeners;
    const startedAt = clock.wallMs;
    const wall = forwardOnly(() => clock.wallMs);
    const { now } = advancingClocks(wall, { readMs: CLOCK_READ_MS, fromMs: 0, onRead });
    this.#environment = {
      now,
      random: () => randomFraction(random),
      process: {},
      seeded: {
        // With a stream of its own, `node:crypto` does not change the values that a seed gives to `Math.random`.
        ...seededSources(random.stream('crypto'), () => now() - startedAt),
        scheduler: () => (isAnswered() ? (callback) => continueAfter(computer, null, callback) : null),
      },
      // `#onRealTimer` decides about a named import, as it does about a saved function.
      timerClock: (isImported) => (isAnswered() && !isImported ? timerClock() : null),
      computer: () => (isAnswered() ? computer : null),
      onContinuation,
      onResource: (type, resource, asyncId) => this.#onResource(type, resource, asyncId),
    };
    return withEnvironment(this.#environment, script);
  }

  end(): void {
    if (this.#environment !== null) endEnvironment(this.#environment);
    this.#ioHook.disable();
  }

  #onResource(type: string, resource: object, asyncId: number): void {
    if (type === 'Timeout' || type === 'Immediate') this.#onRealTimer(resource);
    // A saved function, as in `promisify(randomBytes)`, draws real bytes, just as a saved synchronous one does.
    else if (type === 'RANDOMBYTESREQUEST' && this.#listeners.isAnswered())
      adoptCryptoJob(this.#listeners.computer, resource);
    else if (type === REAL_COMPRESSION || IO.test(type)) {
      // I/O that starts after real work has woken the script is a consequence, and must not be reported as the cause.
      if (this.latest === null || this.#listeners.isAnswered())
        this.latest = { what: `real I/O (${type})`, site: captureStack() };
      this.#ioIds.add(asyncId);
      this.#ioHook.enable();
    }
  }

  /** Handles a timer from a function that was saved before the test. */
  #onRealTimer(timer: object): void {
    const site = captureStack();
    if (this.#listeners.isAnswered() && isUsersTimer(site)) adoptTimer(timer, this.#listeners.timerClock());
    else this.latest = { what: 'a timer of a package that has saved the real function', site };
  }
}
