import { backoffMs } from '../../../platform/backoff.ts';
import type { Stamp } from '../../../storage/library-format.ts';
import { SUSPECT } from '../../declaration/lanes.ts';
import {
  type Claim,
  claimOf,
  NO_LEASE,
  storedClaim,
  type TaskRow,
  without,
} from '../../declaration/task-row.ts';
import { type Report, type Round, type RoundAnswer, storedError } from '../../protocol/queues.ts';
import { decodeTask, glanceAtTask } from '../../protocol/stored-task.ts';
import type { Encoded } from '../../tables/row-writer.ts';
import type { LeaseRow } from '../leases/lease-table.ts';
import { afterAdd } from './additions.ts';
import { RESERVED_ERROR_BYTES } from './reserve.ts';
import type { TaskTable } from './task-table.ts';
import type { Candidate } from './waiting-tasks.ts';

/** An entry takes no further task once it has grown by this much, or by a quarter of its limit. */
const ENTRY_BYTES = 256 * 1024;
/** The size that an entry allows for each task besides its row and its key. It is generous, because even a deletion adds weight. */
const WRITE_BYTES = 128;
const LOST = 'its worker was lost';
const TOO_LARGE = 'the task is too large for commandBytesMax or requestWeightMax';

/** The parts of a round that the leader has checked. */
export interface Caller {
  readonly lease: LeaseRow;
  readonly group: string | undefined;
  /** The fencing token of this entry. */
  readonly token: number;
  putLease(lease: LeaseRow): void;
  hasLease(id: number): boolean;
  /** Returns a lease that has not ended, if the caller may use it. */
  findLease(id: number): LeaseRow | undefined;
  /** Returns false for a token from the data of a former cluster. */
  isOfCluster(token: number): boolean;
}

/**
 * The changes that one entry makes to a queue for its workers.
 *
 * **Why no task is lost.** Only the report of a success, with the token of the task's latest claim, deletes a task. An `add` or a `put`
 * ends that claim, or waits in the row until the attempt is over. A running task belongs to a lease, whose end makes it wait again, or
 * leaves it dead. A token of a former cluster changes nothing, because the restore may have lost what its attempt stored.
 *
 * **Why a lost answer costs no attempt.** A worker repeats a round under its number until it has an answer. The lease records the latest
 * number, so only the first copy claims tasks, and every other copy returns them. Reports may be repeated, because each names its claim.
 * If the worker loses its lease before it has the answer, it reports that round under its next lease.
 */
export class QueueEntry {
  readonly #table: TaskTable;
  readonly #stamp: Stamp;
  readonly #settle: () => number;
  /** The entry of a claim holds its row twice, as a write and in the answer. */
  readonly #rowBytesMax: number;
  #bytesLeft: number;
  #failures = 0;

  /** @param settle - Does what the end of an attempt has left to do, and returns by how much that has enlarged the entry. */
  constructor(table: TaskTable, stamp: Stamp, settle: () => number) {
    this.#table = table;
    this.#stamp = stamp;
    this.#settle = settle;
    this.#rowBytesMax = Math.floor(table.entryBytesMax / 3);
    this.#bytesLeft = Math.min(ENTRY_BYTES, table.entryBytesMax / 4);
  }

  round([, round, free, reports]: Round, caller: Caller): RoundAnswer {
    const { lease } = caller;
    // A leader of 0.13.0 leaves the stopped claims of a lease behind.
    for (const other of this.#table.stopped.leases())
      if (!caller.hasLease(other)) this.#endStoppedClaims(other);
    let taken = 0;
    for (; taken < reports.length && this.#bytesLeft > 0; taken += 1) {
      const report = reports[taken] as Report;
      const [, formerLease, , unanswered] = report;
      if (unanswered === undefined) this.#report(report, caller);
      else if (!this.#handBackRound(formerLease, unanswered, caller)) break;
      this.#bytesLeft -= this.#settle();
    }
    const rows =
      round > (lease.round ?? 0) ? this.#claim(round, free, caller) : this.#claimedIn(lease, round);
    return [this.#stamp.time, taken, rows.map((row) => Buffer.from(row, 'latin1'))];
  }

  /** Fails the attempts of a lease that has ended. Returns false if some are left for another entry. */
  release(lease: number): boolean {
    if (!this.#endStoppedClaims(lease)) return false;
    for (;;) {
      const [row] = this.#table.running(lease);
      if (row === undefined || this.#bytesLeft <= 0) return row === undefined;
      const task = decodeTask(row);
      this.#fail({ ...task, losses: (task.losses ?? 0) + 1, lost: claimOf(task)?.token }, LOST);
      this.#bytesLeft -= this.#settle();
    }
  }

  /** Returns false if some are left for another entry. */
  #endStoppedClaims(lease: number): boolean {
    const { stopped } = this.#table;
    for (let claim = stopped.firstOf(lease); claim !== undefined; claim = stopped.firstOf(lease)) {
      if (this.#bytesLeft <= 0) return false;
      stopped.delete(claim.id);
      this.#charge(claim.id);
    }
    return true;
  }

  /** The holder of a claim may always report on it. A success counts even after its lease has ended, unless the claim is no longer the task's. */
  #report([id, token, outcome]: Report, { group, lease, isOfCluster }: Caller): void {
    if (!isOfCluster(token)) return;
    const stopped = this.#table.stopped.get(id);
    if (stopped?.token === token && stopped.lease === lease.id) {
      this.#table.stopped.delete(id);
      this.#charge(id);
    }
    const task = this.#table.get(id);
    const claim = task && claimOf(task);
    if (task === undefined || (group !== undefined && task.group !== group && claim?.lease !== lease.id))
      return;
    const isLatest = claim?.token === token && claim.lease !== NO_LEASE;
    if (isLatest && (outcome === true || task.state === 'running')) this.#end(task, outcome);
    else if (task.lost === token && typeof outcome === 'boolean') this.#refund(task, isLatest);
  }

  /** No attempt has begun for the claims of this round. Returns false if some are left for another entry. */
  #handBackRound(leaseId: number, round: number, caller: Caller): boolean {
    const lease = caller.findLease(leaseId);
    // A copy of that round may still be on its way, and must claim nothing.
    if (lease !== undefined && (lease.round ?? 0) < round) caller.putLease({ ...lease, round });
    const running = Array.from(this.#table.running(leaseId, round), (row) => glanceAtTask(row).id);
    for (const id of [...running, ...this.#table.turns.lostClaims.idsOf(leaseId, round)]) {
      if (this.#bytesLeft <= 0) return false;
      const task = this.#table.get(id);
      const claim = task && claimOf(task);
      if (claim?.lease === leaseId) this.#report([id, claim.token, false], caller);
      this.#bytesLeft -= this.#settle();
    }
    return true;
  }

  #end(task: TaskRow, outcome: Report[2]): void {
    if (outcome === false) this.#handBack(task);
    else if (outcome !== true) this.#fail(without(task, 'losses'), outcome);
    else {
      this.#table.succeed(task);
      this.#charge(task.id);
    }
  }

  /** The task keeps its attempt and its place, and its wait begins again. Without the claim, a repeated report changes nothing. */
  #handBack(task: TaskRow): void {
    const attempts = Math.max(0, task.attempts - 1);
    const dueAt = this.#stamp.time;
    this.#write({
      ...without(task, 'claim', 'startedAt', 'next'),
      state: 'waiting',
      attempts,
      dueAt,
      wait: 'turn',
    });
  }

  /** The end of its lease has failed an attempt whose worker was only cut off. A later attempt may have begun since. */
  #refund(stored: TaskRow, isLatest: boolean): void {
    const { losses = 0, attempts, state, wait } = stored;
    const rest = without(stored, 'lost', 'losses');
    const task = losses > 1 ? { ...rest, losses: losses - 1 } : rest;
    if (isLatest || state === 'dead') this.#handBack(isLatest ? without(task, 'error') : task);
    else if (state === 'running' || attempts > 1)
      this.#write({ ...task, attempts: Math.max(0, attempts - 1) });
    else this.#write({ ...task, attempts: 0, wait: wait ?? 'turn' });
  }

  /** The claim counts the attempt, because its worker may never report. */
  #claim(round: number, free: number, { lease, group, token, putLease }: Caller): Encoded[] {
    const pick = this.#table.turns.picker(group, this.#stamp.time);
    const countMax = this.#cannotRecordEnds ? 0 : free;
    const rows: Encoded[] = [];
    let { suspect } = lease;
    let maySuspect = countMax > 0 && !this.#runsSuspect(lease);
    while (rows.length < countMax && this.#bytesLeft > 0) {
      const next = pick(maySuspect);
      if (next === undefined) break;
      const row = this.#start(next, { token, lease: lease.id, round });
      if (row === null) this.#bytesLeft -= this.#settle();
      else rows.push(row);
      if (row !== null && next.lane === SUSPECT) [suspect, maySuspect] = [next.task.id, false];
    }
    const isFull = lease.worker !== undefined && rows.length === free;
    putLease({ ...lease, round, suspect, full: isFull ? [round, this.#stamp.time] : undefined });
    return rows;
  }

  /** Each deferred call of `taskEnded` keeps a copy of its task, so no further task begins while timers may not enlarge the state. */
  get #cannotRecordEnds(): boolean {
    const { ended, leader } = this.#table.parts;
    return ended.hasDeferredCalls && leader().shortage?.()?.isSevere === true;
  }

  /** Returns null if the task was changed instead. */
  #start({ task, bytes }: Candidate, claim: Claim): Encoded | null {
    const { id, next, error } = task;
    // Only a leader of 0.13.0 leaves `next` in a waiting task.
    if (next !== undefined) this.#write(afterAdd(id, task, next, this.#table.settings.ordered));
    else if (bytes <= this.#rowBytesMax) {
      this.#bytesLeft -= bytes;
      const attempts = task.attempts + 1;
      const begun = { attempts, claim: storedClaim(claim), startedAt: this.#stamp.time };
      return this.#write({ ...without(task, 'wait'), state: 'running', ...begun });
    } else if (error !== undefined) this.#write(without(task, 'error'));
    else {
      // A leader with larger limits has stored this task, and it would block the queue now.
      this.#table.changes.count('failed');
      this.#write({ ...task, state: 'dead', error: TOO_LARGE });
    }
    return null;
  }

  #claimedIn({ id }: LeaseRow, round: number): Encoded[] {
    const { store } = this.#table;
    return Array.from(this.#table.running(id, round), (row) =>
      store.encode(without(decodeTask(row), 'next')),
    );
  }

  #runsSuspect({ id, suspect }: LeaseRow): boolean {
    const task = suspect === undefined ? undefined : this.#table.get(suspect);
    return task?.state === 'running' && claimOf(task)?.lease === id;
  }

  #fail(running: TaskRow, message: string): void {
    const { settings, retryMsMax, changes } = this.#table;
    const task = without(running, 'startedAt', 'wait', 'next');
    changes.count('failed');
    if (task.attempts >= settings.attemptsMax)
      this.#write(this.#withError({ ...task, state: 'dead' }, message));
    else {
      const delayMs = backoffMs({ fromMs: settings.retryMs, toMs: retryMsMax }, task.attempts - 1);
      const dueAt = this.#stamp.time + Math.ceil((delayMs * (1 + this.#nextFraction())) / 2);
      this.#write(this.#withError({ ...task, state: 'waiting', dueAt }, message));
    }
  }

  /** The error is shortened if it would exceed the task's reserve in a shortage, or make the task too large for its next claim. */
  #withError(task: TaskRow, message: string): TaskRow {
    const { store, parts } = this.#table;
    const isShort = (parts.leader().shortage?.() ?? null) !== null;
    const error = isShort ? cut(storedError(message), RESERVED_ERROR_BYTES) : storedError(message);
    const excessBytes = store.encode({ ...task, error }).length - this.#rowBytesMax;
    return { ...task, error: excessBytes <= 0 ? error : cut(error, Buffer.byteLength(error) - excessBytes) };
  }

  /** Steps of the golden ratio from a random start spread the retries of one entry evenly. */
  #nextFraction(): number {
    this.#failures += 1;
    return (Number.parseInt(this.#stamp.seed.slice(0, 8), 16) / 2 ** 32 + this.#failures * 0.618034) % 1;
  }

  #write(task: TaskRow): Encoded {
    const row = this.#table.write(task);
    this.#charge(task.id, row.length);
    return row;
  }

  #charge(id: string, rowBytes = 0): void {
    this.#bytesLeft -= WRITE_BYTES + Buffer.byteLength(id) + rowBytes;
  }
}

/** Returns the whole characters that fit into so many bytes. */
function cut(text: string, bytesMax: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(Math.max(0, bytesMax))).read);
}
