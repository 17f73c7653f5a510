import {
  DELAYED,
  LANES,
  type Lane,
  type LaneSettings,
  laneOf,
  READY,
  RETRIED,
  SUSPECT,
} from '../../declaration/lanes.ts';
import type { TaskRow } from '../../declaration/task-row.ts';
import { decodeTask, glanceAtTask } from '../../protocol/stored-task.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';
import type { StoppedClaims } from './stopped-claims.ts';

/** A task that may be the next of its group, once it is due. */
export interface Candidate {
  readonly task: TaskRow;
  readonly lane: Lane;
  /** The length of its stored row. */
  readonly bytes: number;
}

/** Says when there is a task for a worker, without reading a clock. */
export interface Outlook {
  isReady: boolean;
  /** The earliest date of a task that is no suspect, and that of a suspect. Without such a task, they are infinite. */
  fromMs: number;
  suspectMs: number;
  /** The latest date that the queue itself has chosen. Without such a task, it is minus infinity. */
  lastRetryMs: number;
}

export const noOutlook = (): Outlook => ({
  isReady: false,
  fromMs: Infinity,
  suspectMs: Infinity,
  lastRetryMs: -Infinity,
});

export const isDue = ({ isReady, fromMs, suspectMs }: Outlook, dateMs: number): boolean =>
  isReady || Math.min(fromMs, suspectMs) <= dateMs;

export interface LaneParts {
  readonly store: Store;
  readonly stopped: StoppedClaims;
  readonly settings: LaneSettings;
  /** The longest delay before a retry. */
  readonly retryMsMax: number;
}

type Entry = readonly [key: string, row: string];
type Decode = (row: string) => TaskRow;

const WAITING = sortKey('waiting') as string;
const LANE_KEYS = LANES.map((lane) => sortKey(lane) as string);
const NONE: readonly Candidate[] = [];

/**
 * Finds the next tasks of one group, or among those without a group. It reads the index itself, because the limits of `list` depend
 * on the member's heap, and must not hide a task. The caller checks that the group has a free place.
 *
 * A retry that lies further ahead than the longest delay was dated by a clock that was ahead. It counts as due, and so does not wait
 * for that date. A date that a user has chosen gets no such correction, because its task must not run early.
 */
export class WaitingTasks {
  readonly #parts: LaneParts;
  readonly #group: string | undefined;
  readonly #head: string;
  /** The candidates of each lane. `take` reads only the lane of the previous task again. */
  readonly #lanes: (readonly Candidate[] | undefined)[] = [];

  constructor(parts: LaneParts, group: string | undefined) {
    this.#parts = parts;
    this.#group = group;
    this.#head = group === undefined ? WAITING : (sortKey(group) as string);
  }

  /** Returns the next task that is due. The caller claims it before the next call. */
  take(dateMs: number, maySuspect: boolean): Candidate | undefined {
    const mayBegin = ({ task, lane }: Candidate): boolean =>
      (lane !== SUSPECT || maySuspect) &&
      (lane === READY || task.dueAt <= dateMs || this.#isAhead(task, lane, dateMs));
    if (this.#isOrdered) return this.#inOrder(decodeTask).find(mayBegin);
    // A task whose date lies ahead is due only because that date is wrong.
    const sinceOf = ({ task }: Candidate): number => (task.dueAt > dateMs ? -Infinity : task.dueAt);
    let best: Candidate | undefined;
    for (const lane of this.#usedLanes()) {
      this.#lanes[lane] ??= this.#endsOf(lane, decodeTask);
      for (const candidate of this.#lanes[lane])
        if (mayBegin(candidate) && (best === undefined || sinceOf(candidate) < sinceOf(best)))
          best = candidate;
    }
    if (best !== undefined) this.#lanes[best.lane] = undefined;
    return best;
  }

  /** Whether a task without a group is ready. A watch that asks only this stays the same while the queue is busy. */
  hasReadyTask(): boolean {
    return this.#end(READY, false) !== undefined;
  }

  /** Returns the candidates, without their payloads. */
  glance(): readonly Candidate[] {
    if (this.#isOrdered) return this.#inOrder(glanceAtTask);
    const candidates: Candidate[] = [];
    for (const lane of this.#usedLanes()) candidates.push(...this.#endsOf(lane, glanceAtTask));
    return candidates;
  }

  get #isOrdered(): boolean {
    return this.#group !== undefined && this.#parts.settings.ordered;
  }

  #isAhead({ dueAt }: TaskRow, lane: Lane, dateMs: number): boolean {
    return lane >= RETRIED && dueAt > dateMs + this.#parts.retryMsMax;
  }

  /** Most groups have only ready tasks, which one search shows. */
  #usedLanes(): readonly Lane[] {
    if (this.#group === undefined) return LANES;
    const head = this.#head;
    const other = this.#parts.store.treeOf('group').first(head + LANE_KEYS[DELAYED], head + PREFIX_END);
    return other === undefined ? [READY] : LANES;
  }

  #endsOf(lane: Lane, decode: Decode): readonly Candidate[] {
    const first = this.#end(lane, false);
    if (first === undefined) return NONE;
    const rows = lane >= RETRIED ? [first, this.#end(lane, true) as string] : [first];
    return rows.map((row) => ({ task: decode(row), lane, bytes: row.length }));
  }

  /**
   * The first task in the order holds up all others, even if its id is still taken. A delayed task stands where one would that was
   * added at its date. It cannot pass a task that has begun, and holds up none while a clock shows that it is not due.
   */
  #inOrder(decode: Decode): readonly Candidate[] {
    const { store, stopped, settings } = this.#parts;
    const [first, delayed] = ([READY, DELAYED] as const).map((lane) => {
      const low = this.#head + LANE_KEYS[lane];
      const row = store.treeOf('group').first(low, low + PREFIX_END);
      if (row === undefined) return undefined;
      const task = decode(row);
      return { task, lane: laneOf(task, settings.attemptsMax), bytes: row.length };
    });
    const isFirstPassed = delayed !== undefined && (first === undefined || passes(delayed.task, first.task));
    const candidates = (isFirstPassed ? [delayed, first] : [first]).filter((one) => one !== undefined);
    return candidates.some(({ task }) => stopped.has(task.id)) ? NONE : candidates;
  }

  /**
   * Returns the first or the last task of a lane. It passes over the tasks whose id is still taken, which are no more than the attempts
   * in progress. A watch depends only on the part of the lane up to that task. For the tasks of groups, it depends on `Turns` instead.
   */
  #end(lane: Lane, isLast: boolean): string | undefined {
    const { store, stopped } = this.#parts;
    const low = this.#head + LANE_KEYS[lane];
    const high = low + PREFIX_END;
    const tree = store.treeOf(this.#group === undefined ? 'state' : 'group');
    const isWatched = this.#group === undefined && store.isWatchedQueryRunning;
    if (!isLast && !isWatched && stopped.size === 0) return tree.first(low, high);
    const [key, row] = this.#firstFree(tree.entries(low, high, isLast)) ?? [];
    if (!isWatched) return row;
    if (key === undefined) store.noteRange('state', low, high);
    else if (isLast) store.noteRange('state', key, high);
    else store.noteRange('state', low, `${key}\0`);
    return row;
  }

  #firstFree(entries: Iterable<Entry>): Entry | undefined {
    const { stopped } = this.#parts;
    for (const entry of entries)
      if (stopped.size === 0 || !stopped.has(glanceAtTask(entry[1]).id)) return entry;
    return undefined;
  }
}

function passes(delayed: TaskRow, first: TaskRow): boolean {
  const hasBegun = first.attempts > 0 || first.wait === 'turn';
  return !hasBegun && delayed.order < first.order && delayed.dueAt <= first.addedAt;
}

export function outlookOf(candidates: readonly Candidate[]): Outlook {
  const outlook = noOutlook();
  for (const { task, lane } of candidates) {
    if (lane === READY) return { ...noOutlook(), isReady: true };
    if (lane === SUSPECT) outlook.suspectMs = Math.min(outlook.suspectMs, task.dueAt);
    else outlook.fromMs = Math.min(outlook.fromMs, task.dueAt);
    if (lane >= RETRIED) outlook.lastRetryMs = Math.max(outlook.lastRetryMs, task.dueAt);
  }
  return outlook;
}

/** Returns the earliest date of the candidates, or infinity. */
export function earliestOf(candidates: readonly Candidate[]): number {
  return candidates.reduce((dateMs, { task }) => Math.min(dateMs, task.dueAt), Infinity);
}
