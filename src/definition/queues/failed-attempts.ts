import type { Database } from '../tables/database.ts';
import type { TaskRow } from './task-row.ts';

/** An attempt that the leader has recorded as failed, or a task that it could not start. */
export interface FailedAttempt {
  readonly queue: string;
  readonly id: string;
  readonly attempts: number;
  readonly error: string;
  readonly isDead: boolean;
}

/** Collects the failures in one queue of the leader's draft, until their entry is finished. The leader then counts and logs them. */
export class FailedAttempts {
  readonly #queue: string;
  readonly #database: Database;
  readonly #failures: FailedAttempt[] = [];

  constructor(queue: string, database: Database) {
    this.#queue = queue;
    this.#database = database;
  }

  add({ id, attempts }: TaskRow, error: string, isDead: boolean): void {
    this.#failures.push({ queue: this.#queue, id, attempts, error, isDead });
    this.#database.undo?.push(() => void this.#failures.pop());
  }

  take(): FailedAttempt[] {
    return this.#failures.splice(0);
  }
}
