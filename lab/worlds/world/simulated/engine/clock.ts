import type { Clock, TimerHandle } from '../../../../../src/platform/clock.ts';
import { SLICE_MS } from '../../../../../src/platform/slices.ts';
import { Holds } from '../../fault-effects/holds.ts';
import type { ScheduledEvent } from './event-queue.ts';
import type { SimulatedProcess } from './process.ts';
import type { Simulation } from './simulation.ts';

export interface SimulatedClockOptions {
  readonly simulation: Simulation;
  /** The name that identifies this clock in error messages. */
  readonly name: string;
  /** The initial value of the monotonic clock, in microseconds. Default: one hour. */
  readonly originUs?: number;
  /**
   * The initial value of the wall clock, in milliseconds since the Unix epoch. Default: the start of 2026.
   */
  readonly epochMs?: number;
}

/**
 * The clock of one simulated machine, which outlives the machine's processes. It can jump in either direction
 * or change its rate while timers are pending. Timers are measured on this clock, so a forward jump fires
 * them early and a backward jump delays them, as a broken monotonic clock would.
 */
export class SimulatedClock {
  readonly #simulation: Simulation;
  readonly #name: string;
  readonly #originUs: number;
  readonly #epochMs: number;
  #anchorTrueUs: number;
  #anchorLocalUs: number;
  #ratePerMille = 1000;
  #rateOverrides: { readonly perMille: number }[] = [];
  #wallOffsetUs = 0;
  #setBackUs = 0;
  #suspendedAtUs = 0;
  readonly #suspensions = new Holds(() => {
    this.#anchorTrueUs = this.#simulation.nowUs;
    this.#wallOffsetUs += this.#simulation.nowUs - this.#suspendedAtUs;
    this.#rearm();
  });
  readonly #timers = new Map<number, Timer>();
  #lastTimer = 0;
  /** If set, long work yields after this many steps. It applies to the processes that start afterwards. */
  sliceStepsMax: number | undefined;

  constructor(options: SimulatedClockOptions) {
    this.#simulation = options.simulation;
    this.#name = options.name;
    this.#originUs = options.originUs ?? 3_600_000_000;
    this.#epochMs = options.epochMs ?? 1_767_225_600_000;
    this.#anchorTrueUs = options.simulation.nowUs;
    this.#anchorLocalUs = this.#originUs;
  }

  /** The current value of the monotonic clock, as an integer number of microseconds. */
  get localUs(): number {
    if (this.#suspensions.held) return this.#anchorLocalUs;
    // The whole milliseconds are scaled apart, because one product would lose precision after 104 days.
    const passedUs = this.#simulation.nowUs - this.#anchorTrueUs;
    const restUs = passedUs % 1000;
    const rate = this.#ratePerMille;
    return this.#anchorLocalUs + ((passedUs - restUs) / 1000) * rate + Math.floor((restUs * rate) / 1000);
  }

  /** The current value of the wall clock, in milliseconds since the Unix epoch. */
  get wallMs(): number {
    return this.#epochMs + (this.localUs - this.#originUs + this.#wallOffsetUs) / 1000;
  }

  /** The sum of the steps by which the wall clock has been set back. */
  get setBackMs(): number {
    return this.#setBackUs / 1000;
  }

  get ratePerMille(): number {
    return this.#ratePerMille;
  }

  /** Whether the clock runs at the same rate as the simulation's virtual time and is not suspended. */
  get runsAtTrueRate(): boolean {
    return this.#ratePerMille === 1000 && !this.#suspensions.held;
  }

  /**
   * Moves both the monotonic clock (`now`) and the wall clock by `byUs`, which may be negative.
   *
   * @throws RangeError if `byUs` is not an integer.
   */
  jump(byUs: number): void {
    if (!Number.isSafeInteger(byUs))
      throw new RangeError(`a clock jump must be an integer number of microseconds, got ${byUs}`);
    this.#anchor();
    this.#anchorLocalUs += byUs;
    this.#setBackUs += Math.max(0, -byUs);
    this.#rearm();
  }

  /**
   * Stops the monotonic clock until the returned function is called. `wall` then jumps ahead by the time
   * spent suspended, as it does on Linux after a suspend.
   */
  suspend(): () => void {
    if (!this.#suspensions.held) {
      this.#anchor();
      this.#suspendedAtUs = this.#simulation.nowUs;
      for (const timer of this.#timers.values()) {
        if (timer.event !== null) this.#simulation.cancel(timer.event);
      }
    }
    return this.#suspensions.take();
  }

  /**
   * Moves only the wall clock, not the monotonic clock, as an administrator or NTP does.
   *
   * @throws RangeError if `byUs` is not an integer.
   */
  jumpWall(byUs: number): void {
    if (!Number.isSafeInteger(byUs))
      throw new RangeError(`a clock jump must be an integer number of microseconds, got ${byUs}`);
    this.#wallOffsetUs += byUs;
    this.#setBackUs += Math.max(0, -byUs);
  }

  /**
   * Sets the clock's rate, in thousandths of the true rate.
   *
   * @throws RangeError if `perMille` is not a positive integer.
   */
  setRate(perMille: number): void {
    if (!Number.isSafeInteger(perMille) || perMille < 1) {
      throw new RangeError(`a clock's rate must be a positive integer (per mille), got ${perMille}`);
    }
    this.#anchor();
    this.#ratePerMille = perMille;
    this.#rearm();
  }

  /**
   * Runs the clock at this rate until the returned function is called. If overrides overlap, the latest wins.
   */
  overrideRate(perMille: number): () => void {
    const override = { perMille };
    this.#rateOverrides.push(override);
    this.setRate(perMille);
    return () => {
      this.#rateOverrides = this.#rateOverrides.filter((other) => other !== override);
      const rate = this.#rateOverrides.at(-1)?.perMille ?? 1000;
      if (rate !== this.#ratePerMille) this.setRate(rate);
    };
  }

  /** Returns the number of pending timers that belong to this process. */
  timersOf(process: SimulatedProcess): number {
    return [...this.#timers.values()].filter((timer) => timer.process === process).length;
  }

  /** Returns the `Clock` interface for one process. The process's timers are cancelled when it dies. */
  forProcess(process: SimulatedProcess): Clock {
    const timerLabel = `${process.name} timer`;
    const endOfTurnLabel = `${process.name} end of turn`;
    process.onKill(() => this.#dropTimers(process));
    const endOfTurn = (callback: () => void): void => {
      if (process.alive) process.schedule(0, endOfTurnLabel, 'input', callback);
    };
    const stepsMax = this.sliceStepsMax;
    return {
      now: () => this.localUs / 1000,
      wall: () => this.wallMs,
      setTimer: (delayMs, callback) => this.#setTimer(process, timerLabel, delayMs, callback),
      clearTimer: (handle) => this.#clearTimer(handle),
      endOfTurn,
      slices:
        stepsMax === undefined
          ? undefined
          : { stepsMax, schedule: (resume) => endOfTurn(() => resume(SLICE_MS)) },
    };
  }

  #setTimer(process: SimulatedProcess, label: string, delayMs: number, callback: () => void): TimerHandle {
    if (!Number.isFinite(delayMs))
      throw new RangeError(`${this.#name}: a timer needs a finite delay, got ${delayMs}`);
    this.#lastTimer += 1;
    const id = this.#lastTimer;
    if (process.alive) {
      const dueLocalUs = this.localUs + (delayMs > 0 ? Math.ceil(delayMs * 1000) : 0);
      const timer: Timer = { id, process, label, dueLocalUs, callback, event: null, isFired: false };
      this.#timers.set(id, timer);
      this.#arm(timer);
    }
    return { timer: id };
  }

  #clearTimer(handle: TimerHandle): void {
    const timer = this.#timers.get(handle.timer as number);
    if (timer === undefined) return;
    this.#timers.delete(timer.id);
    if (timer.event !== null) this.#simulation.cancel(timer.event);
  }

  /**
   * Schedules a timer's simulation event. The timer's due time is on this machine's clock, so it is converted
   * to the simulation's virtual time, rounding up.
   */
  #arm(timer: Timer): void {
    if (this.#suspensions.held) return;
    const waitLocalUs = timer.dueLocalUs - this.localUs;
    const waitUs = waitLocalUs <= 0 ? 0 : Math.ceil((waitLocalUs * 1000) / this.#ratePerMille);
    timer.event = this.#simulation.schedule(waitUs, timer.label, () => {
      timer.event = null;
      timer.isFired = true;
      timer.process.deliver(timer.label, 'timer', () => {
        // Run the timer's callback only if the timer has not been cleared. A timer that fires while its
        // process is paused is queued, and after the resume a callback ahead of it in the queue may clear it.
        if (this.#timers.delete(timer.id)) timer.callback();
      });
    });
  }

  #anchor(): void {
    this.#anchorLocalUs = this.localUs;
    this.#anchorTrueUs = this.#simulation.nowUs;
  }

  /** Reschedules every unfired timer after a clock change, earliest due time first. */
  #rearm(): void {
    const waiting = [...this.#timers.values()].filter((timer) => !timer.isFired);
    waiting.sort((a, b) => a.dueLocalUs - b.dueLocalUs || a.id - b.id);
    for (const timer of waiting) {
      if (timer.event !== null) this.#simulation.cancel(timer.event);
      this.#arm(timer);
    }
  }

  #dropTimers(process: SimulatedProcess): void {
    for (const timer of [...this.#timers.values()]) {
      if (timer.process === process) this.#clearTimer({ timer: timer.id });
    }
  }
}

interface Timer {
  readonly id: number;
  readonly process: SimulatedProcess;
  readonly label: string;
  readonly dueLocalUs: number;
  readonly callback: () => void;
  /**
   * The simulation event that will fire the timer. Null once the timer has fired, or if it was set while the
   * machine is suspended.
   */
  event: ScheduledEvent | null;
  /** Whether the timer has fired. Its callback may still be waiting for a paused process to resume. */
  isFired: boolean;
}
