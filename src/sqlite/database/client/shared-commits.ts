import type { ClusterLink, HeldTicket } from './cluster-link.ts';
import { LockHold } from './lock-hold.ts';
import { LockQueue, type Waiter } from './lock-queue.ts';
import type { PlainWrites } from './plain-writes.ts';

interface WaitingTransaction extends Waiter {
  readonly calledAt: number;
  resolve(hold: LockHold): void;
}

/** A hold begins no transaction after this time, so that one client cannot keep the others out. */
export const HOLD_MS = 100;

/** Lets the transactions that wait in one client run one after another under one hold of the write lock. */
export class SharedCommits {
  readonly #link: ClusterLink;
  readonly #writes: PlainWrites;
  readonly #queue: LockQueue<WaitingTransaction>;
  #hasWarned = false;

  constructor(link: ClusterLink, writes: PlainWrites) {
    this.#link = link;
    this.#writes = writes;
    this.#queue = new LockQueue(link, true, (held) => this.#serve(held));
  }

  /** Resolves when it is the caller's turn, which lasts until it calls `commit` or `skip`. */
  wait(deadline: number): Promise<LockHold> {
    const calledAt = this.#link.clock.now();
    return new Promise((resolve, reject) => this.#queue.add({ calledAt, deadline, resolve, reject }));
  }

  #serve(held: HeldTicket): Promise<void> {
    const { clock } = this.#link;
    const endsAt = clock.now() + HOLD_MS;
    if (!held.hasTurns) this.#warn();
    // A transaction's SQL sees the time of the grant, which must not precede its call.
    const isDue = (): boolean =>
      this.#queue.first !== undefined && this.#queue.first.calledAt <= held.grantedAfter;
    if (!isDue()) return held.release();
    return new Promise((onEnded) => {
      const beginNext = (): void => this.#queue.take(1)[0]?.resolve(hold);
      const hasNext = (): boolean => isDue() && clock.now() < endsAt;
      const hold = new LockHold(this.#link, held, this.#writes, { hasNext, beginNext, onEnded });
      beginNext();
    });
  }

  #warn(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    process.emitWarning(
      'sharedCommits has no effect until the database has command format 3: upgrade every member, and run `kontiki upgrade --command-format 3`',
      { type: 'KontikiWarning' },
    );
  }
}
