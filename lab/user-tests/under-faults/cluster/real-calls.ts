import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { captureStack } from '../../sandbox/call-site.ts';
import { type TimerClock, withEnvironment } from '../../sandbox/environment.ts';
import { RealWork } from '../../sandbox/real-work.ts';
import { adoptTimer, isUsersTimer } from '../../sandbox/script/adopt-timer.ts';
import { PENDING, QUERY_PATIENCE_MS, settled, settledWithin } from '../instance/settle.ts';
import type { SchemaWaits } from '../instance/simulated-schemas.ts';

/** The process that made a call, and so receives its outcome. */
export interface Caller {
  readonly isAlive: () => boolean;
  readonly isPaused: () => boolean;
}

/** The virtual time that a call takes. Other events, such as crashes, can fall within it. */
const LATENCY = { fromUs: 50, toUs: 2_000 };
const PAUSE_POLL_US = 10_000;

/**
 * Lets real I/O run inside a simulation without making it depend on real time. The simulation is paused from the
 * end of the event that starts a call until the call has settled. The outcome is then delivered by an event, whose
 * time was drawn when the call started.
 *
 * A call must therefore not wait for a later event. `restore` would, for its chunks, so they are read beforehand.
 */
export class RealCalls {
  /** The calls in progress, and a script's computations. Its `drain` throws `FaultFound` if a call is stuck. */
  readonly work: RealWork;
  readonly #simulation: Simulation;
  readonly #random: SimulatedRandom;

  constructor(simulation: Simulation) {
    this.work = RealWork.of(simulation);
    this.#simulation = simulation;
    this.#random = simulation.random.stream('real calls');
  }

  /**
   * Returns the outcome of a call as the simulated process receives it.
   *
   * @param mayWait - Whether the call may be waiting for a later command. The simulation then continues without it.
   */
  deliver<T>(caller: Caller, name: string, outcome: T | PromiseLike<T>, mayWait = false): T | Promise<T> {
    if (!isPromiseLike(outcome)) return outcome as T;
    const ended = Promise.allSettled([outcome]);
    const awaited = mayWait ? settledWithin(ended, QUERY_PATIENCE_MS) : settled(ended, name, true);
    const delayUs = this.#random.duration(LATENCY);
    return new Promise<T>((resolve) => {
      let hasEnded = true;
      const arrive = (): void => this.#runIn(caller, () => resolve(outcome as PromiseLike<T>));
      this.#simulation.schedule(delayUs, 'a real call ends', () => {
        if (hasEnded) arrive();
        else void ended.then(() => this.#simulation.schedule(0, 'a waiting query ends', arrive));
      });
      const noted = awaited.then((result) => {
        hasEnded = result !== PENDING;
      });
      noted.catch(() => {});
      this.work.add(() => noted);
    });
  }

  /** Runs the callback of a `setImmediate` in a later event, so that commands can come in between. */
  inLaterTurn(caller: Caller, callback: () => void): void {
    const delayUs = this.#random.duration(LATENCY);
    this.#simulation.schedule(delayUs, 'a query continues', () => this.#runIn(caller, callback));
  }

  /** Simulates the timers and computations of a process's schemas. They pause and end with that process. */
  waitsOf(caller: Caller): SchemaWaits {
    const pending = new WeakSet<object>();
    const clock: TimerClock = {
      now: () => this.#simulation.nowUs / 1000,
      setTimer: (delayMs, callback) => {
        const timer = {};
        pending.add(timer);
        this.#simulation.schedule(Math.max(0, Math.round(delayMs * 1000)), 'a timer of a schema', () =>
          this.#runIn(caller, () => pending.has(timer) && callback()),
        );
        return { timer };
      },
      clearTimer: ({ timer }) => void pending.delete(timer as object),
    };
    return {
      timerClock: (isImported) => (isImported ? null : clock),
      computer: () => (work, next) =>
        withEnvironment(
          undefined,
          () => void Promise.resolve(this.deliver(caller, 'a schema', work)).then(next),
        ),
      onResource(type, resource) {
        if ((type === 'Timeout' || type === 'Immediate') && isUsersTimer(captureStack()))
          adoptTimer(resource, clock);
      },
    };
  }

  #runIn(caller: Caller, callback: () => void): void {
    if (!caller.isAlive()) return;
    if (caller.isPaused())
      this.#simulation.schedule(PAUSE_POLL_US, 'a real call waits', () => this.#runIn(caller, callback));
    else callback();
  }
}

/** Reads all chunks, and returns an iterable that repeats them at once, and then their error, if any. */
export async function readAhead(chunks: AsyncIterable<Uint8Array>): Promise<AsyncIterable<Uint8Array>> {
  const read: Uint8Array[] = [];
  const errors: unknown[] = [];
  try {
    for await (const chunk of chunks) read.push(Buffer.from(chunk));
  } catch (error) {
    errors.push(error);
  }
  return (async function* () {
    yield* read;
    if (errors.length > 0) throw errors[0];
  })();
}
