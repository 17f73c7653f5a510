// A definition's handlers see simulated dates, and store them in rows. The test's own functions compare those rows with
// the clock, so they must see the same date. Otherwise the verdict would depend on the day of the test.
import type { Stamp } from '../../../../src/storage/library-format.ts';
import { withEnvironment } from '../../sandbox/environment.ts';
import type { LateTimer } from '../timers/late-timer.ts';
import type { UntypedStateMachine } from './untyped-machine.ts';

/** A state machine, as the invariant sees it. */
export interface DatedMachine {
  readonly machine: UntypedStateMachine;
  /** The handlers' date. Null while replayed commands get their dates only from arbitraries, which see the real clock. */
  readonly dateMs: number | null;
  /** The timer that a standalone run has delayed most, if any. */
  readonly lateTimer?: LateTimer | null;
}

/** Called with each date that a handler reads. */
export type OnDate = (dateMs: number) => void;

/** Drawing from the handlers' random numbers would change the values that they get. */
const { random } = Math;

/** Calls a function of the test with a clock that stands at `dateMs`, or with the real one if that is null. */
export function atDate<T>(dateMs: number | null, call: () => T, onRead?: OnDate): T {
  if (dateMs === null) return call();
  const now = (): number => {
    onRead?.(dateMs);
    return dateMs;
  };
  return withEnvironment({ now, random }, call);
}

/** Returns a stamp that reports each read of its time, which is the only clock of a replayed command. */
export function watchedStamp(stamp: Stamp, onDate: OnDate): Stamp {
  return {
    get time() {
      onDate(stamp.time);
      return stamp.time;
    },
    get seed() {
      return stamp.seed;
    },
  };
}

/** Returns the words that follow a step in a failure. They are empty unless its handler has read a date. */
export function describeDate(dateMs: number | undefined): string {
  return dateMs === undefined ? '' : `, at the date ${new Date(dateMs).toJSON()}`;
}

/**
 * Returns the words that follow the failure of an invariant. They are empty unless it has read the date, which its author may
 * take for today's.
 */
export function describeInvariantDate(dateMs: number | undefined): string {
  if (dateMs === undefined) return '';
  return ` (it read the simulated date ${new Date(dateMs).toJSON()}, which is the handlers' date and not today's)`;
}
