import { CommandFailed, CommandRefused } from '../../../common/errors.ts';
import { isInstance } from '../../../platform/thrown-value.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import type { Envelope } from '../../base/envelope.ts';
import type { Origin } from '../../base/origin.ts';
import { malformedCall, unknownQuery } from '../../base/refusals.ts';
import type { Handler, Plan } from '../../declaration/plan.ts';
import { claimOf } from '../../declaration/task-row.ts';
import { fenced, LEASE_CALL } from '../../protocol/leases.ts';
import { addressIn, isRound, type QueueAddress, type RoundAnswer } from '../../protocol/queues.ts';
import { type LeaseRow, LeaseTable } from '../leases/lease-table.ts';
import { Tokens } from '../leases/tokens.ts';
import { type EndedTask, EndedTasks } from '../queues/ended-tasks.ts';
import { nextDue } from '../queues/next-due.ts';
import { QueueEntry } from '../queues/queue-entry.ts';
import { type TableParts, TaskTable } from '../queues/task-table.ts';

interface Parts extends Omit<TableParts, 'ended'> {
  /** Runs the definition's `taskEnded`. */
  runTaskEnded(ended: EndedTask, meta: CallMeta): void;
  /** Runs the definition's `leaseEnded`. */
  runLeaseEnded(lease: number, meta: CallMeta): void;
}

/** Returns whether a command has the name of one that only the holder of a lease sends. */
export const isHoldersCall = (name: string): boolean => name === LEASE_CALL || addressIn(name) !== null;

/** Only workers can empty a queue, so a shortage of memory must not stop them. Their rounds stay within the tasks' reserves (queues/reserve.ts). */
export function isNeededInShortage([, name, input, key]: Envelope): boolean {
  if (key !== undefined) return false;
  if (name !== LEASE_CALL) return addressIn(name) !== null;
  return Array.isArray(input) && (input[0] !== 'grant' || input[2] !== null);
}

/** The leader's side of the processes that hold a definition's leases and work on its queues. */
export class Holders {
  readonly tokens: Tokens;
  readonly queues = new Map<string, TaskTable>();
  readonly ended: EndedTasks;
  readonly leases: LeaseTable;
  readonly #plan: Plan;
  readonly #parts: Parts;

  constructor(plan: Plan, parts: Parts) {
    const { database } = parts;
    this.#plan = plan;
    this.#parts = parts;
    this.tokens = new Tokens(database);
    this.leases = new LeaseTable(database, this.tokens, plan.leaseEnded !== undefined, (lease, meta) =>
      this.#release(lease, meta),
    );
    const newId = (): string => parts.leader().newStamp().seed.slice(0, 24);
    this.ended = new EndedTasks({ database, newId, run: plan.taskEnded && parts.runTaskEnded });
    for (const [name, settings] of plan.queues)
      this.queues.set(name, new TaskTable(name, settings, { ...parts, ended: this.ended }));
  }

  /** Does what the ends of attempts and tasks have left to do, and returns by how much that has enlarged the entry. */
  settle(meta: CallMeta): number {
    // `taskEnded` can end further attempts.
    return this.#settleAdditions() + this.ended.settle(meta) + this.#settleAdditions();
  }

  /** Runs a migration, and then does the same for it. */
  async migrate(work: () => unknown, setTimer: (name: string) => void): Promise<void> {
    try {
      await work();
      this.#settleAdditions();
      this.ended.deferAll(setTimer);
    } finally {
      for (const table of this.queues.values()) table.forget();
      this.ended.forget();
    }
  }

  /**
   * Returns the handler of a holder's own command, or undefined for any other name.
   *
   * @throws CommandFailed if this code lacks the queue. Its tasks then wait for a leader that has it.
   */
  commandOf(name: string, meta: CallMeta, origin: Origin): Handler | undefined {
    if (name === LEASE_CALL)
      return (_, input) => this.leases.command(input, meta, origin, this.#parts.leader().entryBytesMax);
    const address = addressIn(name);
    if (address === null) return undefined;
    if (this.queues.has(address.queue)) return (_, input) => this.#round(address, input, meta, origin);
    throw new CommandFailed(lacksQueue(address.queue), { reason: 'unknown-command' });
  }

  /** Returns the handler of the query that idle workers watch, or undefined for any other name. @throws CommandRefused */
  queryOf(name: string): Handler | undefined {
    const address = addressIn(name);
    if (address === null) return undefined;
    const table = this.queues.get(address.queue);
    if (table === undefined) throw unknownQuery(address.queue);
    return () => nextDue(table, address.group, this.#hasLease);
  }

  /**
   * Checks the fence of a call in the entry that runs it. The end of a lease and each claim are entries too, so no command of a
   * former holder can follow them.
   *
   * @throws CommandRefused if the lease or the attempt is over, or CommandFailed if this code lacks the queue.
   */
  checkFence(origin: Origin, meta: CallMeta): void {
    if (origin.lease !== undefined && this.leases.find(origin.lease, meta, origin) === undefined)
      throw fenced('lease');
    if (origin.task === undefined) return;
    const [queue, id, token] = origin.task;
    const table = this.queues.get(queue);
    if (table === undefined) throw new CommandFailed(lacksQueue(queue), { reason: 'unknown-command' });
    const task = table.get(id);
    const claim = task?.state === 'running' ? claimOf(task) : undefined;
    if (claim?.token !== token || this.leases.find(claim.lease, meta, origin) === undefined)
      throw fenced('task');
  }

  /** Called when the timer of a lease fires. */
  expire(lease: number, meta: CallMeta): void {
    this.leases.end(lease, meta);
  }

  #round({ queue, group }: QueueAddress, input: unknown, meta: CallMeta, origin: Origin): RoundAnswer {
    if (!isRound(input)) throw malformedCall();
    const lease = this.leases.find(input[0], meta, origin);
    if (lease === undefined) throw fenced('lease');
    if (lease.queue !== queue) throw malformedCall();
    const putLease = (row: LeaseRow): void => this.leases.put(row);
    // The worker's lease is of this cluster, so only an older token needs a look.
    const isOfCluster = (token: number): boolean => token > lease.id || this.tokens.isOfCluster(token, meta);
    const caller = {
      lease,
      group,
      token: this.tokens.of(meta),
      putLease,
      hasLease: this.#hasLease,
      findLease: (id: number) => this.leases.find(id, meta, origin),
      isOfCluster,
    };
    return this.#entryOf(this.queues.get(queue) as TaskTable, meta).round(input, caller);
  }

  #entryOf(table: TaskTable, meta: CallMeta): QueueEntry {
    return new QueueEntry(table, this.#parts.leader().newStamp(), () => this.settle(meta));
  }

  readonly #hasLease = (id: number): boolean => this.leases.has(id);

  #settleAdditions(): number {
    let bytes = 0;
    for (const table of this.queues.values()) bytes += table.settle();
    return bytes;
  }

  /** Code that cannot release what a lease holds throws, so that the lease's timer tries again under a later leader. */
  #release({ id, queue, hasHandler }: LeaseRow, meta: CallMeta): boolean {
    if (queue !== undefined) {
      const table = this.queues.get(queue);
      if (table !== undefined) return this.#entryOf(table, meta).release(id);
      if (this.#parts.database.store(queue)?.size) throw new Error(lacksQueue(queue));
    } else if (this.#plan.leaseEnded !== undefined) this.#runLeaseEnded(id, meta);
    else if (hasHandler)
      throw new Error('the leader has no handler `leaseEnded`. Deploy one, which may be empty');
    return true;
  }

  /** A refusal would end the timer, and the lease would keep its rows for ever. */
  #runLeaseEnded(id: number, meta: CallMeta): void {
    try {
      this.#parts.runLeaseEnded(id, meta);
    } catch (cause) {
      throw isInstance(cause, CommandRefused)
        ? new Error(`leaseEnded refused: ${cause.message}`, { cause })
        : cause;
    }
  }
}

const lacksQueue = (queue: string): string =>
  `the leader has no queue ${queue}. If it is new, deploy it to every member`;
