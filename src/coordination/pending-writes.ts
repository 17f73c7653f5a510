import { ProposalDropped } from '../common/errors.ts';
import type { RequestOptions } from '../index.ts';
import type { Clock } from '../platform/clock.ts';
import { onAbort } from '../platform/on-abort.ts';
import { Timer } from '../platform/timer.ts';

/**
 * The writes of one coordinator that have not settled. A release or a revocation waits for the earlier ones. Sending
 * it after them is not enough, because a client retries its commands in any order after a leader change.
 */
export class PendingWrites {
  readonly #clock: Clock;
  readonly #errorOf: ErrorOf;
  /** The groups of writes, oldest first. A caller of `after` closes the last group, and waits for it. */
  readonly #groups: WriteGroup[] = [];

  /** @param errorOf - Creates the error of a caller of `after` that gives up. */
  constructor(clock: Clock, errorOf: ErrorOf = notProposed) {
    this.#errorOf = errorOf;
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  add(write: Promise<unknown>): void {
    const last = this.#groups.at(-1);
    const group = last === undefined || last.waiters !== null ? this.#addGroup() : last;
    group.unsettled += 1;
    write.then(group.onSettled, group.onSettled);
  }

  /**
   * Calls `send` with the remaining time, once all writes that were added until now have settled.
   *
   * @throws ProposalDropped if the timeout passes or the signal aborts first.
   */
  after<Answer>(
    options: RequestOptions,
    send: (options: RequestOptions) => Promise<Answer>,
  ): Promise<Answer> {
    const { timeoutMs, signal } = options;
    const last = this.#groups.at(-1);
    const isValid = timeoutMs === undefined || (Number.isFinite(timeoutMs) && timeoutMs > 0);
    // The node or client refuses an invalid timeout and an aborted signal.
    if (last === undefined || !isValid || signal?.aborted) return send(options);
    last.waiters ??= new Set();
    const { waiters } = last;
    const begunAt = this.#clock.now();
    return new Promise((resolve, reject) => {
      const timer = new Timer(this.#clock);
      const stopWaiting = (): void => {
        timer.stop();
        stopListening();
        waiters.delete(proceed);
      };
      const proceed = (): void => {
        stopWaiting();
        const remainingMs = timeoutMs && Math.max(1, timeoutMs - (this.#clock.now() - begunAt));
        resolve(send({ timeoutMs: remainingMs, signal }));
      };
      const giveUp = (reason: 'timed-out' | 'aborted', cause?: unknown): void => {
        stopWaiting();
        reject(this.#errorOf({ reason, cause }));
      };
      const stopListening = onAbort(signal, (cause) => giveUp('aborted', cause));
      if (timeoutMs !== undefined) timer.start(timeoutMs, () => giveUp('timed-out'));
      waiters.add(proceed);
    });
  }

  #addGroup(): WriteGroup {
    const group: WriteGroup = {
      unsettled: 0,
      waiters: null,
      onSettled: () => {
        group.unsettled -= 1;
        while (this.#groups[0]?.unsettled === 0)
          for (const proceed of this.#groups.shift()?.waiters ?? []) proceed();
      },
    };
    this.#groups.push(group);
    return group;
  }
}

export type ErrorOf = (interruption: {
  readonly reason: 'timed-out' | 'aborted';
  readonly cause: unknown;
}) => Error;

const notProposed: ErrorOf = (interruption) =>
  new ProposalDropped(
    "the command was not proposed: it was still waiting for this coordinator's earlier writes",
    interruption,
  );

interface WriteGroup {
  unsettled: number;
  /** Null while further writes may join the group. */
  waiters: Set<() => void> | null;
  readonly onSettled: () => void;
}
