import { CommandFailed } from '../../../common/errors.ts';
import type { Shortage } from '../../../node/memory/memory-guard.ts';
import type { Handlers } from '../handlers/handlers.ts';
import type { DatedTimers } from './dated-timers.ts';
import type { DraftMeta } from './draft-meta.ts';

/** By how much a handler has enlarged each part of the state, in bytes. `rows` includes `cells`. */
interface Growth {
  readonly rows: number;
  readonly cells: number;
  readonly records: number;
  readonly timers: number;
  /** By how many the pending timers have increased. */
  readonly timerCount: number;
}

/**
 * Decides which handlers may succeed while a member is short of memory. Only the draft shows what a handler does, so each
 * method runs it first. The caller undoes the handler if a method throws `CommandFailed`.
 */
export class ShortageRules {
  readonly #handlers: Handlers;
  readonly #dates: DatedTimers;
  readonly #meta: DraftMeta;

  constructor(handlers: Handlers, dates: DatedTimers, meta: DraftMeta) {
    this.#handlers = handlers;
    this.#dates = dates;
    this.#meta = meta;
  }

  /** A command that frees memory passes even if its idempotency record or a timer takes more, because those will end. */
  command<Result>(shortage: Shortage | null, run: () => Result): Result {
    if (shortage === null) return run();
    const growth = this.#measure();
    const result = run();
    const { rows, timers, records } = growth();
    if (rows < 0 || rows + timers < 0 || rows + timers + records <= 0) return result;
    throw new CommandFailed(shortage.message, { reason: 'short-of-memory' });
  }

  /** A command of a caller whose records exceed their share must free as much as its record takes. A recorded retry adds nothing. */
  overShare<Result>(message: string, run: () => Result): Result {
    const growth = this.#measure();
    const result = run();
    const { rows, timers, records } = growth();
    if (rows + timers + records <= 0) return result;
    throw new CommandFailed(message, { reason: 'short-of-memory' });
  }

  /**
   * A timer has no caller who could react, and may be what deletes rows, so only a severe shortage fails it. Even then it may
   * keep its place in a cell or in the id of its next timer, because neither can grow without bounds.
   */
  timer(shortage: Shortage | null, handler: string, run: () => void): void {
    const growth = shortage?.isSevere === true ? this.#measure() : null;
    run();
    if (shortage === null || growth === null) return;
    const { rows, cells, timers, timerCount } = growth();
    if (rows - cells < 0 || rows - cells + timers <= 0 || (rows === cells && timerCount <= 0)) return;
    const message = `the timer ${handler} would enlarge the state, but ${shortage.message}`;
    throw new CommandFailed(message, { reason: 'short-of-memory' });
  }

  /** Returns a function that gives the growth since this call. */
  #measure(): () => Growth {
    const { database, idempotent } = this.#handlers;
    const all = database.memoryBytes();
    const before = {
      cells: database.cellBytes,
      records: idempotent.memoryBytes,
      dates: this.#dates.memoryBytes,
      dateCount: this.#dates.size,
    };
    return () => {
      const records = idempotent.memoryBytes - before.records;
      const dates = this.#dates.memoryBytes - before.dates;
      const delays = this.#meta.timerGrowth();
      return {
        rows: database.memoryBytes() - all - records - dates,
        cells: database.cellBytes - before.cells,
        records,
        timers: delays.bytes + dates,
        timerCount: delays.count + this.#dates.size - before.dateCount,
      };
    };
  }
}
