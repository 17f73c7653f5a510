import type { Steps } from '../../../platform/steps.ts';
import { flawOf, type TaskRow } from '../../declaration/task-row.ts';
import { glanceAtTask } from '../../protocol/stored-task.ts';
import type { Database } from '../../tables/database.ts';
import type { Undo } from '../../tables/indexes.ts';
import { Readers } from '../../tables/readers.ts';
import { PREFIX_END } from '../../tables/sort-key.ts';
import { type GroupLimits, WHOLE_QUEUE } from './group-limits.ts';
import type { LostClaims } from './lost-claims.ts';
import { unusedReserveOf } from './reserve.ts';
import { List, type Positions, type Standing, Standings } from './standings.ts';
import {
  type Candidate,
  earliestOf,
  isDue,
  type LaneParts,
  noOutlook,
  type Outlook,
  outlookOf,
  WaitingTasks,
} from './waiting-tasks.ts';

interface Parts extends LaneParts {
  readonly limits: GroupLimits;
}

/** Returns the next task of one round. The caller claims each before it asks again. */
export type Picker = (maySuspect: boolean) => Candidate | undefined;

/** The positions of this many changed groups take about a millisecond to compute. */
const CHANGED_MAX = 256;
/** No `add` reaches this `order`. A greater one comes from a `put`, and must not push later orders toward infinity. */
const ORDER_MAX = 2 ** 80;

/**
 * Lets the groups of a queue take turns, within their limits. The tasks without a group take turns as one more group.
 *
 * **Why no limit is exceeded.** A group is in the line only while fewer of its tasks are claimed than its limit allows, counting the
 * stopped claims. Every write to a task, a stopped claim or a limit marks the group as changed, and so does the undo of that write. The
 * positions of all changed groups are computed again before any is read.
 */
export class Turns {
  readonly #parts: Parts;
  readonly #database: Database;
  /** The key is a group, or `WHOLE_QUEUE`. */
  readonly #readers = new Readers();

  constructor(parts: Parts, database: Database) {
    this.#parts = parts;
    this.#database = database;
  }

  get orderMax(): number {
    return this.#standings.orderMax;
  }

  get lostClaims(): LostClaims {
    return this.#standings.lostClaims;
  }

  /** Called on every replica, after the indexes have taken the write. */
  onWrite(before: TaskRow | undefined, after: TaskRow | undefined, undo: Undo | null): void {
    const standings = this.#standings;
    this.#replace(standings, before, after);
    undo?.push(() => this.#replace(standings, after, before));
    if (after?.state === 'running' && before?.state !== 'running') {
      const standing = after.group === undefined ? undefined : standings.changed.get(after.group);
      if (standing === undefined) standings.looseTurn = standings.nextTurn();
      else standing.turn = standings.nextTurn();
    }
    if (standings.changed.size > CHANGED_MAX) this.#update();
  }

  /** Called when a limit or a stopped claim has changed that concerns this group. */
  onChanged(group: string | undefined, undo: Undo | null): void {
    if (group === undefined || group === WHOLE_QUEUE) return;
    const standings = this.#standings;
    this.#change(standings, group, 0, 0);
    undo?.push(() => this.#change(standings, group, 0, 0));
    if (standings.changed.size > CHANGED_MAX) this.#update();
  }

  onCleared(): void {
    this.#readers.onReplaced();
  }

  /** Derives the standings from the rows of a snapshot. Kontiki's own tables precede a queue there. */
  *fill(): Steps {
    for (const row of this.#parts.store.content.rows.values('', PREFIX_END)) {
      this.#replace(this.#standings, undefined, glanceAtTask(row));
      if (this.#standings.changed.size > CHANGED_MAX) this.#update();
      yield;
    }
  }

  /** @param group - The only group whose tasks the worker takes, if it names one. */
  picker(group: string | undefined, dateMs: number): Picker {
    if (this.#parts.limits.isQueuePaused) return () => undefined;
    const waiting = new WaitingTasks(this.#parts, group);
    if (group === undefined) return (maySuspect) => this.#take(waiting, dateMs, maySuspect);
    return (maySuspect) =>
      this.#hasPlace(group, this.#standings.get(group)) ? waiting.take(dateMs, maySuspect) : undefined;
  }

  /** Returns the outlook of one group, or of the whole queue. A watch that asks this depends on it. */
  outlook(group: string | undefined): Outlook {
    if (this.#parts.limits.isQueuePaused) return noOutlook();
    const loose = group === undefined ? new WaitingTasks(this.#parts, undefined) : null;
    if (loose?.hasReadyTask()) return { ...noOutlook(), isReady: true };
    this.#database.shared.reads?.addKey(this.#readers, group ?? WHOLE_QUEUE);
    const standings = this.#update();
    const firstIn = (list: List): number | null => standings.positionOf(group ?? standings.first(list), list);
    if (firstIn(List.line) !== null) return { ...noOutlook(), isReady: true };
    const { fromMs, suspectMs, lastRetryMs } = outlookOf(loose?.glance() ?? []);
    const lastRetried = standings.positionOf(group ?? standings.last(List.retried), List.retried);
    return {
      isReady: false,
      fromMs: Math.min(fromMs, firstIn(List.dated) ?? Infinity),
      suspectMs: Math.min(suspectMs, firstIn(List.suspected) ?? Infinity),
      lastRetryMs: Math.max(lastRetryMs, lastRetried ?? -Infinity),
    };
  }

  /** Returns the earliest date of a next task that is not paused, or infinity. Between groups, it is exact to a second. */
  earliestDueMs(): number {
    if (this.#parts.limits.isQueuePaused) return Infinity;
    const group = this.#update().first(List.oldest);
    const groups = group === undefined ? [undefined] : [undefined, group];
    return earliestOf(groups.flatMap((one) => new WaitingTasks(this.#parts, one).glance()));
  }

  /** Yields the groups of which a worker could claim a task, some of them twice. Undefined stands for the tasks without a group. */
  *dueGroups(dateMs: number): Generator<string | undefined> {
    if (this.#parts.limits.isQueuePaused) return;
    if (isDue(outlookOf(new WaitingTasks(this.#parts, undefined).glance()), dateMs)) yield undefined;
    const standings = this.#update();
    yield* standings.upTo(List.line, Infinity);
    yield* standings.upTo(List.dated, dateMs);
    yield* standings.upTo(List.suspected, dateMs);
  }

  /** Returns how many places of a group's limit are taken. */
  takenPlaces(group: string, standing = this.#standings.get(group)): number {
    return (standing?.held ?? 0) + this.#parts.stopped.countIn(group);
  }

  #take(loose: WaitingTasks, dateMs: number, maySuspect: boolean): Candidate | undefined {
    const standings = this.#update();
    if (!standings.hasGroups) return loose.take(dateMs, maySuspect);
    this.#admitDueGroups(dateMs, maySuspect);
    for (;;) {
      const group = standings.first(List.line);
      if (group === undefined) return loose.take(dateMs, maySuspect);
      // This marks the group as changed, as its claim will.
      const { turn } = standings.change(group, 0, 0);
      const next =
        (standings.looseTurn < turn ? loose.take(dateMs, maySuspect) : undefined) ??
        new WaitingTasks(this.#parts, group).take(dateMs, maySuspect);
      if (next !== undefined) return next;
      // The group has joined the line for a suspect that this worker may not take, or by a clock that was ahead.
      this.#update();
      this.#admit(standings.first(List.dated, dateMs));
    }
  }

  /** Two groups with a date join the line for each that it serves, so a claim pays little if many become due together. */
  #admitDueGroups(dateMs: number, maySuspect: boolean): void {
    const standings = this.#standings;
    if (this.#admit(standings.first(List.dated, dateMs))) this.#admit(standings.first(List.dated, dateMs));
    if (maySuspect) this.#admit(standings.first(List.suspected, dateMs));
    const ahead = standings.last(List.retried);
    if ((standings.positionOf(ahead, List.retried) ?? 0) > dateMs + this.#parts.retryMsMax)
      this.#admit(ahead);
  }

  /** Moves a group into the line, with the turn that it has. That needs no write to the log. */
  #admit(group: string | undefined): boolean {
    if (group === undefined) return false;
    const standing = this.#standings.get(group) as Standing;
    const outlook = { ...noOutlook(), isReady: true };
    this.#standings.place(
      group,
      standing,
      positionsOf(standing, outlook, standing.positions[List.oldest] ?? null),
    );
    return true;
  }

  #update(): Standings {
    const standings = this.#standings;
    if (standings.changed.size === 0) return standings;
    for (const [group, standing] of standings.changed) {
      const isServed = standing.tasks > standing.held && this.#parts.limits.limitOf(group) > 0;
      const candidates = isServed ? new WaitingTasks(this.#parts, group).glance() : [];
      const outlook = this.#hasPlace(group, standing) ? outlookOf(candidates) : noOutlook();
      const second = candidates.length === 0 ? null : Math.floor(earliestOf(candidates) / 1000);
      standings.place(group, standing, positionsOf(standing, outlook, second));
    }
    return standings;
  }

  #hasPlace(group: string, standing: Standing | undefined): boolean {
    return this.takenPlaces(group, standing) < this.#parts.limits.limitOf(group);
  }

  /** The new row is counted first, so that a group whose only task changes keeps its turn. */
  #replace(standings: Standings, from: TaskRow | undefined, to: TaskRow | undefined): void {
    if (to !== undefined) {
      const order = to.next?.order ?? to.order;
      if (typeof order === 'number' && order > standings.orderMax && order < ORDER_MAX)
        standings.orderMax = order;
      this.#count(standings, to, 1);
    }
    if (from !== undefined) this.#count(standings, from, -1);
    standings.lostClaims.replace(from, to);
  }

  #count(standings: Standings, task: TaskRow, sign: 1 | -1): void {
    standings.memoryBytes += sign * unusedReserveOf(task);
    if (task.group === undefined || flawOf(task) !== null) return;
    const holds = task.state === 'running' || (task.state === 'dead' && this.#parts.settings.ordered);
    this.#change(standings, task.group, sign, holds ? sign : 0);
  }

  #change(standings: Standings, group: string, tasks: number, held: number): void {
    standings.change(group, tasks, held);
    this.#readers.onWrite(group);
    this.#readers.onWrite(WHOLE_QUEUE);
  }

  get #standings(): Standings {
    const { content } = this.#parts.store;
    content.derived ??= new Standings();
    return content.derived as Standings;
  }
}

/** The result is in the order of `List`. */
function positionsOf({ turn }: Standing, outlook: Outlook, oldestSecond: number | null): Positions {
  const { isReady, fromMs, suspectMs, lastRetryMs } = outlook;
  return [isReady ? turn : null, orNull(fromMs), orNull(suspectMs), orNull(lastRetryMs), oldestSecond];
}

const orNull = (dateMs: number): number | null => (Number.isFinite(dateMs) ? dateMs : null);
