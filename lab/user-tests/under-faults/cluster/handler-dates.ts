import type { Index } from '../../../../src/raft/log/entry.ts';
import type { OnDate } from '../instance/handler-date.ts';

/** A command, by the number of its call, or a timer or an activation. */
export type HandlerStep =
  { readonly operation: number } | { readonly timer: string } | { readonly activation: number };

/** Records the dates at which the handlers of one cluster have run, for the invariant and for the steps of a failure. */
export class HandlerDates {
  /** The first date that the handler in progress has read, if any. */
  current: number | undefined;
  readonly #latest = new Map<Index, number>();
  /** The first date that each step has read, in its latest run. */
  readonly #seen = new Map<string, number>();

  /** Notes that a handler begins at a date, and returns the listener for the dates that it reads. */
  begin(step: HandlerStep, index: Index, beganAtMs: number): OnDate {
    this.#reach(index, beganAtMs);
    this.current = undefined;
    return (dateMs) => {
      this.current ??= dateMs;
      this.#seen.set(keyOf(step, index), this.current);
      this.#reach(index, dateMs);
    };
  }

  #reach(index: Index, dateMs: number): void {
    this.#latest.set(index, Math.max(dateMs, this.#latest.get(index) ?? dateMs));
  }

  /** Returns the date that a step has read, if any. Only a timer needs its index. */
  seenBy(step: HandlerStep, index: Index = 0): number | undefined {
    return this.#seen.get(keyOf(step, index));
  }

  /** Returns the latest date of the handlers that ran for one entry, if any did. */
  at(index: Index): number | undefined {
    return this.#latest.get(index);
  }

  /** Returns the latest date up to an entry, or null if there is none. The leaders' clocks can disagree, but no row then lies in the future. */
  upTo(last: Index): number | null {
    let latestMs: number | null = null;
    for (const [index, dateMs] of this.#latest)
      if (index <= last) latestMs = Math.max(dateMs, latestMs ?? dateMs);
    return latestMs;
  }
}

function keyOf(step: HandlerStep, index: Index): string {
  return `${JSON.stringify(step)} ${'timer' in step ? index : ''}`;
}
