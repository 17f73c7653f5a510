import type { Shortage } from '../../../node/memory/memory-guard.ts';
import type { Stamp } from '../../../storage/library-format.ts';
import type { Origin } from '../../base/origin.ts';
import { invalidValue } from '../../base/refusals.ts';
import type { Queue, QueueSettings } from '../../declaration/queue.ts';
import {
  type Addition,
  claimOf,
  flawOf,
  startOf,
  type TaskRow,
  without,
} from '../../declaration/task-row.ts';
import { decodeTask, glanceAtTask } from '../../protocol/stored-task.ts';
import type { Database } from '../../tables/database.ts';
import type { Undo } from '../../tables/indexes.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Store } from '../../tables/store.ts';
import { afterAdd, newTask } from './additions.ts';
import type { EndedTask, EndedTasks } from './ended-tasks.ts';
import { GroupLimits, type GroupRow } from './group-limits.ts';
import { afterPut } from './put-rows.ts';
import { type StoppedClaim, StoppedClaims } from './stopped-claims.ts';
import { TaskChanges } from './task-changes.ts';
import { Turns } from './turns.ts';

/** The date, randomness and limits that a queue needs from the leader that runs a handler or a migration. */
export interface Leader {
  /** Returns the date, and random bits that no handler sees. */
  newStamp(): Stamp;
  readonly entryBytesMax: number;
  shortage?(): Shortage | null;
}

export interface TableParts {
  readonly database: Database;
  readonly ended: EndedTasks;
  leader(): Leader;
  /** Returns the index and the origin of the running handler's entry, or null in a migration. */
  running(): { readonly index: number; readonly origin: Origin } | null;
}

const TASK_BYTES_MAX = 256 * 1024;
/** A claim and a failure add at most this much to a row. */
const ATTEMPT_BYTES = 768;
const RETRY_MS_MAX = 300_000;

/**
 * The tables of one queue. Every change of a task passes `#onWrite`, whether a worker, a handler, a migration or an operator has made
 * it. The rules that follow from a change are therefore written once, and hold for all of them.
 */
export class TaskTable {
  readonly store: Store;
  readonly settings: QueueSettings;
  /** The longest delay before a retry. */
  readonly retryMsMax: number;
  readonly parts: TableParts;
  readonly stopped: StoppedClaims;
  readonly limits: GroupLimits;
  readonly turns: Turns;
  readonly changes: TaskChanges;
  /** True while the queue itself writes. Any other write on the leader is a handler's or an operator's. */
  #isOwnWrite = false;
  /** The `next` of each task whose attempt has ended in this entry. */
  readonly #additions = new Map<string, Addition>();

  constructor(name: string, settings: QueueSettings, parts: TableParts) {
    const { database } = parts;
    this.store = database.store(name) as Store;
    this.settings = settings;
    this.retryMsMax = Math.max(settings.retryMs, RETRY_MS_MAX);
    this.parts = parts;
    this.stopped = new StoppedClaims(name, database);
    this.limits = new GroupLimits(name, settings, database);
    this.turns = new Turns(this, database);
    this.changes = new TaskChanges(name, database);
    this.store.admit = (row) => this.#admit(row as TaskRow);
    this.store.observer = {
      onWrite: (before, after, undo) => this.#onWrite(before as TaskRow, after as TaskRow, undo),
      beforeClear: () => this.#beforeClear(),
      fill: () => this.turns.fill(),
    };
    this.limits.store.observer = {
      onWrite: (before, after, undo) => this.turns.onChanged(((before ?? after) as GroupRow).group, undo),
    };
    this.stopped.store.observer = {
      onWrite: (before, after, undo) =>
        this.#onStopped([before, after] as (StoppedClaim | undefined)[], undo),
    };
  }

  /**
   * The size of the largest entry that the queue may plan with. Such an entry takes rows for a quarter of that size, and small rows
   * weigh about twelve times their size (writes/draft.ts). An entry that weighed too much could never release a worker's tasks.
   */
  get entryBytesMax(): number {
    const { database, leader } = this.parts;
    return Math.min(leader().entryBytesMax, (database.shared.weights?.maxOf('command') ?? Infinity) / 4);
  }

  /** Returns undefined for a row that is no task, too. */
  get(id: string): TaskRow | undefined {
    const row = this.store.get(id) as TaskRow | undefined;
    return row !== undefined && flawOf(row) === null ? row : undefined;
  }

  /** Returns the rows of the running tasks, of one lease, or of one of its rounds. */
  running(...claim: readonly [lease?: number, round?: number]): Iterable<string> {
    const low = sortKey(['running', ...claim]) as string;
    return this.store.treeOf('state').values(low, low + PREFIX_END);
  }

  /**
   * A task that calls the command that adds it must not run for ever. So its own `add` does nothing, unless that command has first ended
   * its attempt.
   *
   * @throws CommandRefused
   */
  add(id: string, addition: Addition): void {
    const stored = this.get(id);
    const isOwnTask = this.#isOwnTask(id);
    if (isOwnTask && stored?.state === 'running') return;
    const handle = Reflect.get(this.parts.database.tables, this.store.name) as Queue;
    this.#asOwn(() => handle.put(afterAdd(id, stored, addition, this.settings.ordered)));
    // A task's own `add` may carry a payload from before the waiting one, which must therefore still follow it.
    if (!isOwnTask) this.#setAddition(id, undefined);
  }

  /** Stores a task without the checks of `put`, which its row has passed before. */
  write(task: TaskRow): Encoded {
    const encoded = this.store.encode(task);
    this.#asOwn(() => this.store.write(this.store.sortKeyOf(task.id), encoded, this.parts.database.undo));
    return encoded;
  }

  succeed(task: TaskRow): void {
    this.#asOwn(() => this.store.delete(task.id, this.parts.database.undo));
    this.#noteEnd(task, 'succeeded');
  }

  /** Lets each `add` take effect that was waiting for an attempt that has ended. Returns the size of the rows that this has written. */
  settle(): number {
    if (this.#additions.size === 0) return 0;
    let bytes = 0;
    for (const [id, addition] of this.#additions) {
      this.#setAddition(id, undefined);
      bytes += this.write(afterAdd(id, this.get(id), addition, this.settings.ordered)).length;
    }
    return bytes;
  }

  /** Called when a migration has failed, because it has no undo. */
  forget(): void {
    this.#additions.clear();
  }

  /** The rows have no payloads. */
  #onWrite(before: TaskRow | undefined, after: TaskRow | undefined, undo: Undo | null): void {
    this.turns.onWrite(before, after, undo);
    if (this.parts.database.shared.journal === null || before?.state === after?.state) return;
    this.changes.count(after?.state ?? (this.#isFromOutside(before?.id) ? 'deleted' : 'succeeded'));
    if (before === undefined || flawOf(before) !== null) return;
    this.#onLeft(before, after === undefined);
    if (after?.state !== 'dead') return;
    const task = this.get(after.id) as TaskRow;
    this.changes.addDeath(task);
    this.#noteEnd(task, 'dead');
  }

  /** A task that ends itself frees its place at once. From outside, the claim lasts, and a deletion also cancels a waiting `add`. */
  #onLeft(task: TaskRow, isDeleted: boolean): void {
    const { id, group, next } = task;
    const isFromOutside = this.#isFromOutside(id);
    if (isFromOutside && isDeleted) this.#setAddition(id, undefined);
    else if (next !== undefined) this.#setAddition(id, next);
    const claim = isFromOutside && task.state === 'running' ? claimOf(task) : undefined;
    if (claim === undefined) return;
    this.stopped.add({ id, group, token: claim.token, lease: claim.lease, startedAt: startOf(task) });
  }

  #beforeClear(): void {
    this.turns.onCleared();
    if (this.parts.database.shared.journal === null) return;
    this.changes.count('deleted', this.store.size);
    for (const id of [...this.#additions.keys()]) if (!this.#isOwnTask(id)) this.#setAddition(id, undefined);
    for (const row of [...this.running()]) this.#onLeft(decodeTask(row), true);
  }

  /** A stopped claim takes a place in its group, and the id of a task that may be in another. */
  #onStopped(claims: readonly (StoppedClaim | undefined)[], undo: Undo | null): void {
    for (const claim of claims) {
      if (claim === undefined) continue;
      const row = this.store.content.rows.get(sortKey(claim.id) as string);
      const task = row === undefined ? undefined : glanceAtTask(row);
      this.turns.onChanged(claim.group, undo);
      if (task !== undefined && flawOf(task) === null) this.turns.onChanged(task.group, undo);
    }
  }

  #noteEnd(task: TaskRow, outcome: EndedTask['outcome']): void {
    const { ended } = this.parts;
    if (ended.isWanted) ended.note({ queue: this.store.name, task: without(task, 'next'), outcome });
  }

  #setAddition(id: string, addition: Addition | undefined): void {
    if (addition === undefined && this.#additions.size === 0) return;
    const before = this.#additions.get(id);
    if (before === addition) return;
    const set = (value: Addition | undefined): void => {
      if (value === undefined) this.#additions.delete(id);
      else this.#additions.set(id, value);
    };
    set(addition);
    this.parts.database.undo?.push(() => set(before));
  }

  #isFromOutside(id: unknown): boolean {
    return !this.#isOwnWrite && !this.#isOwnTask(id);
  }

  #isOwnTask(id: unknown): boolean {
    const task = this.parts.running()?.origin.task;
    if (task === undefined) return false;
    const [queue, ownId] = task;
    return queue === this.store.name && ownId === id;
  }

  #asOwn(write: () => void): void {
    this.#isOwnWrite = true;
    try {
      write();
    } finally {
      this.#isOwnWrite = false;
    }
  }

  /** Checks each row that `add`, `put`, an import or a correction stores. */
  #admit(row: TaskRow): Encoded {
    const { store } = this;
    const flaw = flawOf(row);
    if (flaw !== null) {
      const [field, expected] = flaw;
      throw invalidValue(
        `${store.name}.${field}`,
        `must be ${expected}. To make a task, call ${store.name}.add`,
      );
    }
    const now = (): number => this.parts.leader().newStamp().time;
    const task = this.#isOwnWrite ? row : afterPut(row, this.get(row.id), this.settings, now);
    const encoded = store.encode(task);
    // A task must fit into an entry twice, with its claim and in the answer.
    const bytesMax = Math.min(TASK_BYTES_MAX, Math.floor(this.entryBytesMax / 4));
    if (encoded.length <= bytesMax || this.#sizeOf(task) <= bytesMax) return encoded;
    throw invalidValue(
      store.name,
      `takes tasks of at most ${bytesMax} bytes. Store a large value in a table, and add its key`,
    );
  }

  /** The queue's own records do not count, and a claim returns only one of two payloads. */
  #sizeOf(task: TaskRow): number {
    const sizeOf = (row: TaskRow): number => this.store.encode(row).length;
    if (this.#isOwnWrite) return sizeOf(newTask(task.id, task.next ?? task));
    return Math.max(sizeOf(newTask(task.id, task)), sizeOf(without(task, 'next')) - ATTEMPT_BYTES);
  }
}
