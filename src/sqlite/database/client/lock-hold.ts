import { Timer } from '../../../platform/timer.ts';
import {
  commitCommand,
  type NextHolder,
  type Ticket,
  type TransactionWrite,
  type Turn,
  ticketForWrites,
} from '../protocol/protocol.ts';
import { SqlError } from '../protocol/statements.ts';
import type { ClusterLink, HeldTicket } from './cluster-link.ts';
import type { PlainWrites } from './plain-writes.ts';

/** The transactions that may share a hold. */
export interface Successors {
  hasNext(): boolean;
  /** Gives the next transaction its turn. */
  beginNext(): void;
  /** Called once no further transaction will begin, and all commits are sent. */
  onEnded(): void;
}

/** The error that the successors of a commit get, or null if it and all its predecessors have succeeded. */
export type Verdict = Promise<Error | null>;

interface Commit {
  readonly turn: Turn;
  readonly writes: readonly TransactionWrite[];
  resolve(result: Promise<unknown>): void;
}

/** The longest that commits wait for a further one. Each sending costs a sync on every member, and a rebuilt speculation. */
export const SEND_DELAY_MS = 20;

/**
 * One hold of the write lock, for one transaction or with `sharedCommits` for several in a row. A successor begins as soon
 * as its predecessor has called `commit()`. Each commit is a command of its own, and those that are sent together share a
 * round trip and a disk write. `WriteLock` refuses one whose predecessor has not succeeded.
 */
export class LockHold {
  readonly ticket: Ticket;
  /** The turn of the running transaction, and the verdict on its predecessors. */
  turn: Turn = [0, null];
  verdict: Verdict = Promise.resolve(null);
  readonly #link: ClusterLink;
  readonly #held: HeldTicket;
  readonly #writes: PlainWrites;
  readonly #successors: Successors | undefined;
  readonly #sendTimer: Timer;
  readonly #unsent: Commit[] = [];
  #unconfirmed = 0;
  #ending: Promise<void> | null = null;

  constructor(link: ClusterLink, held: HeldTicket, writes: PlainWrites, successors?: Successors) {
    this.ticket = held.ticket;
    this.#link = link;
    this.#held = held;
    this.#writes = writes;
    this.#successors = successors;
    this.#sendTimer = new Timer(link.clock);
  }

  /** Whether all commits so far have succeeded, so that the client's local reads reflect them. */
  get isConfirmed(): boolean {
    return this.#unconfirmed === 0;
  }

  get hasSuccessor(): boolean {
    return this.#ending === null && this.#held.hasTurns && this.#successors?.hasNext() === true;
  }

  /**
   * Ends the running transaction with a commit.
   *
   * @param isChecked - Whether it has passed the checks of a commit. Only then may a successor build on it.
   */
  commit(writes: readonly TransactionWrite[], isChecked: boolean): Promise<void> {
    if (this.#ending !== null) return Promise.reject(conflict());
    const { turn, verdict } = this;
    this.#unconfirmed += 1;
    const outcome = new Promise((resolve) => this.#unsent.push({ turn, writes, resolve })).then((result) => {
      if (result === null) throw conflict();
      this.#unconfirmed -= 1;
    });
    this.verdict = outcome.then(
      () => null,
      async (error: Error) => {
        void this.#end();
        return (await verdict) ?? (isOutcomeKnown(error) ? conflict() : error);
      },
    );
    if (isChecked && this.hasSuccessor) {
      this.#sendTimer.start(SEND_DELAY_MS, () => this.flush());
      this.#beginAfter(turn[0]);
    } else void this.#end();
    return outcome;
  }

  /** Ends the running transaction without a commit. Resolves once another caller can have the lock. */
  async skip(): Promise<void> {
    if (this.hasSuccessor) this.#beginAfter(this.turn[1]);
    else await this.#end();
  }

  /** Lets no further transaction begin, because the lock may be lost. */
  abort(): void {
    void this.#end();
  }

  /** Sends the commits that wait. The last one gives the lock to `next`. */
  flush(next: NextHolder = 'successor'): void {
    this.#sendTimer.stop();
    const commits = this.#unsent.splice(0);
    for (const [at, { turn, writes, resolve }] of commits.entries()) {
      const holder = at === commits.length - 1 ? next : 'successor';
      resolve(this.#link.propose(commitCommand(this.ticket, writes, turn, holder)));
    }
  }

  #beginAfter(predecessor: number | null): void {
    this.turn = [this.turn[0] + 1, predecessor];
    this.#successors?.beginNext();
  }

  #end(): Promise<void> {
    this.#ending ??= this.#handOver();
    return this.#ending;
  }

  async #handOver(): Promise<void> {
    const hasCommit = this.#unsent.length > 0;
    const writes = hasCommit && this.#held.hasTurns ? this.#writes.takeForCommit() : [];
    const ticket = ticketForWrites(this.ticket);
    this.flush(writes.length > 0 ? 'writes' : 'queue');
    const haveWritesLeft = writes.length === 0 || this.#writes.send(writes, ticket);
    this.#held.makeRoom();
    this.#successors?.onEnded();
    // An `unlock` must not overtake a commit. One that was not applied, as when it is too large, still has the lock.
    if (!this.isConfirmed) await this.verdict;
    if (hasCommit && this.isConfirmed) this.#held.forget();
    else await this.#held.release();
    if (!(await haveWritesLeft)) await this.#link.propose(['unlock', ticket]).catch(() => {});
  }
}

export function isOutcomeKnown(error: unknown): boolean {
  return Object(error).outcomeKnown !== false;
}

export function conflict(): SqlError {
  const message = 'the transaction has lost the write lock, and has written nothing: run it again';
  return new SqlError({ message, code: 'SQLITE_BUSY_SNAPSHOT', rawCode: 517 });
}
