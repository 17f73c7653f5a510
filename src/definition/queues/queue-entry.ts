import { backoffMs } from '../../platform/backoff.ts';
import type { Stamp } from '../../storage/library-format.ts';
import type { LeaseRow } from '../leases/lease-table.ts';
import type { Encoded } from '../tables/row-writer.ts';
import { PREFIX_END, sortKey } from '../tables/sort-key.ts';
import { SUSPECT } from './lanes.ts';
import { type Report, type Round, type RoundAnswer, storedError } from './protocol.ts';
import { NO_LEASE, type TaskRow, without } from './task-row.ts';
import type { TaskTable } from './task-table.ts';
import { type Due, found, LANES } from './waiting-tasks.ts';

/** An entry takes no further task once it has grown by this much, or by a quarter of its limit. */
const ENTRY_BYTES = 256 * 1024;
/** The size that an entry allows for each task besides its row and its key. It is generous, because even a deletion adds weight. */
const WRITE_BYTES = 128;
const LOST = 'its worker was lost';

/** The parts of a round that the leader has checked. */
export interface Caller {
  readonly lease: LeaseRow;
  readonly group: string | undefined;
  /** The fencing token of this entry. */
  readonly token: number;
  putLease(lease: LeaseRow): void;
}

/**
 * The changes that one entry makes to a queue for its workers.
 *
 * **Why no task is lost.** Only the report of a success, with the token of the task's latest claim, deletes a task. A running task
 * belongs to a lease, whose end makes it wait again, or leaves it dead.
 *
 * **Why a lost answer costs no attempt.** A worker repeats a round under its number until it has an answer. The lease records the latest
 * number, so only the first copy claims tasks, and every other copy returns them. Reports may be repeated, because each names its claim.
 */
export class QueueEntry {
  readonly #table: TaskTable;
  readonly #stamp: Stamp;
  /** The entry of a claim holds its row twice, as a write and in the answer. */
  readonly #rowBytesMax: number;
  #bytesLeft: number;
  #failures = 0;

  constructor(table: TaskTable, stamp: Stamp) {
    this.#table = table;
    this.#stamp = stamp;
    this.#rowBytesMax = Math.floor(table.entryBytesMax / 3);
    this.#bytesLeft = Math.min(ENTRY_BYTES, table.entryBytesMax / 4);
  }

  round([, round, free, reports]: Round, caller: Caller): RoundAnswer {
    const { lease } = caller;
    let taken = 0;
    for (; taken < reports.length && this.#bytesLeft > 0; taken += 1)
      this.#report(reports[taken] as Report, caller);
    const rows =
      round > (lease.round ?? 0) ? this.#claim(round, free, caller) : [...this.#running(lease.id, round)];
    return [this.#stamp.time, taken, rows.map((row) => Buffer.from(row, 'latin1'))];
  }

  /** Fails the attempts of a lease that has ended. Returns false if some are left for another entry. */
  release(lease: number): boolean {
    for (;;) {
      const [row] = this.#running(lease);
      if (row === undefined || this.#bytesLeft <= 0) return row === undefined;
      const { task } = found(row);
      this.#fail({ ...task, losses: (task.losses ?? 0) + 1 }, LOST);
    }
  }

  /** A success counts even after its lease has ended, unless the task has been claimed again, or stopped by a `put`. */
  #report([id, token, outcome]: Report, { group }: Caller): void {
    const task = this.#table.get(id);
    if (task?.claim?.[0] !== token || task.claim[1] === NO_LEASE) return;
    if (group !== undefined && task.group !== group) return;
    if (outcome === true) {
      this.#table.delete(id);
      this.#bytesLeft -= WRITE_BYTES + Buffer.byteLength(id);
    } else if (task.state !== 'running') return;
    else if (outcome === false)
      this.#write({ ...task, state: 'waiting', attempts: Math.max(0, task.attempts - 1) });
    else this.#fail(without('losses', task), outcome);
  }

  /** Takes the tasks in the order in which they became due. The claim counts the attempt, because its worker may never report. */
  #claim(round: number, free: number, { lease, group, token, putLease }: Caller): Encoded[] {
    const waiting = this.#table.waiting(group);
    const lanes = free === 0 ? [] : LANES.filter((lane) => lane !== SUSPECT || !this.#runsSuspect(lease));
    const heads = lanes.map((lane) => waiting.dueIn(lane, this.#stamp.time));
    const rows: Encoded[] = [];
    let { suspect } = lease;
    while (rows.length < free && this.#bytesLeft > 0) {
      const next = heads.reduce(earlierOf, undefined);
      if (next === undefined) break;
      const { task, lane } = next;
      const row = this.#start(next, [token, lease.id, round]);
      if (row !== null) rows.push(row);
      if (lane === SUSPECT) suspect = task.id;
      const isLast = lane === SUSPECT || rows.length === free;
      heads[lane] = isLast ? undefined : waiting.dueIn(lane, this.#stamp.time);
    }
    putLease({ ...lease, round, suspect });
    return rows;
  }

  /** Returns null for a task that a leader with larger limits has stored, and that would block the queue now. */
  #start({ task, bytes }: Due, claim: TaskRow['claim']): Encoded | null {
    if (bytes > this.#rowBytesMax) {
      const error = 'the task is too large for commandBytesMax or requestWeightMax';
      this.#table.failures.add(task, error, true);
      this.#write({ ...task, state: 'dead', error });
      return null;
    }
    this.#bytesLeft -= bytes;
    return this.#write({ ...task, state: 'running', attempts: task.attempts + 1, claim });
  }

  #runsSuspect({ id, suspect }: LeaseRow): boolean {
    const task = suspect === undefined ? undefined : this.#table.get(suspect);
    return task?.state === 'running' && task.claim?.[1] === id;
  }

  #fail(task: TaskRow, message: string): void {
    const { settings, retryMsMax } = this.#table;
    const error = storedError(message);
    this.#table.failures.add(task, error, task.attempts >= settings.attemptsMax);
    if (task.attempts >= settings.attemptsMax) this.#write(this.#fitted({ ...task, state: 'dead', error }));
    else {
      const delayMs = backoffMs({ fromMs: settings.retryMs, toMs: retryMsMax }, task.attempts - 1);
      const dueAt = this.#stamp.time + Math.ceil((delayMs * (1 + this.#nextFraction())) / 2);
      this.#write(this.#fitted({ ...task, state: 'waiting', dueAt, error }));
    }
  }

  /** Under a small `commandBytesMax`, the error is shortened, because it would make the task too large for its next claim. */
  #fitted(task: TaskRow & { readonly error: string }): TaskRow {
    const excessBytes = this.#table.store.encode(task).length - this.#rowBytesMax;
    if (excessBytes <= 0) return task;
    const room = new Uint8Array(Math.max(0, Buffer.byteLength(task.error) - excessBytes));
    return { ...task, error: task.error.slice(0, new TextEncoder().encodeInto(task.error, room).read) };
  }

  /** Steps of the golden ratio from a random start spread the retries of one entry evenly. */
  #nextFraction(): number {
    this.#failures += 1;
    return (Number.parseInt(this.#stamp.seed.slice(0, 8), 16) / 2 ** 32 + this.#failures * 0.618034) % 1;
  }

  #write(task: TaskRow): Encoded {
    const row = this.#table.write(task);
    this.#bytesLeft -= WRITE_BYTES + Buffer.byteLength(task.id) + row.length;
    return row;
  }

  #running(...claim: readonly [lease: number, round?: number]): Iterable<Encoded> {
    const low = sortKey(['running', ...claim]) as string;
    return this.#table.store.treeOf('state').values(low, low + PREFIX_END) as Iterable<Encoded>;
  }
}

const earlierOf = (a: Due | undefined, b: Due | undefined): Due | undefined =>
  a === undefined || (b !== undefined && b.since < a.since) ? b : a;
