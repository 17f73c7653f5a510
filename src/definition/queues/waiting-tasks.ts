import { decodeRow } from '../tables/row-reader.ts';
import type { Encoded } from '../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../tables/sort-key.ts';
import type { Store } from '../tables/store.ts';
import { DELAYED, type Lane, READY, RETRIED, SUSPECT } from './lanes.ts';
import type { NextDue } from './protocol.ts';
import type { TaskRow } from './task-row.ts';

/** A task, and the length of its stored row. */
export interface Found {
  readonly task: TaskRow;
  readonly bytes: number;
}

export interface Due extends Found {
  readonly lane: Lane;
  /** The date since which the task has been due. */
  readonly since: number;
}

export const LANES = [READY, DELAYED, RETRIED, SUSPECT] as const;

export const found = (row: Encoded): Found => ({ task: decodeRow(row) as TaskRow, bytes: row.length });

/**
 * Finds the next tasks of a queue, or of one of its groups. It reads the index itself, because the limits of `list` depend on the
 * member's heap, and must not hide a task.
 *
 * A retry that lies further ahead than the longest delay was dated by a clock that was ahead. It counts as due, and so does not wait
 * for that date. A task with a delay of its own gets no such correction, because it must not run early.
 */
export class WaitingTasks {
  readonly #store: Store;
  readonly #index: 'state' | 'group';
  readonly #head: string;
  readonly #retryMsMax: number;

  constructor(store: Store, group: string | undefined, retryMsMax: number) {
    this.#store = store;
    this.#index = group === undefined ? 'state' : 'group';
    this.#head = group ?? 'waiting';
    this.#retryMsMax = retryMsMax;
  }

  /** Returns the next task of a lane, if that is due. */
  dueIn(lane: Lane, dateMs: number): Due | undefined {
    const first = this.#end(lane, false);
    if (first === undefined) return undefined;
    const last = lane >= RETRIED ? this.#end(lane, true) : undefined;
    if (last !== undefined && last.task.dueAt > dateMs + this.#retryMsMax) return { ...last, lane, since: 0 };
    return lane === READY || first.task.dueAt <= dateMs
      ? { ...first, lane, since: first.task.dueAt }
      : undefined;
  }

  /** The result stays the same while any task is ready, so a busy queue sends its watchers nothing. */
  nextDue(): NextDue {
    if (this.#end(READY, false) !== undefined) return [0, 0];
    const firsts = ([DELAYED, RETRIED, SUSPECT] as const).flatMap(
      (lane) => this.#end(lane, false)?.task.dueAt ?? [],
    );
    const lasts = ([RETRIED, SUSPECT] as const).flatMap((lane) => this.#end(lane, true)?.task.dueAt ?? []);
    return firsts.length === 0 ? null : [Math.min(...firsts), Math.max(0, ...lasts) - this.#retryMsMax];
  }

  /** Returns the first or the last task of a lane. A watch depends only on the part of the lane up to that task. */
  #end(lane: Lane, isLast: boolean): Found | undefined {
    const low = sortKey([this.#head, lane]) as string;
    const high = low + PREFIX_END;
    const [entry] = this.#store.treeOf(this.#index).entries(low, high, isLast);
    if (entry === undefined) this.#store.noteRange(this.#index, low, high);
    else if (isLast) this.#store.noteRange(this.#index, entry[0], high);
    else this.#store.noteRange(this.#index, low, `${entry[0]}\0`);
    return entry && found(entry[1] as Encoded);
  }
}
