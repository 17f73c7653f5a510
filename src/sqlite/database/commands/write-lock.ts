import type { Stamp } from '../../../node/base/state-machine.ts';
import { LEASE_MS, type NextHolder, type Ticket, type Turn, ticketForWrites } from '../protocol/protocol.ts';

const GRACE_MS = 500;

interface Place {
  readonly ticket: Ticket;
  readonly isTransaction: boolean;
  renewedAt: number;
  /** The stamp of the command at which a transaction got the lock. */
  granted?: Stamp;
  /** Present once a commit has kept the lock. */
  lastCommit?: number | 'failed';
  /** Present if the lease has been extended since the last renewal. */
  isOverdue?: true;
}

/**
 * The replicated queue of the callers that write. The first place has the lock. Plain writes join the queue only after
 * they have found a transaction in that place, and do not exclude each other.
 *
 * **Why a transaction is serializable.** Its statements run only on a replica on which its ticket is first. No other
 * SQL command runs while it is first, a migration empties the queue, and a ticket that has left the queue never
 * returns. So if its ticket is still first at its commit, no SQL command was applied since the transaction began, and
 * its writes replay on the state that it has seen. Time decides only when a ticket leaves, and every replica takes
 * that time from the log, so wrong clocks and late renewals can only make a transaction fail.
 *
 * **Why that holds for shared commits.** Several transactions then run under one ticket, each on the writes of its
 * predecessors. A commit runs only if the last SQL command was the successful commit of the predecessor that it names,
 * so by induction it replays on the state that it has seen. Any other commit gives up the ticket, as a substitute does.
 */
export class WriteLock {
  #places: Place[];
  #isChanged = false;

  /** @param stored - The content of the table `kontiki_lock`. */
  constructor(stored = '[]') {
    this.#places = JSON.parse(stored);
  }

  get isEmpty(): boolean {
    return this.#places.length === 0;
  }

  get firstTicket(): Ticket | undefined {
    return this.#places[0]?.ticket;
  }

  /** The number of the last transaction that has committed under the first ticket. */
  get lastCommit(): number | 'failed' | null {
    return this.#places[0]?.lastCommit ?? null;
  }

  copy(): WriteLock {
    return new WriteLock(JSON.stringify(this.#places));
  }

  /** Returns the stamp of the transaction that holds the lock, if it has this ticket. */
  stampOf(ticket: Ticket | null): Stamp | undefined {
    return this.#places[0]?.ticket === ticket ? this.#places[0]?.granted : undefined;
  }

  /** Returns whether the ticket may run its statements, or null if it is not in the queue. */
  isGranted(ticket: Ticket): boolean | null {
    const at = this.#places.findIndex((place) => place.ticket === ticket);
    if (at < 0) return null;
    return at === 0 || this.#places.slice(0, at + 1).every((place) => !place.isTransaction);
  }

  get isHeldByTransaction(): boolean {
    return this.#places[0]?.isTransaction === true;
  }

  /** Whether the first ticket was renewed recently enough to outlast another caller's command with this time. */
  hasLeaseAt(time: number): boolean {
    return this.#places[0] !== undefined && !isExpired(this.#places[0], time);
  }

  join(ticket: Ticket, isTransaction: boolean, { time }: Stamp): void {
    this.#places.push({ ticket, isTransaction, renewedAt: time });
    this.#isChanged = true;
  }

  /** Renews the ticket of a command, and removes the expired ones. */
  renew(ticket: unknown, { time }: Stamp): void {
    for (const place of this.#places) {
      if (place.ticket === ticket) {
        [place.renewedAt, this.#isChanged] = [time, true];
        delete place.isOverdue;
      } else if (isExpired(place, time)) this.#expire(place, time);
    }
  }

  /**
   * A shared commit can wait on the leader for a long statement of its successor, and the renewals then wait behind it.
   * Another member's command may be appended just before them, so such a ticket gets a little more time, once.
   */
  #expire(place: Place, time: number): void {
    if (place.lastCommit === undefined || place.isOverdue) this.leave(place.ticket);
    else [place.renewedAt, place.isOverdue, this.#isChanged] = [time - LEASE_MS + GRACE_MS, true, true];
  }

  leave(ticket: unknown): void {
    if (!this.#places.some((place) => place.ticket === ticket)) return;
    this.#places = this.#places.filter((place) => place.ticket !== ticket);
    this.#isChanged = true;
  }

  /** Called when the commit of the transaction that holds the lock is about to run. */
  onCommit([number]: Turn, next: NextHolder): void {
    const [first] = this.#places;
    if (first === undefined) return;
    this.#isChanged = true;
    if (next === 'successor') first.lastCommit = number;
    else if (next === 'queue') this.leave(first.ticket);
    else
      this.#places[0] = {
        ticket: ticketForWrites(first.ticket),
        isTransaction: false,
        renewedAt: first.renewedAt,
      };
  }

  /** The ticket stays, because a trial works out from the commands alone which plain writes will run. */
  onKeptCommitFailed(): void {
    (this.#places[0] as Place).lastCommit = 'failed';
    this.#isChanged = true;
  }

  clear(): void {
    for (const { ticket } of this.#places) this.leave(ticket);
  }

  /** Called at the end of each command, which may have handed the lock to a transaction. */
  grant({ time, seed }: Stamp): void {
    const [first] = this.#places;
    if (first?.isTransaction) first.granted ??= { time, seed };
  }

  /** Returns the queue if it has changed since the last call. It must be stored with the position of that change. */
  takeChange(): string | undefined {
    if (!this.#isChanged) return undefined;
    this.#isChanged = false;
    return JSON.stringify(this.#places);
  }
}

/** A clock that is set back lets a ticket expire too. */
function isExpired({ renewedAt }: Place, time: number): boolean {
  return Math.abs(time - renewedAt) > LEASE_MS;
}
