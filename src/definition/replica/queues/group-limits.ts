import type { QueueSettings } from '../../declaration/queue.ts';
import type { Database } from '../../tables/database.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';

/** The settings that handlers and operators have given one group. Each leaves the other's field alone. */
export interface GroupRow {
  readonly group: string;
  readonly limit?: number;
  readonly isPaused?: true;
}

/** No group can have this name. */
export const WHOLE_QUEUE = '';

/** The limits of `setConcurrency`, and an operator's pauses. Only a group that has either has a row. */
export class GroupLimits {
  readonly store: Store;
  readonly #settings: QueueSettings;
  readonly #database: Database;

  constructor(queue: string, settings: QueueSettings, database: Database) {
    this.#settings = settings;
    this.#database = database;
    this.store = database.add(`#groups:${queue}`, {
      key: ({ group }: GroupRow) => group,
      indexes: {
        paused: ({ group, isPaused }: GroupRow) => (isPaused && group !== WHOLE_QUEUE ? group : null),
      },
    });
  }

  /** A watch that asks this depends on it. */
  get isQueuePaused(): boolean {
    if (this.store.size === 0 && !this.store.isWatchedQueryRunning) return false;
    return (this.store.get(WHOLE_QUEUE) as GroupRow | undefined)?.isPaused === true;
  }

  /** The number of groups that an operator has paused one by one. */
  get pausedGroups(): number {
    return this.store.treeOf('paused').size;
  }

  /** Returns the first of those groups, by name. */
  firstPaused(count: number): string[] {
    const rows = this.store.treeOf('paused').values('', PREFIX_END).take(count);
    return Array.from(rows, (row) => (decodeRow(row as Encoded) as GroupRow).group);
  }

  isPaused(group: string): boolean {
    return this.#rowOf(group)?.isPaused === true;
  }

  /** Returns how many tasks of a group may be claimed at once. */
  limitOf(group: string): number {
    const { ordered, groupConcurrency } = this.#settings;
    const row = this.#rowOf(group);
    if (row?.isPaused) return 0;
    // The limit may have been set before the queue became ordered.
    return Math.min(row?.limit ?? groupConcurrency, ordered ? 1 : Infinity);
  }

  setLimit(group: string, limit: number | undefined): void {
    this.#put(group, limit, this.#rowOf(group)?.isPaused === true);
  }

  /** Returns whether that is a change. */
  setPaused(group: string, isPaused: boolean): boolean {
    const row = this.#rowOf(group);
    this.#put(group, row?.limit, isPaused);
    return isPaused !== (row?.isPaused === true);
  }

  #rowOf(group: string): GroupRow | undefined {
    const row = this.store.size === 0 ? undefined : this.store.content.rows.get(sortKey(group) as string);
    return row === undefined ? undefined : (decodeRow(row as Encoded) as GroupRow);
  }

  #put(group: string, limit: number | undefined, isPaused: boolean): void {
    const { undo } = this.#database;
    if (limit === undefined && !isPaused) this.store.delete(group, undo);
    else
      this.store.put({ group, ...(limit !== undefined && { limit }), ...(isPaused && { isPaused }) }, undo);
  }
}
