import { splitJump } from '../../fault-effects/clock-jumps.ts';
import { Holds } from '../../fault-effects/holds.ts';
import { ClockFile, type ClockReading, localAt } from './machine-clock.ts';

/** Controls the clock of one machine, whether or not a process is running on it. */
export class ClockSetter {
  readonly #file: ClockFile;
  readonly #nowMs: () => number;
  #reading: ClockReading = { trueMs: 0, localMs: 0, rate: 1, wallOffsetMs: 0 };
  #rateOverrides: { readonly rate: number }[] = [];
  /** The real time, unaffected by clock faults, at which the machine's current suspension began. */
  #suspendedAtMs = 0;
  readonly #suspensions = new Holds(() => {
    const nowMs = this.#nowMs();
    const wallOffsetMs = this.#reading.wallOffsetMs + nowMs - this.#suspendedAtMs;
    this.#set({ ...this.#reading, trueMs: nowMs, wallOffsetMs });
  });

  constructor(path: string, nowMs: () => number) {
    this.#file = new ClockFile(path, 'w+');
    this.#nowMs = nowMs;
    this.#file.write(this.#reading);
  }

  get runsAtTrueRate(): boolean {
    return this.#reading.rate === 1 && !this.#suspensions.held;
  }

  jump(byMs: number, dateMs = 0): void {
    const { bothMs, wallOnlyMs } = splitJump(byMs, dateMs);
    const { localMs, wallOffsetMs, ...rest } = this.#anchored();
    this.#set({ ...rest, localMs: localMs + bothMs, wallOffsetMs: wallOffsetMs + wallOnlyMs });
  }

  /**
   * Runs the clock at this rate until the returned function is called. If overrides overlap, the latest wins.
   */
  overrideRate(rate: number): () => void {
    const override = { rate };
    this.#rateOverrides.push(override);
    this.#set({ ...this.#anchored(), rate });
    return () => {
      this.#rateOverrides = this.#rateOverrides.filter((other) => other !== override);
      this.#set({ ...this.#anchored(), rate: this.#rateOverrides.at(-1)?.rate ?? 1 });
    };
  }

  /**
   * Simulates a suspended machine: stops its monotonic clock until the returned function is called. Its wall
   * clock then jumps ahead by the time spent suspended.
   */
  suspend(): () => void {
    if (!this.#suspensions.held) {
      this.#reading = this.#anchored();
      this.#suspendedAtMs = this.#reading.trueMs;
    }
    return this.#suspensions.take();
  }

  close(): void {
    this.#file.close();
  }

  #anchored(): ClockReading {
    if (this.#suspensions.held) return this.#reading;
    const trueMs = this.#nowMs();
    return { ...this.#reading, trueMs, localMs: localAt(this.#reading, trueMs) };
  }

  #set(reading: ClockReading): void {
    this.#reading = reading;
    this.#file.write(reading);
  }
}
