import type { TaskRow } from '../../declaration/task-row.ts';
import type { Database } from '../../tables/database.ts';

/** The states into which a task can change. In the last two, it has no row. */
export const TASK_STATES = ['waiting', 'running', 'dead', 'succeeded', 'deleted'] as const;

/** A new state of a task, or the failure of an attempt. */
export type TaskChange = (typeof TASK_STATES)[number] | 'failed';

export type Death = Pick<TaskRow, 'id' | 'attempts' | 'error'>;

/** The changes that one entry has made to the tasks of one queue. */
export interface QueueChanges {
  readonly queue: string;
  readonly counts: Readonly<Partial<Record<TaskChange, number>>>;
  readonly deaths: readonly Death[];
}

/** Collects the changes in one queue of the leader's draft, until their entry is finished. The leader then counts and logs them. */
export class TaskChanges {
  readonly #queue: string;
  readonly #database: Database;
  #counts: Partial<Record<TaskChange, number>> | null = null;
  #deaths: Death[] = [];

  constructor(queue: string, database: Database) {
    this.#queue = queue;
    this.#database = database;
  }

  /** A migration has no undo. It is not counted, because its trial may be repeated. */
  count(change: TaskChange, times = 1): void {
    const { undo } = this.#database;
    if (undo === null) return;
    this.#counts ??= {};
    const counts = this.#counts;
    const before = counts[change] ?? 0;
    counts[change] = before + times;
    undo.push(() => {
      counts[change] = before;
    });
  }

  addDeath({ id, attempts, error }: TaskRow): void {
    const { undo } = this.#database;
    if (undo === null) return;
    this.#deaths.push({ id, attempts, error });
    undo.push(() => void this.#deaths.pop());
  }

  /** Returns null if nothing has changed. */
  take(): QueueChanges | null {
    if (this.#counts === null) return null;
    const changes = { queue: this.#queue, counts: this.#counts, deaths: this.#deaths };
    this.#counts = null;
    this.#deaths = [];
    return changes;
  }
}
