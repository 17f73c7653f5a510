import type { ApplyMeta } from '../../../../src/node/base/state-machine.ts';
import type { Position } from '../../../../src/raft/log/entry.ts';
import type { Stamp } from '../../../../src/storage/library-format.ts';
import type { TimeRecord } from '../../../../src/storage/time-record.ts';
import { type CommittedCall, timeAfter } from '../committed.ts';
import { type LateTimer, laterOf } from '../timers/late-timer.ts';
import { lengthOf, NO_PAUSE, pausesOfCommands } from '../timers/pauses.ts';
import { datesOf, delaysOf } from '../timers/pending-timers.ts';
import { stepsBetweenTimers } from '../timers/timer-stops.ts';
import { type OnDate, watchedStamp } from './handler-date.ts';
import { StampDriver, standaloneSeed } from './stamp-driver.ts';
import type { Subject } from './subject.ts';
import { type Tables, TimedDriver } from './timed-driver.ts';
import type { UntypedStateMachine } from './untyped-machine.ts';

/** The date at which every case without a cluster begins. */
export const NEW_YEAR_2026 = 1_767_225_600_000;

/** The part of an instance's time that a snapshot or a restart keeps. */
export interface TimeCheckpoint {
  readonly tables: Tables;
  readonly isStamped: boolean;
  readonly elapsedMs: number;
  /** The number of indexes that the stops at timers have used. */
  readonly stops: number;
}

interface TimeOptions {
  readonly isPersistent: boolean;
  /** Returns the part of `meta` that names the active version. */
  readonly versionMeta: () => Pick<ApplyMeta, 'version'> | undefined;
  readonly onTimer: (name: string) => void;
  readonly onDate: OnDate | undefined;
}

/** The time of one instance without a cluster: its stamps, its timers, and the pauses after its commands. */
export class InstanceTime {
  readonly timed: TimedDriver;
  readonly stamps: StampDriver;
  /** Returns the date of the leader that runs handlers on this state, if they replicate writes. */
  leaderDateMs: (() => number) | null = null;
  /** See `DatedMachine`. */
  lateTimer: LateTimer | null = null;
  /** Whether the current step of time has passed the deadline of a timer. */
  isStepLate = false;
  readonly #subject: Subject;
  readonly #machine: UntypedStateMachine;
  readonly #options: TimeOptions;
  /** The timers' own time begins only once the state machine uses them. */
  #elapsedMs = 0;
  /** The date of the last command or timer. */
  #handledMs = NEW_YEAR_2026;
  /** The number of further time records that the stops at timers have needed. */
  #stops = 0;
  /** The circumstances that the last command had in a cluster. */
  #repeated: CommittedCall | undefined;

  constructor(subject: Subject, machine: UntypedStateMachine, options: TimeOptions) {
    this.#subject = subject;
    this.#machine = machine;
    this.#options = options;
    this.stamps = new StampDriver((index) => this.stampAt(index), { isLazy: subject.isDefined });
    this.timed = new TimedDriver(machine, !subject.hasModel, ({ index, term }) => ({
      index: this.#shownIndex(index),
      term,
      ...options.versionMeta(),
      ...this.stampMeta(this.#nextStamp(index)),
    }));
    this.timed.onTimer = (name) => {
      options.onTimer(name);
      this.#handledMs = this.stampMs;
    };
  }

  /** The date of the next stamp. */
  get stampMs(): number {
    return NEW_YEAR_2026 + this.#elapsedMs;
  }

  /** See `DatedMachine`. In a changeover, the rows can hold the dates of both clocks. */
  get dateMs(): number | null {
    const leaderMs = this.leaderDateMs?.() ?? null;
    return this.#subject.hasSimulatedDates ? Math.max(this.#handledMs, leaderMs ?? 0) : leaderMs;
  }

  stampAt(index: number): Stamp {
    return { time: this.stampMs, seed: standaloneSeed(index) };
  }

  /** Returns the part of `meta` that holds a stamp. A definition's stamp reports each read of its time. */
  stampMeta(stamp: Stamp | undefined): { readonly stamp?: Stamp } {
    if (stamp === undefined) return {};
    const onDate: OnDate = (dateMs) => {
      this.#subject.onSimulatedDate();
      this.#options.onDate?.(dateMs);
    };
    return { stamp: this.#subject.isDefined ? watchedStamp(stamp, onDate) : stamp };
  }

  checkpoint(): TimeCheckpoint {
    const [elapsedMs, stops] = [this.#elapsedMs, this.#stops];
    return { tables: this.timed.freeze(), isStamped: this.stamps.isActive, elapsedMs, stops };
  }

  resume({ tables, isStamped, elapsedMs, stops }: TimeCheckpoint): void {
    [this.#elapsedMs, this.#stops] = [elapsedMs, stops];
    this.#handledMs = this.stampMs;
    this.stamps.resume(isStamped);
    this.timed.load(tables);
  }

  /** @param count - The number of the command in a standalone run, or null if it has a position in a log. */
  beginCommand(count: number | null): void {
    this.#handledMs = this.stampMs;
    this.#repeated = count === null ? undefined : this.#subject.committed?.calls[count - 1];
    if (this.#repeated !== undefined) this.#stops = 0;
  }

  /** The timers after a command of a cluster do not get that command's random values. */
  endCommand(): void {
    if (this.#repeated !== undefined) this.#repeated = { ...this.#repeated, stamp: undefined };
  }

  /** Yields the time records of the pause after a command of a standalone run. The caller applies each before the next. */
  *pauseAfter(command: Uint8Array, index: number): Generator<TimeRecord> {
    const { committed, startIndex } = this.#subject;
    const elapsedMs =
      committed === null
        ? lengthOf(pausesOfCommands.get(command) ?? NO_PAUSE, this.timed.tables.timers.untilNextMs)
        : Math.max(0, timeAfter(committed, index - startIndex) - this.#elapsedMs);
    const record = this.timed.recordAfter(index, elapsedMs, committed === null);
    if (record === null) {
      this.#elapsedMs += elapsedMs;
      return;
    }
    let isFirst = true;
    for (const stepMs of this.stepsOf(elapsedMs)) {
      if (!isFirst) this.#stops += 1;
      isFirst = false;
      yield { ...record, elapsedMs: stepMs };
    }
  }

  /** Advances the time, and calls the hooks that are due. */
  applyRecord(position: Position, record: TimeRecord): Promise<void> {
    this.#elapsedMs += record.elapsedMs;
    return this.timed.applyRecord(position, record);
  }

  /** Divides a time of a standalone run into the steps of its time records. */
  stepsOf(elapsedMs: number, wallMs?: () => number): Iterable<number> {
    if (!this.#subject.stopsAtTimers) return [elapsedMs];
    return stepsBetweenTimers(elapsedMs, {
      deadlinesWithin: (withinMs) => {
        this.isStepLate = false;
        const dates = wallMs === undefined ? [] : datesOf(this.#machine, wallMs(), withinMs);
        return [...delaysOf(this.timed.tables.timers, withinMs), ...dates];
      },
      onLate: (timer) => {
        this.isStepLate = true;
        this.lateTimer = laterOf(this.lateTimer, timer);
      },
    });
  }

  /** Each stop has its own index, as it would in a log. A persistent state machine may compare the index with its position. */
  #shownIndex(index: number): number {
    return this.#options.isPersistent ? index : (this.#repeated?.index ?? index) + this.#stops;
  }

  #nextStamp(index: number): Stamp | undefined {
    const { stamp } = this.stamps.next(index);
    const seed = this.#repeated?.stamp?.seed;
    return stamp === undefined || seed === undefined ? stamp : { time: stamp.time, seed };
  }
}
