import { onAbort } from '../../platform/on-abort.ts';
import { decodeQuery, type Query, type TransactionStep } from './commands.ts';
import type { Answer, Ticket } from './protocol.ts';
import { refusalAfter, textOf } from './refusals.ts';
import type { ReplicaState } from './replica-state.ts';
import { isQuery } from './statements.ts';
import { WriterDied } from './writer/writer-link.ts';

const SQLITE_CORRUPT = 11;

/** Answers the queries of `sqlDatabase`. None of them runs SQL on the replica's thread. */
export class Queries {
  readonly #state: ReplicaState;

  constructor(state: ReplicaState) {
    this.#state = state;
  }

  answer(value: unknown, signal: AbortSignal | undefined): unknown {
    const query = decodeQuery(value);
    if (query === null) throw new TypeError('the query is not one of sqlDatabase: use a SqlClient');
    if (query.kind === 'wait') return this.#wait(query.ticket, signal);
    return query.kind === 'read' ? this.#read(query, signal) : this.#step(query);
  }

  async #wait(ticket: Ticket, signal: AbortSignal | undefined): Promise<boolean> {
    let isGranted: boolean | null = false;
    await this.#until(() => {
      isGranted = this.#state.lock.isGranted(ticket);
      return isGranted !== false;
    }, signal);
    return Boolean(isGranted);
  }

  async #read(
    { ticket, statements }: Extract<Query, { kind: 'read' }>,
    signal: AbortSignal | undefined,
  ): Promise<Answer | null> {
    const state = this.#state;
    const hasLostLock = (): boolean => ticket !== null && state.lock.stampOf(ticket) === undefined;
    // A new cluster runs its migrations once all its members have answered, and may serve reads before that.
    if (!state.status.isCreated) await this.#until(() => state.status.isCreated, signal);
    if (hasLostLock()) return null;
    // The node has applied the entries that this read must see (dissertation 6.4), but the writer commits them later.
    await state.stream.whenVisible();
    const answer = await state.pool.run(statements, ticket !== null, signal);
    if ('rawCode' in answer && answer.rawCode === SQLITE_CORRUPT)
      state.link.insist('suspectDamage', answer.message).catch(() => {});
    // The process may have seen later commands. None of them ran SQL if the ticket still has the lock.
    return hasLostLock() ? null : answer;
  }

  /** The writer gets the statement before any later entry, so it runs on the state in which the ticket has the lock. */
  async #step(step: TransactionStep): Promise<Answer | 'unknown' | null> {
    const state = this.#state;
    const granted = state.lock.stampOf(step.ticket);
    if (granted === undefined) return null;
    const limits = state.limitsFor(step.timeoutMs);
    state.servedTicket = step.ticket;
    state.stream.settleData();
    try {
      return await state.link.ask('step', step, granted, limits);
    } catch (error) {
      if (!(error instanceof WriterDied)) throw error;
      // The client then sends all its writes again, but only once.
      if (error.exit.exceeded === undefined || !error.wasRunning)
        return step.writes === null ? 'unknown' : null;
      const failure = refusalAfter(error.exit, 'statement', limits);
      state.host?.emit('write-refused', {
        message: `a statement of a transaction was stopped: ${failure.message}`,
      });
      if (isQuery(step.statement[0])) return failure;
      // A `Failure` would not end the transaction, whose commit would then run this write after all.
      throw new Error(textOf(failure));
    }
  }

  /** Resolves once the condition holds between two entries. It stays pending if the caller gives up. */
  #until(condition: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const { waits } = this.#state;
    return new Promise((resolve) => {
      const check = (): void => {
        if (condition() && waits.delete(check)) resolve();
      };
      waits.add(check);
      onAbort(signal, () => waits.delete(check));
      check();
    });
  }
}
