import type { SqlCommand, Ticket } from '../protocol/protocol.ts';
import { busy, type ClusterLink, type HeldTicket } from './cluster-link.ts';
import { LockQueue, type Waiter } from './lock-queue.ts';

export type CommandWith = (ticket: Ticket | null) => SqlCommand;

export interface WaitingWrite extends Waiter {
  readonly commandWith: CommandWith;
  /** The leader postpones some commands that it gets together with a commit, so a write takes that way only once. */
  readonly mayFollowCommit: boolean;
  resolve(results: Promise<unknown>): void;
}

/** The most commands that are sent at once. */
const TOGETHER_MAX = 128;

/**
 * Sends the writes outside transactions. A write usually costs one command. Those that meet a transaction wait, and go in
 * together: right behind the next commit of this client, or under one ticket if that gets the lock first.
 */
export class PlainWrites {
  readonly #link: ClusterLink;
  readonly #busyTimeoutMs: number;
  readonly #queue: LockQueue<WaitingWrite>;

  constructor(link: ClusterLink, busyTimeoutMs: number) {
    this.#link = link;
    this.#busyTimeoutMs = busyTimeoutMs;
    this.#queue = new LockQueue(link, false, (held) => void this.#serve(held));
  }

  async propose<Results>(commandWith: CommandWith): Promise<Results> {
    const { clock } = this.#link;
    // A long queue must not keep itself alive after the transactions have ended.
    const joinsOthers = (this.#queue.size > 0 || this.#link.expectsCommit) && this.#queue.size < TOGETHER_MAX;
    let results = joinsOthers ? null : await this.#link.propose(commandWith(null));
    const deadline = clock.now() + this.#busyTimeoutMs;
    for (let attempt = 0; results === null; attempt += 1) {
      if (attempt > 0 && clock.now() >= deadline) throw busy();
      results = await new Promise((resolve, reject) =>
        this.#queue.add({ commandWith, deadline, mayFollowCommit: attempt === 0, resolve, reject }),
      );
    }
    return results as Results;
  }

  /** Takes the writes that can follow a commit. The caller must `send` them. */
  takeForCommit(): WaitingWrite[] {
    return this.#queue.take(TOGETHER_MAX, ({ mayFollowCommit }) => mayFollowCommit);
  }

  /** Resolves with true if the last write has certainly given up the ticket. One that it overtakes waits again. */
  async send(writes: readonly WaitingWrite[], ticket: Ticket): Promise<boolean> {
    let results: Promise<unknown> = Promise.resolve(null);
    for (const write of writes) {
      results = this.#link.propose(write.commandWith(write === writes.at(-1) ? ticket : null));
      write.resolve(results);
    }
    return (await results.catch(() => null)) !== null;
  }

  async #serve(held: HeldTicket): Promise<void> {
    if (await this.send(this.#queue.take(TOGETHER_MAX), held.ticket)) held.forget();
    else await held.release();
  }
}
