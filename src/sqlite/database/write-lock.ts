import type { Stamp } from '../../node/base/state-machine.ts';
import { type DriverConnection, type DriverStatement, prepare } from '../driver.ts';
import { LEASE_MS, type Ticket } from './protocol.ts';

interface Place {
  readonly ticket: Ticket;
  readonly isTransaction: boolean;
  renewedAt: number;
  /** The stamp of the command at which a transaction got the lock. */
  granted?: Stamp;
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
 */
export class WriteLock {
  #places: Place[];
  #isChanged = false;
  #store: DriverStatement | null = null;

  constructor(writer: DriverConnection) {
    const exists = prepare(writer, "SELECT 1 FROM sqlite_schema WHERE name = 'kontiki_lock'").get();
    const row = exists && prepare(writer, 'SELECT queue FROM kontiki_lock').get();
    this.#places = JSON.parse(String(row?.queue ?? '[]'));
  }

  get isChanged(): boolean {
    return this.#isChanged;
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

  join(ticket: Ticket, isTransaction: boolean, { time }: Stamp): void {
    this.#places.push({ ticket, isTransaction, renewedAt: time });
    this.#isChanged = true;
  }

  /** Renews the ticket of a command, and removes the expired ones. A clock that is set back lets them expire too. */
  renew(ticket: unknown, { time }: Stamp): void {
    for (const place of this.#places) {
      if (place.ticket === ticket) [place.renewedAt, this.#isChanged] = [time, true];
      else if (Math.abs(time - place.renewedAt) > LEASE_MS) this.leave(place.ticket);
    }
  }

  leave(ticket: unknown): void {
    if (!this.#places.some((place) => place.ticket === ticket)) return;
    this.#places = this.#places.filter((place) => place.ticket !== ticket);
    this.#isChanged = true;
  }

  clear(): void {
    for (const { ticket } of this.#places) this.leave(ticket);
  }

  /** Stores the queue at the end of a command, in the transaction that also stores the command's position. */
  save(writer: DriverConnection, stamp: Stamp | undefined): void {
    const [first] = this.#places;
    if (first?.isTransaction && stamp) first.granted ??= { time: stamp.time, seed: stamp.seed };
    if (this.#store === null) {
      writer.exec('CREATE TABLE IF NOT EXISTS kontiki_lock (id INTEGER PRIMARY KEY, queue TEXT NOT NULL)');
      this.#store = prepare(writer, 'REPLACE INTO kontiki_lock VALUES (1, ?)');
    }
    this.#store.run(JSON.stringify(this.#places));
    this.#isChanged = false;
  }
}
