import type { QueryContext } from '../../node/base/state-machine.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { decodeQuery, type Query, type TransactionStep } from './commands/commands.ts';
import type { Answer, EachAnswer, Failure } from './protocol/protocol.ts';
import { textOf } from './protocol/refusals.ts';
import { isQuery } from './protocol/statements.ts';
import type { StepAnswer } from './protocol/steps.ts';
import type { Read } from './queries/messages.ts';
import type { ReplicaState } from './replica-state.ts';
import { WriterDied } from './writer/writer-link.ts';

const SQLITE_CORRUPT = 11;

/** Answers the queries of `sqlDatabase`. None of them runs SQL on the replica's thread. */
export class Queries {
  readonly #state: ReplicaState;

  constructor(state: ReplicaState) {
    this.#state = state;
  }

  answer(value: unknown, context: QueryContext | undefined): unknown {
    const query = decodeQuery(value);
    if (query === null) throw new TypeError('the query is not one of sqlDatabase: use a SqlClient');
    switch (query.kind) {
      case 'direct-outcome':
        return this.#state.permits
          .failureAt(query.address)
          .then((failure) => failure && answerToStopped(failure, query.isWrite));
      case 'wait':
        return this.#wait(query, context?.signal);
      case 'each':
        return this.#run(
          query.statements.map((statement) => [statement]),
          false,
          context,
        );
      case 'read':
        return this.#read(query, context);
      case 'step':
        return this.#step(query);
    }
  }

  async #wait(
    { ticket, wantsTime }: Extract<Query, { kind: 'wait' }>,
    signal: AbortSignal | undefined,
  ): Promise<boolean | number> {
    const { awaitedTickets } = this.#state;
    let isGranted: boolean | null = false;
    awaitedTickets.add(ticket);
    onAbort(signal, () => awaitedTickets.delete(ticket));
    await this.#until(() => {
      isGranted = this.#state.lock.isGranted(ticket);
      return isGranted !== false;
    }, signal);
    awaitedTickets.delete(ticket);
    const granted = this.#state.lock.stampOf(ticket);
    // The transaction's first statement needs the earlier writes committed, which can happen while this answer travels.
    if (granted !== undefined) this.#state.stream.whenVisible()?.catch(() => {});
    return wantsTime ? (granted?.time ?? false) : Boolean(isGranted);
  }

  async #read(
    { ticket, statements }: Extract<Query, { kind: 'read' }>,
    context: QueryContext | undefined,
  ): Promise<Answer | null> {
    const hasLostLock = (): boolean => ticket !== null && this.#state.lock.stampOf(ticket) === undefined;
    if (hasLostLock()) return null;
    const { answers } = await this.#run([statements], ticket !== null, context);
    // The process may have seen later commands. None of them ran SQL if the ticket still has the lock.
    return hasLostLock() ? null : (answers[0] as Answer);
  }

  async #run(
    reads: readonly Read[],
    isUrgent: boolean,
    context: QueryContext | undefined,
  ): Promise<EachAnswer> {
    const state = this.#state;
    // A new cluster runs its migrations once all its members have answered, and may serve reads before that.
    if (!state.status.isCreated) await this.#until(() => state.status.isCreated, context?.signal);
    // The node has applied the entries that this read must see (dissertation 6.4), but the writer commits them later.
    await state.stream.whenVisible();
    const each = await state.pool.run(reads, isUrgent, context);
    for (const answer of each.answers) {
      if ('rawCode' in answer && answer.rawCode === SQLITE_CORRUPT)
        state.link.insist('suspectDamage', answer.message).catch(() => {});
    }
    return each;
  }

  /** The writer gets the statement before any later entry, so it runs on the state in which the ticket has the lock. */
  async #step(step: TransactionStep): Promise<StepAnswer> {
    const state = this.#state;
    const [stamp, { lastCommit }] = [state.lock.stampOf(step.ticket), state.lock];
    if (stamp === undefined || lastCommit === 'failed') return null;
    const grant = { stamp, lastCommit };
    const limits = { ...state.limitsFor(step.timeoutMs), rebuildMs: state.host?.requestTimeoutMs };
    state.servedTicket = step.ticket;
    state.stream.settleData();
    const answer = state.link.ask('step', step, grant, limits);
    if (step.wantsPermit) state.permits.grant({ ticket: step.ticket, grant, limits });
    try {
      return await answer;
    } catch (error) {
      // The client then sends these statements one by one, which shows the one that is to blame.
      if (step.following !== undefined) return 'unknown';
      if (!(error instanceof WriterDied)) throw error;
      // The client then sends all its writes again, but only once.
      if (error.exit.exceeded === undefined || !error.wasRunning)
        return step.writes === null ? 'unknown' : null;
      const isWrite = step.statement !== null && !isQuery(step.statement[0]);
      return answerToStopped(state.onStepStopped(error.exit, limits), isWrite);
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

/** A `Failure` would not end the transaction of a write, whose commit would then run that write after all. */
function answerToStopped(failure: Failure, isWrite: boolean): Failure {
  if (isWrite) throw new Error(textOf(failure));
  return failure;
}
