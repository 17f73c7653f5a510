// A named import keeps the real function under a test runner's fake timers.
import { setImmediate } from 'node:timers';
import type { Sizes } from '../../../../../src/platform/sizes.ts';
import { EventQueue, type ScheduledEvent } from './event-queue.ts';
import { SimulatedRandom } from './random.ts';
import { RunDigest } from './run-digest.ts';
import { installSizes, productionSizes } from './sizes.ts';
import { seconds, Trace } from './trace.ts';
import { attributeErrorsTo, listenForUncaughtErrors, type UncaughtErrorListener } from './uncaught-errors.ts';

export interface SimulationOptions {
  /**
   * The seed for all of the simulation's randomness: any safe integer. The same seed and the same simulated
   * code always produce the same run.
   */
  readonly seed: number;
  /** How many of the most recently recorded lines the simulation keeps for `trace()`. Default: 200. */
  readonly traceLines?: number;
}

/**
 * The conditions under which `run` stops, whichever is met first. With none, it runs until no event is
 * pending.
 */
export interface StopCondition {
  /** The virtual time to run to. Every event at or before it runs, and the clock is then set to it. */
  readonly atUs?: number;
  /**
   * Stops the simulation when it returns true. It is evaluated before the first event and after each event,
   * once that event's microtasks have run.
   */
  readonly when?: () => boolean;
  /** The maximum number of events to run in this call. */
  readonly eventsMax?: number;
}

export type StopReason = 'time' | 'condition' | 'events' | 'idle';

/**
 * A discrete-event simulation: virtual time, and a queue of events that run one at a time. After each event,
 * all the microtasks and `nextTick` callbacks that it triggered are drained, so the order of events never
 * depends on how many `await`s the code under test goes through.
 *
 * Real timers, the thread pool and sockets are not drained, so simulated code must not use them. It must
 * access time, randomness, the network, the disk and off-thread work only through the simulated platform
 * interfaces.
 */
export class Simulation {
  readonly seed: number;
  /**
   * The root of all randomness in the simulation. Derive a generator with `random.stream(name)` instead of
   * using it directly, so that one consumer's draws do not affect another's.
   */
  readonly random: SimulatedRandom;
  /** The library's sizes. They are installed before each event, because the events of several simulations can alternate. */
  sizes: Sizes = productionSizes;
  /** The `Disk.zerosAheadBytes` of the simulated disks. */
  zerosAheadBytes = 0;
  readonly #queue = new EventQueue();
  readonly #digest = new RunDigest();
  readonly #trace: Trace;
  #nowUs = 0;
  #events = 0;
  #eventsAtThisMoment = 0;
  #failure: SimulationFailed | null = null;
  #running = false;
  /** Advances the current `run` by one event. Null if no `run` is in progress. */
  #takeTurn: (() => void) | null = null;
  #isPumping = false;

  /** @throws RangeError if the seed is not a safe integer, or if `traceLines` is less than 1. */
  constructor(options: SimulationOptions) {
    this.seed = options.seed;
    this.random = SimulatedRandom.fromSeed(options.seed);
    this.#trace = new Trace(options.traceLines ?? 200);
  }

  /** The virtual time since the start, as an integer number of microseconds. */
  get nowUs(): number {
    return this.#nowUs;
  }

  /** The number of events run so far. */
  get events(): number {
    return this.#events;
  }

  /** The number of pending events. */
  get pending(): number {
    return this.#queue.size;
  }

  /**
   * Schedules a callback `delayUs` from now, after every event that is already scheduled for that time. The
   * label is hashed into `digest()`.
   *
   * @throws RangeError if the delay is negative or not an integer.
   */
  schedule(delayUs: number, label: string, callback: () => void): ScheduledEvent {
    const atUs = this.#nowUs + delayUs;
    if (!(delayUs >= 0) || !Number.isSafeInteger(atUs)) {
      throw new RangeError(
        `a delay must be a non-negative integer number of microseconds, got ${delayUs} for '${label}'`,
      );
    }
    return this.#queue.push(atUs, label, callback);
  }

  /** Cancels an event. Does nothing if the event has already run or been cancelled. */
  cancel(event: ScheduledEvent): void {
    this.#queue.cancel(event);
  }

  /** Resolves after `delayUs` of virtual time. Intended for scripts that run inside the simulation. */
  sleep(delayUs: number, label = 'sleep'): Promise<void> {
    return new Promise((resolve) => {
      this.schedule(delayUs, label, resolve);
    });
  }

  /**
   * Moves the virtual time forward without running any event, as if every process had been paused. The overdue
   * events then run in their order. A `run` can therefore end after its `atUs`.
   *
   * @throws RangeError if the time is in the past or not an integer.
   */
  jumpTo(atUs: number): void {
    if (atUs < this.#nowUs || !Number.isSafeInteger(atUs))
      throw new RangeError(`cannot jump to ${atUs} µs from ${this.#nowUs} µs`);
    this.#nowUs = atUs;
  }

  /** Adds a line of text to the run's hash (`digest()`) and to its list of recent lines (`trace()`). */
  record(line: string): void {
    this.#digest.line(line);
    this.#trace.record(this.#nowUs, line);
  }

  /**
   * Adds bytes, such as a network frame or a disk write, to the run's hash (`digest()`) but not to its trace.
   * Runs with the same seed must record the same bytes.
   */
  recordBytes(data: Uint8Array): void {
    this.#digest.bytes(data);
  }

  /** Returns the hex SHA-256 of all events, recorded lines and recorded bytes so far. */
  digest(): string {
    return this.#digest.value();
  }

  /** Returns the most recently recorded lines with their times, oldest first. */
  trace(): string[] {
    return this.#trace.lines();
  }

  /** Fails the simulation: `run` rejects after the current event. Only the first failure is kept. */
  fail(cause: unknown, during: string): void {
    this.#failure ??= new SimulationFailed(cause, during, this.#nowUs);
  }

  /**
   * Runs events until a stop condition is met. It can be called again to continue.
   *
   * @throws SimulationFailed if an event throws, if simulated code causes an unhandled rejection or an
   *   uncaught exception, or if virtual time stops advancing. A failed simulation stays failed.
   */
  run(stop: StopCondition = {}): Promise<StopReason> {
    if (this.#running) return Promise.reject(new Error('this simulation is already running'));
    if (stop.atUs !== undefined && !(stop.atUs >= this.#nowUs)) {
      return Promise.reject(new RangeError(`cannot run backwards to ${stop.atUs} µs from ${this.#nowUs} µs`));
    }
    this.#running = true;
    return new Promise((resolve, reject) => {
      const onUncaught: UncaughtErrorListener = (error, origin) => this.fail(error, origin);
      const stopListening = listenForUncaughtErrors(onUncaught);
      const eventsMax = stop.eventsMax === undefined ? Infinity : this.#events + stop.eventsMax;
      this.#takeTurn = () => {
        attributeErrorsTo(onUncaught);
        installSizes(this.sizes);
        const reason = this.#turn(stop, eventsMax);
        if (reason === null) return;
        installSizes(productionSizes);
        this.#takeTurn = null;
        this.#running = false;
        stopListening();
        if (this.#failure === null) resolve(reason);
        else reject(this.#failure);
      };
      if (!this.#isPumping) this.#pump();
    });
  }

  /**
   * Queues a batch of `setImmediate` callbacks, each of which runs one simulation event. Node drains
   * microtasks and `nextTick` callbacks between two immediates, even within one event-loop iteration, so each
   * event's effects finish before the next event; a full iteration per event would cost fifteen times as
   * much. Immediates left over from one `run` are used by the next, because there are often many short runs
   * in a row.
   */
  #pump(): void {
    // Real timers and I/O run between two batches, and may belong to a real node.
    installSizes(productionSizes);
    this.#isPumping = this.#takeTurn !== null;
    if (!this.#isPumping) return;
    const turn = (): void => this.#takeTurn?.();
    for (let i = 0; i < TURNS_PER_LOOP; i++) setImmediate(turn);
    setImmediate(() => this.#pump());
  }

  /** Runs one event and returns null, or returns the reason to stop. */
  #turn(stop: StopCondition, eventsMax: number): StopReason | null {
    try {
      if (this.#failure !== null) return 'condition';
      if (stop.when?.() === true) return 'condition';
      if (this.#events >= eventsMax) return 'events';
      const event = this.#queue.peek();
      if (event === null && stop.atUs === undefined) return 'idle';
      if (event === null || (stop.atUs !== undefined && event.atUs > stop.atUs)) {
        this.#nowUs = Math.max(this.#nowUs, stop.atUs ?? 0);
        return 'time';
      }
      this.#runEvent(event);
    } catch (error) {
      this.fail(error, 'the stop condition');
    }
    return null;
  }

  #runEvent(event: ScheduledEvent): void {
    if (event.atUs > this.#nowUs) {
      this.#nowUs = event.atUs;
      this.#eventsAtThisMoment = 0;
    }
    const callback = this.#queue.take(event);
    this.#events += 1;
    this.#eventsAtThisMoment += 1;
    this.#digest.event(event.atUs, event.label);
    if (this.#eventsAtThisMoment > EVENTS_PER_MOMENT_MAX) {
      this.fail(new Error(`${EVENTS_PER_MOMENT_MAX} events ran without virtual time advancing`), event.label);
      return;
    }
    try {
      callback();
    } catch (error) {
      this.fail(error, event.label);
    }
  }
}

/** The simulation cannot continue. `cause` holds the underlying error. */
export class SimulationFailed extends Error {
  readonly code = 'KONTIKI_SIMULATION_FAILED';
  /** The label of the event in which the error occurred, or another origin such as `unhandled rejection`. */
  readonly during: string;
  readonly atUs: number;
  constructor(cause: unknown, during: string, atUs: number) {
    const description = cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
    super(`the simulation failed at ${seconds(atUs)} during '${during}': ${description}`, { cause });
    this.name = 'SimulationFailed';
    this.during = during;
    this.atUs = atUs;
  }
}

const TURNS_PER_LOOP = 64;
const EVENTS_PER_MOMENT_MAX = 100_000;
