import { Timer } from '../../../platform/timer.ts';
import { busy, type ClusterLink, type HeldTicket } from './cluster-link.ts';

export interface Waiter {
  /** The time at which the caller fails with `SQLITE_BUSY`, unless it has been taken from the queue. */
  readonly deadline: number;
  reject(error: unknown): void;
}

/** Callers of one client that wait for the write lock together. While there are any, it takes one ticket after another. */
export class LockQueue<Caller extends Waiter> {
  readonly #link: ClusterLink;
  readonly #isTransaction: boolean;
  readonly #serve: (held: HeldTicket) => void | Promise<void>;
  readonly #waiting = new Map<Caller, Timer>();
  #isLocking = false;

  /** @param serve - Uses the lock and gives it up. The next ticket is taken when it returns. It must not fail. */
  constructor(link: ClusterLink, isTransaction: boolean, serve: (held: HeldTicket) => void | Promise<void>) {
    this.#link = link;
    this.#isTransaction = isTransaction;
    this.#serve = serve;
  }

  get size(): number {
    return this.#waiting.size;
  }

  get first(): Caller | undefined {
    return this.#waiting.keys().next().value;
  }

  add(caller: Caller): void {
    const { clock } = this.#link;
    const timer = new Timer(clock);
    this.#waiting.set(caller, timer);
    // The first caller gets the outcome of `lock`, which does not mistake a slow or leaderless cluster for a busy one.
    if (!this.#isLocking) void this.#lockRepeatedly();
    else timer.start(Math.max(0, caller.deadline - clock.now()), () => this.#fail(caller, busy()));
  }

  /** Removes callers from the queue, in the order of their arrival. */
  take(countMax: number, accepts: (caller: Caller) => boolean = () => true): Caller[] {
    const taken: Caller[] = [];
    for (const caller of this.#waiting.keys()) if (accepts(caller) && taken.push(caller) === countMax) break;
    for (const caller of taken) this.#remove(caller);
    return taken;
  }

  async #lockRepeatedly(): Promise<void> {
    this.#isLocking = true;
    await new Promise<void>((resolve) => this.#link.clock.endOfTurn(resolve));
    // Writes that follow a commit of their client need no ticket.
    if (!this.#isTransaction && this.first && this.#link.expectsCommit)
      await this.#link.untilCommit(this.first.deadline);
    while (this.#waiting.size > 0) {
      const callers = [...this.#waiting.keys()];
      // In a backlog, the earliest deadline is always too near for a ticket to reach the front.
      const deadline = callers.reduce((latest, caller) => Math.max(latest, caller.deadline), 0);
      await this.#link.lock(this.#isTransaction, deadline).then(this.#serve, (error: unknown) => {
        for (const caller of callers) this.#fail(caller, error);
      });
    }
    this.#isLocking = false;
  }

  #fail(caller: Caller, error: unknown): void {
    if (this.#remove(caller)) caller.reject(error);
  }

  #remove(caller: Caller): boolean {
    this.#waiting.get(caller)?.stop();
    return this.#waiting.delete(caller);
  }
}
