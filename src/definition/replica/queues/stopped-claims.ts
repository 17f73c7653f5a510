import type { Database } from '../../tables/database.ts';
import { decodeRow } from '../../tables/row-reader.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';

export interface StoppedClaim {
  readonly id: string;
  readonly group?: string | undefined;
  readonly token: number;
  readonly lease: number;
  readonly startedAt?: number | undefined;
}

/**
 * The claims of the tasks that were deleted or stopped from outside while they ran. Their functions may still be running, so each keeps
 * its id and its place in its group, until its worker reports or its lease ends.
 */
export class StoppedClaims {
  readonly store: Store;
  readonly #database: Database;

  constructor(queue: string, database: Database) {
    this.#database = database;
    this.store = database.add(`#stopped:${queue}`, {
      key: ({ id }: StoppedClaim) => id,
      indexes: { group: ({ group }: StoppedClaim) => group, lease: ({ lease }: StoppedClaim) => lease },
    });
  }

  get size(): number {
    return this.store.size;
  }

  has(id: string): boolean {
    return this.size > 0 && this.store.content.rows.get(sortKey(id) as string) !== undefined;
  }

  get(id: string): StoppedClaim | undefined {
    return this.size === 0 ? undefined : (this.store.get(id) as StoppedClaim | undefined);
  }

  countIn(group: string): number {
    if (this.size === 0) return 0;
    const low = sortKey(group) as string;
    return this.store.treeOf('group').count(low, low + PREFIX_END);
  }

  /** Returns the claims of one group, or all. A watch depends on every claim, because each takes an id from all groups. */
  list(group: string | undefined): StoppedClaim[] {
    this.store.noteRange(undefined, '', PREFIX_END);
    if (this.size === 0) return [];
    const low = group === undefined ? '' : (sortKey(group) as string);
    const rows = this.store.treeOf(group === undefined ? undefined : 'group').values(low, low + PREFIX_END);
    return Array.from(rows, claimIn);
  }

  ofLease(lease: number): StoppedClaim[] {
    if (this.size === 0) return [];
    const low = sortKey(lease) as string;
    return Array.from(this.store.treeOf('lease').values(low, low + PREFIX_END), claimIn);
  }

  firstOf(lease: number): StoppedClaim | undefined {
    const low = sortKey(lease) as string;
    const row = this.size === 0 ? undefined : this.store.treeOf('lease').first(low, low + PREFIX_END);
    return row === undefined ? undefined : claimIn(row);
  }

  /** Yields each lease that has such a claim. The caller may delete the claims of that lease before it asks for the next. */
  *leases(): Generator<number> {
    for (let low = ''; this.size > 0;) {
      const row = this.store.treeOf('lease').first(low, PREFIX_END);
      if (row === undefined) return;
      const { lease } = claimIn(row);
      yield lease;
      low = sortKey(lease) + PREFIX_END;
    }
  }

  add(claim: StoppedClaim): void {
    this.store.put(claim, this.#database.undo);
  }

  delete(id: string): void {
    this.store.delete(id, this.#database.undo);
  }
}

const claimIn = (row: string): StoppedClaim => decodeRow(row as Encoded) as StoppedClaim;
