import type { Stamp } from '../../../node/base/state-machine.ts';
import type { SqlConnection } from '../../connection.ts';
import type { Speculation } from '../../open-state.ts';
import { stampAt, type TransactionStep } from '../commands.ts';
import type { Answer, Ticket, TransactionWrite } from '../protocol.ts';
import { refusalOfSize, textOf } from '../refusals.ts';
import { failureOf, runStatement } from '../run-statements.ts';
import { isQuery } from '../statements.ts';
import { type Engine, replay } from './run-work.ts';

/** Runs the statements of the transaction that holds the write lock, in a speculation. */
export class ServedTransaction {
  readonly #engine: Engine;
  #ticket: Ticket | null = null;
  #writes: TransactionWrite[] = [];
  #speculation: Speculation | null = null;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Continues the speculation, or builds it again if a snapshot or a digest has rolled it back. */
  step({ ticket, statement, position, writes }: TransactionStep, granted: Stamp): Answer | 'unknown' {
    if (writes !== null || position === 0) {
      this.#ticket = ticket;
      this.#writes = [...(writes ?? [])];
      this.#speculation = null;
    }
    // A statement that was resent finds itself among the writes, and so starts again too.
    if (this.#ticket !== ticket || this.#writes.length !== position) return 'unknown';
    const speculation = this.#speculation?.isOpen ? this.#speculation : this.#rebuild(granted);
    const isRead = isQuery(statement[0]);
    const run = (db: SqlConnection): Answer => [runStatement(db, statement)];
    let answer: Answer;
    try {
      answer = isRead ? speculation.read(run) : speculation.run(stampAt(granted, position), run);
    } catch (error) {
      answer = failureOf(error);
    }
    const tooLarge = 'code' in answer ? null : refusalOfSize(answer);
    if (isRead) return tooLarge ?? answer;
    this.#writes.push([statement, 'code' in answer]);
    // A `Failure` would not end the transaction, whose commit would then run this statement after all.
    if (tooLarge !== null) throw new Error(textOf(tooLarge));
    return answer;
  }

  #rebuild(granted: Stamp): Speculation {
    const speculation = this.#engine.speculate();
    for (const [position, write] of this.#writes.entries())
      speculation.run(stampAt(granted, position), (db) => replay(db, write));
    this.#speculation = speculation;
    return speculation;
  }
}
