// The command line and the console send these requests in the admin operations `describeState` and `browseState`. Each answer is one
// bounded step, whose cost does not depend on the size of a table. A member keeps nothing between two of them.
import type { TaskRow } from '../declaration/task-row.ts';
import type { DeadTasks, KeyParts, Selection, TableSummary, TaskSurvey } from './admin.ts';

/** The answers to `describeState`, by action. They come from the member's own state, so they need no quorum, and have no rows. */
export interface Descriptions {
  tables(request: object): readonly TableDescription[];
  workers(request: { readonly table: string }): WorkerList;
  groups(request: { readonly table: string }): BusyGroups;
  leases(request: { readonly caller: string }): CallerLeases;
}

/** The answers to `browseState`, by action. They are linearizable. */
export interface Pages {
  rows(request: Selection & PageRequest & { readonly index?: string | undefined }): RowPage;
  tasks(request: TaskFilter & PageRequest): TaskPage;
  survey(request: DeadTasks & { readonly after?: KeyParts | undefined }): SurveyStep;
}

export type RequestOf<Actions> = {
  [Action in keyof Actions]: Actions[Action] extends (request: infer Fields) => unknown
    ? { readonly action: Action } & Fields
    : never;
}[keyof Actions];

export interface TableDescription extends TableSummary {
  readonly isQueue: boolean;
  readonly indexes: readonly string[];
}

export interface WorkerSummary {
  readonly lease: number;
  /** The name in the worker's credential. It is null for a holder of the secret. */
  readonly caller: string | null;
  /** `HOST:PID`, as the worker has stated it. This, `group` and `concurrency` are null if the lease lacks its label. */
  readonly process: string | null;
  readonly group: string | null;
  readonly concurrency: number | null;
  readonly running: number;
  /** The tasks that were stopped or deleted, and whose functions have not returned. */
  readonly stopping: number;
  /** The date at which the oldest of all those began. */
  readonly busySince: number | null;
  readonly isHung: boolean;
}

export const WORKERS_MAX = 1000;

export interface WorkerList {
  /** The member's date, with which to compare the other dates. */
  readonly dateMs: number;
  readonly count: number;
  /** At most `WORKERS_MAX`, beginning with the hung ones. */
  readonly workers: readonly WorkerSummary[];
}

export interface GroupSummary {
  readonly group: string;
  readonly waiting: number;
  /** The claims that count toward the limit, and in an ordered queue the dead tasks too. */
  readonly taken: number;
  /** Null if the group has no limit. */
  readonly limit: number | null;
  readonly isPaused: boolean;
}

export interface BusyGroups {
  /** The groups with the most waiting tasks, in falling order. */
  readonly busiest: readonly GroupSummary[];
  /** False if the queue has so many groups that one with under a 2,000th of the waiting tasks may be missing. */
  readonly isExact: boolean;
  /** The first of the groups that an operator has paused, by name. */
  readonly paused: readonly GroupSummary[];
}

/** The leases of a caller that have not ended. */
export interface CallerLeases {
  readonly leases: number;
  /** How many of them belong to workers, and how many tasks those are running. */
  readonly workers: number;
  readonly running: number;
  /** The greatest id, or 0. Any later lease has a greater one. */
  readonly idMax: number;
}

export interface PageRequest {
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  /** Default: 50. A page can have fewer, and never has more than 500. */
  readonly limit?: number | undefined;
}

export interface RowPage {
  readonly kind: TableSummary['kind'];
  /** The number of selected rows on all pages. */
  readonly total: number;
  /** Each row, or the value of a cell, is an item (common/items/item-tags.ts). */
  readonly rows: readonly (readonly [key: KeyParts, row: Uint8Array])[];
  /** Null on the last page. */
  readonly next: string | null;
}

/** Selects the tasks of the queue `table` that pass every given filter. */
export interface TaskFilter extends Omit<DeadTasks, 'tokenMax'> {
  readonly state?: TaskRow['state'] | undefined;
}

/** The first reason that keeps a waiting task from its next attempt. With `turn`, nothing does but the tasks before it. */
export type WaitReason =
  | 'queue-paused'
  | 'group-paused'
  | 'date'
  | 'retry'
  | 'stopped-attempt'
  | 'order'
  | 'group-limit'
  | 'no-worker'
  | 'hung-workers'
  | 'turn';

export interface TaskSummary {
  readonly id: string;
  readonly state: TaskRow['state'];
  readonly group: string | null;
  readonly attempts: number;
  readonly error: string | null;
  /** The dates are null in a row that is no task. `startedAt` is also null unless the task runs. */
  readonly addedAt: number | null;
  readonly dueAt: number | null;
  readonly startedAt: number | null;
  /** The fencing token of the running attempt. */
  readonly token: number | null;
  /** The worker that runs the task, or that still runs a stopped attempt with its id. */
  readonly worker: WorkerSummary | null;
  readonly waitsFor: WaitReason | null;
  /** Whether an `add` waits for the end of the running attempt. */
  readonly isAddedAgain: boolean;
  /** An item. */
  readonly payload: Uint8Array;
}

/** A filter can leave a page empty although more follow, because each page examines a bounded number of tasks. */
export interface TaskPage {
  readonly dateMs: number;
  readonly attemptsMax: number;
  /** The number of tasks that all pages examine, and how many of them this page and the earlier ones have examined. */
  readonly total: number;
  readonly examined: number;
  readonly tasks: readonly TaskSummary[];
  readonly next: string | null;
}

/** Counts only the tasks of this step, except in `dead`. It has all of their errors. */
export interface SurveyStep extends TaskSurvey {
  readonly next: KeyParts | null;
}
