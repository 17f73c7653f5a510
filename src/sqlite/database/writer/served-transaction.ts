import type { Stamp } from '../../../node/base/state-machine.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { SqlConnection } from '../../base/connection.ts';
import type { Speculation } from '../../state/open-state.ts';
import { stampAt, stampOfTurn } from '../commands/commands.ts';
import type {
  Answer,
  Ticket,
  TransactionWrite,
  Turn,
  WireResult,
  WireStatement,
} from '../protocol/protocol.ts';
import { refusalOfSize, textOf } from '../protocol/refusals.ts';
import { failureOf, runStatement } from '../protocol/run-statements.ts';
import { isQuery } from '../protocol/statements.ts';
import type { Step, StepAnswer } from '../protocol/steps.ts';
import { type Engine, replay } from './run-work.ts';

/** The state of the write lock in which a step runs. */
export interface Grant {
  readonly stamp: Stamp;
  /** The last transaction under this ticket whose writes the database has. */
  readonly lastCommit: number | null;
}

interface Served {
  readonly turn: Turn;
  readonly stamp: Stamp;
  readonly writes: TransactionWrite[];
}

/** A step begins no further statement after this time, so that slow statements do not add up to its time limit. */
const STEP_MS = 20;

/** Runs the statements of the transactions that hold the write lock, in a speculation that no other read can see. */
export class ServedTransaction {
  readonly #engine: Engine;
  readonly #clock: Clock;
  #ticket: Ticket | null = null;
  #latestTurn = 0;
  #current: Served | null = null;
  /** The transactions under the ticket that have passed the checks of a commit, by their numbers. */
  readonly #finished = new Map<number, Served>();
  /** While it is open, it holds the transactions up to `#predecessor`, and then the writes of `#current`. */
  #speculation: Speculation | null = null;
  #predecessor: number | null = null;
  #reads = 0;
  /** The limit of the current step. */
  #resultWeightMax: number | undefined;

  constructor(engine: Engine, clock: Clock) {
    this.#engine = engine;
    this.#clock = clock;
  }

  step(step: Step, grant: Grant, resultWeightMax?: number): StepAnswer {
    this.#resultWeightMax = resultWeightMax;
    const resumed = this.resume(step, grant);
    if (resumed === null || resumed === 'unknown') return resumed;
    const [{ speculation, current }, { statement, following }] = [resumed, step];
    if (statement === null) return this.#finish(speculation, current);
    return following === undefined
      ? this.#run(speculation, current, statement)
      : this.#runSome(speculation, current, [statement, ...following]);
  }

  /**
   * Continues the speculation, or builds it again if an entry, a trial, a snapshot or a digest has rolled it back. It
   * does not run the step's statements. See `StepAnswer` for the other results.
   */
  resume(step: Step, grant: Grant): { speculation: Speculation; current: Served } | 'unknown' | null {
    const { ticket, turn, position, writes } = step;
    // A transaction can be closed while its step is on its way, and that must not disturb a successor that has overtaken it.
    if (ticket === this.#ticket && turn[0] < this.#latestTurn) return null;
    if (writes !== null || position === 0) this.#begin(step, grant);
    const current = this.#current;
    // A statement that was resent finds itself among the writes, and so starts again too.
    if (this.#ticket !== ticket || current?.turn[0] !== turn[0] || current.writes.length !== position)
      return 'unknown';
    const speculation = this.#speculation?.isOpen ? this.#speculation : this.#rebuild(current, grant);
    return speculation === null ? 'unknown' : { speculation, current };
  }

  #begin({ ticket, turn, writes }: Step, grant: Grant): void {
    const hasAbandonedWrites = (this.#current?.writes.length ?? 0) > 0;
    if (ticket !== this.#ticket) this.#finished.clear();
    if (ticket !== this.#ticket || turn[1] !== this.#predecessor || hasAbandonedWrites || writes !== null)
      this.#speculation = null;
    this.#ticket = ticket;
    this.#latestTurn = turn[0];
    this.#predecessor = turn[1];
    this.#current = { turn, stamp: stampOfTurn(grant.stamp, turn), writes: [...(writes ?? [])] };
  }

  /** Runs the first statement, and then the others until one fails or returns rows, or until `STEP_MS` have passed. */
  #runSome(speculation: Speculation, current: Served, statements: readonly WireStatement[]): Answer {
    const endsAt = this.#clock.now() + STEP_MS;
    const results: WireResult[] = [];
    for (const statement of statements) {
      const answer = this.#run(speculation, current, statement);
      if ('code' in answer) return { ...answer, statementIndex: results.length };
      results.push(...answer);
      // The client may be unable to convert an integer in these rows, and then no later statement must have run.
      if (answer.some(([, , rows]) => rows.length > 0) || this.#clock.now() >= endsAt) break;
    }
    return results;
  }

  #run(speculation: Speculation, { stamp, writes }: Served, statement: WireStatement): Answer {
    const isRead = isQuery(statement[0]);
    const run = (db: SqlConnection): Answer => [runStatement(db, statement)];
    let answer: Answer;
    try {
      // A read is never replayed, so any seed will do that no other statement has.
      answer = isRead
        ? speculation.read(run, stampAt(stamp, -2 - this.#reads++))
        : speculation.run(stampAt(stamp, writes.length), run);
    } catch (error) {
      answer = failureOf(error);
    }
    const tooLarge = 'code' in answer ? null : refusalOfSize(answer, this.#resultWeightMax);
    if (isRead) return tooLarge ?? answer;
    writes.push([statement, 'code' in answer]);
    // A `Failure` would not end the transaction, whose commit would then run this statement after all.
    if (tooLarge !== null) throw new Error(textOf(tooLarge));
    return answer;
  }

  /** Checks the deferred constraints and drops the temporary tables, as the commit will. */
  #finish(speculation: Speculation, current: Served): Answer {
    try {
      speculation.finish();
    } catch (error) {
      speculation.end();
      return failureOf(error);
    }
    this.#finished.set(current.turn[0], current);
    this.#predecessor = current.turn[0];
    this.#current = null;
    return [];
  }

  /** Returns null if a predecessor is neither in the database nor known here. */
  #rebuild(current: Served, { lastCommit }: Grant): Speculation | null {
    const chain = [current];
    for (let number = current.turn[1]; number !== lastCommit;) {
      const earlier = number === null ? undefined : this.#finished.get(number);
      if (earlier === undefined) return null;
      chain.unshift(earlier);
      number = earlier.turn[1];
    }
    const speculation = this.#engine.speculate();
    for (const served of chain) {
      for (const [position, write] of served.writes.entries())
        speculation.run(stampAt(served.stamp, position), (db) => replay(db, write));
      if (served !== current) speculation.finish();
    }
    this.#speculation = speculation;
    return speculation;
  }
}
