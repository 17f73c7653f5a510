import { types } from 'node:util';
import { CommandRefused } from '../../common/errors.ts';
import { isOptions, unknownOptions } from '../../raft/option-validation.ts';
import type { Stamp } from '../../storage/library-format.ts';
import { needsWrites } from '../leases/tokens.ts';
import type { Origin } from '../origin.ts';
import { invalidValue } from '../refusals.ts';
import { looksLikeTimestamp } from '../slips.ts';
import type { Database } from '../tables/database.ts';
import type { Encoded } from '../tables/row-writer.ts';
import type { Store } from '../tables/store.ts';
import type { AddOptions, Queue, QueueSettings } from './declaration.ts';
import { FailedAttempts } from './failed-attempts.ts';
import { A_NAME, flawOf, isName, NO_LEASE, type TaskRow, without } from './task-row.ts';
import { WaitingTasks } from './waiting-tasks.ts';

/** The date, randomness and limit that a queue needs from the leader that runs a handler or a migration. */
export interface Leader {
  /** Returns the date, and random bits that no handler sees. */
  newStamp(): Stamp;
  readonly entryBytesMax: number;
}

export interface TableParts {
  readonly database: Database;
  leader(): Leader;
  /** Returns the index and the origin of the running handler's entry, or null in a migration. */
  running(): { readonly index: number; readonly origin: Origin } | null;
}

const TASK_BYTES_MAX = 256 * 1024;
/** A claim and a failure add at most this much to a row. */
const ATTEMPT_BYTES = 768;
const RETRY_MS_MAX = 300_000;
const ORDERS_PER_ENTRY = 2 ** 20;
const DELAY_MS_MAX = 2 ** 51;

/** The table of one queue, as handlers, migrations and operators write it. Workers go through `QueueEntry`. */
export class TaskTable {
  readonly store: Store;
  readonly failures: FailedAttempts;
  readonly settings: QueueSettings;
  /** The longest delay before a retry. */
  readonly retryMsMax: number;
  readonly #parts: TableParts;
  #added = { index: 0, count: 0 };

  constructor(name: string, settings: QueueSettings, parts: TableParts) {
    this.store = parts.database.store(name) as Store;
    this.failures = new FailedAttempts(name, parts.database);
    this.settings = settings;
    this.retryMsMax = Math.max(settings.retryMs, RETRY_MS_MAX);
    this.#parts = parts;
    this.store.admit = (row) => this.#admit(row as TaskRow);
  }

  /**
   * The size of the largest entry that the queue may plan with. Such an entry takes rows for a quarter of that size, and small rows
   * weigh about twelve times their size (writes/draft.ts). An entry that weighed too much could never release a worker's tasks.
   */
  get entryBytesMax(): number {
    const { database, leader } = this.#parts;
    return Math.min(leader().entryBytesMax, (database.shared.weights?.maxOf('command') ?? Infinity) / 4);
  }

  /** See `Queue.add`. */
  add(payload: unknown, options: AddOptions = {}): string {
    const { database, leader } = this.#parts;
    const { name } = this.store;
    if (database.shared.mode === 'reading')
      throw new TypeError(`only a running command, timer or migration may change ${name}`);
    // Replicas that replay commands would each read another date.
    if (database.shared.journal === null) throw needsWrites(`${name}.add`);
    if (!isOptions(options) || unknownOptions(options, ['id', 'when', 'group']).length > 0)
      throw invalidValue(`${name}.add`, 'takes only the options id, when and group');
    const { time, seed } = leader().newStamp();
    const { id = uuidOf(seed), when = 0, group } = options as AddOptions;
    const dueAt = this.#dateOf(when, time);
    if (!isName(id)) throw invalidValue(`${name}.id`, `must be ${A_NAME}`);
    if ((this.get(id)?.state ?? 'dead') !== 'dead') return id;
    const order = this.#nextOrder();
    const table = Reflect.get(database.tables, name) as Queue;
    table.put({ id, state: 'waiting', payload, group, attempts: 0, addedAt: time, dueAt, order });
    return id;
  }

  /** See `Queue.current`. */
  current(): TaskRow {
    const [queue, id] = this.#parts.running()?.origin.task ?? [];
    const task = queue === this.store.name ? this.get(id as string) : undefined;
    if (task !== undefined) return task;
    throw new CommandRefused(`this command needs a task of ${this.store.name}. Call it through bind(task)`, {
      reason: 'task-required',
    });
  }

  /** Returns undefined for a row that is no task, too. */
  get(id: string): TaskRow | undefined {
    const row = this.store.get(id) as TaskRow | undefined;
    return row !== undefined && flawOf(row) === null ? row : undefined;
  }

  /** Stores a task without the checks of `put`, which its row has passed before. */
  write(task: TaskRow): Encoded {
    const encoded = this.store.encode(task);
    this.store.write(this.store.sortKeyOf(task.id), encoded, this.#parts.database.undo);
    return encoded;
  }

  delete(id: string): void {
    this.store.delete(id, this.#parts.database.undo);
  }

  waiting(group: string | undefined): WaitingTasks {
    return new WaitingTasks(this.store, group, this.retryMsMax);
  }

  /**
   * Checks each row that `put`, an import or a correction stores. A task must fit into an entry twice, with its claim and in the
   * answer.
   */
  #admit(row: TaskRow): Encoded {
    const { store } = this;
    const flaw = flawOf(row);
    if (flaw !== null)
      throw invalidValue(
        `${store.name}.${flaw[0]}`,
        `must be ${flaw[1]}. To make a task, call ${store.name}.add`,
      );
    const encoded = store.encode(this.#withValidClaim(row));
    const bytesMax = Math.min(TASK_BYTES_MAX, Math.floor(this.entryBytesMax / 4));
    if (encoded.length <= bytesMax + (row.claim === undefined ? 0 : ATTEMPT_BYTES)) return encoded;
    throw invalidValue(
      store.name,
      `takes tasks of at most ${bytesMax} bytes. Store a large value in a table, and add its key`,
    );
  }

  /**
   * Only a claim makes a task run, because no worker would know of any other running task, and nothing would release it. A row that
   * stops a running task ends its claim. The success of that attempt would otherwise delete the task that the row is meant to keep.
   */
  #withValidClaim(row: TaskRow): TaskRow {
    const { state, claim } = row;
    const stored = claim === undefined ? undefined : this.get(row.id);
    if (claim === undefined || stored?.state !== 'running' || String(stored.claim) !== String(claim))
      return state === 'running' ? { ...without('claim', row), state: 'waiting' } : row;
    return state === 'running' ? row : { ...row, claim: [claim[0], NO_LEASE, claim[2]] };
  }

  #dateOf(when: unknown, nowMs: number): number {
    const field = `${this.store.name}.when`;
    if (types.isDate(when) && !Number.isNaN(when.getTime())) return Math.max(nowMs, when.getTime());
    if (typeof when !== 'number' || !(Math.abs(when) <= DELAY_MS_MAX))
      throw invalidValue(field, 'must be a number of milliseconds, or a valid Date');
    if (looksLikeTimestamp(when))
      throw invalidValue(
        field,
        'looks like a timestamp, but a number is a delay. Pass `new Date(timestamp)`',
      );
    return nowMs + Math.max(0, Math.ceil(when));
  }

  #nextOrder(): number {
    const index = this.#parts.running()?.index ?? 0;
    if (this.#added.index !== index) this.#added = { index, count: 0 };
    this.#added.count += 1;
    return index * ORDERS_PER_ENTRY + this.#added.count;
  }
}

/** Formats random hexadecimal digits as a UUID of version 4. */
function uuidOf(hex: string): string {
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`;
}
