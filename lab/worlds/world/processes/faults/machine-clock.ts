import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import type { Clock, TimerHandle } from '../../../../../src/platform/clock.ts';
import { nodeClock } from '../../../../../src/platform/system/node-clock.ts';

/**
 * The state of a machine's clock, which faults can shift or speed up. At real time `t`, the clock reads
 * `localMs + (t - trueMs) * rate` milliseconds.
 */
export interface ClockReading {
  readonly trueMs: number;
  readonly localMs: number;
  readonly rate: number;
  /**
   * How far the machine's wall clock is ahead of its monotonic clock, in addition to the fixed start date of
   * every run (`EPOCH_MS`).
   */
  readonly wallOffsetMs: number;
}

const BYTES = 4 * Float64Array.BYTES_PER_ELEMENT;
/**
 * If a process has not read its machine's clock for this long, it reloads the clock's offset and rate from
 * the file that stores them: the process may have been paused, and a fault may have changed the clock in the
 * meantime.
 */
const REREAD_AFTER_MS = 2;

/**
 * The file that stores a machine's clock state. Using a file lets a resumed process see the correct local
 * time on its first clock read, before any IPC message could reach it.
 */
export class ClockFile {
  readonly #file: number;

  constructor(path: string, mode: 'r' | 'w+') {
    this.#file = openSync(path, mode);
  }

  write({ trueMs, localMs, rate, wallOffsetMs }: ClockReading): void {
    const values = new Float64Array([trueMs, localMs, rate, wallOffsetMs]);
    writeSync(this.#file, new Uint8Array(values.buffer), 0, BYTES, 0);
  }

  read(): ClockReading {
    const values = new Float64Array(4);
    readSync(this.#file, new Uint8Array(values.buffer), 0, BYTES, 0);
    const [trueMs = 0, localMs = 0, rate = 1, wallOffsetMs = 0] = values;
    return { trueMs, localMs, rate, wallOffsetMs };
  }

  close(): void {
    closeSync(this.#file);
  }
}

export function localAt({ trueMs, localMs, rate }: ClockReading, nowMs: number): number {
  return localMs + (nowMs - trueMs) * rate;
}

/**
 * The `Clock` of a replica process. Timers are measured on the machine's clock, so injected clock jumps and
 * rate changes make them fire earlier or later.
 */
export class MachineClock implements Clock {
  readonly #real = nodeClock();
  readonly #file: ClockFile;
  readonly #timers = new Map<TimerHandle, Timer>();
  #reading: ClockReading;
  #lastCalledAt = 0;

  /** @param trueNow - Returns the true time in milliseconds since the start of the run. */
  constructor(
    path: string,
    private readonly trueNow: () => number,
  ) {
    this.#file = new ClockFile(path, 'r');
    this.#reading = this.#file.read();
  }

  close(): void {
    this.#file.close();
  }

  now(): number {
    const trueMs = this.trueNow();
    if (trueMs - this.#lastCalledAt > REREAD_AFTER_MS) this.#reading = this.#file.read();
    this.#lastCalledAt = trueMs;
    return localAt(this.#reading, trueMs);
  }

  wall(): number {
    return EPOCH_MS + this.now() + this.#reading.wallOffsetMs;
  }

  setTimer(delayMs: number, callback: () => void): TimerHandle {
    const timer: Timer = { dueAt: this.now() + delayMs, callback, armed: null };
    const handle = { timer };
    this.#timers.set(handle, timer);
    this.#arm(handle, timer);
    return handle;
  }

  clearTimer(handle: TimerHandle): void {
    const timer = this.#timers.get(handle);
    this.#timers.delete(handle);
    if (timer?.armed) this.#real.clearTimer(timer.armed);
  }

  endOfTurn(callback: () => void): void {
    this.#real.endOfTurn(callback);
  }

  /** Reloads the clock state after a jump or a rate change, and reschedules every timer. */
  changed(): void {
    this.#reading = this.#file.read();
    for (const [handle, timer] of this.#timers) {
      if (timer.armed) this.#real.clearTimer(timer.armed);
      this.#arm(handle, timer);
    }
  }

  #arm(handle: TimerHandle, timer: Timer): void {
    const waitMs = Math.max(0, (timer.dueAt - this.now()) / this.#reading.rate);
    timer.armed = this.#real.setTimer(waitMs, () => {
      timer.armed = null;
      if (timer.dueAt > this.now()) {
        this.#arm(handle, timer);
        return;
      }
      this.#timers.delete(handle);
      timer.callback();
    });
  }
}

interface Timer {
  readonly dueAt: number;
  readonly callback: () => void;
  armed: TimerHandle | null;
}

/**
 * The wall-clock time at which every run starts: the beginning of 2026. As in the simulator, it is fixed so
 * that the code under test does not depend on the real date.
 */
const EPOCH_MS = 1_767_225_600_000;
