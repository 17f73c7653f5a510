import type { Candidate } from '../../replica/writer-hooks.ts';
import { decide, decodeCommand, type Work } from '../commands/commands.ts';
import type { WriteLock } from '../commands/write-lock.ts';
import type { CommandFormat, Failure } from '../protocol/protocol.ts';
import { isRefusal, type Refused, substituteFor } from './substitutes.ts';

/** A part of a trial that can be refused by itself: a command, or one caller's statement in a group. */
export interface Piece extends Refused {
  readonly candidate: Candidate;
  /** The position of its command among the candidates. */
  readonly position: number;
}

/** No client groups this many statements. A larger group is tried as a whole, because its pieces could fill the heap. */
const PIECES_MAX = 4096;

/** The SQL that a trial has to run, after the refusals that it has made so far. */
export class TrialPlan {
  readonly substitutes = new Map<number, unknown>();
  pieces: readonly Piece[] = [];
  #candidates: readonly Candidate[];
  readonly #lock: WriteLock;
  readonly #format: CommandFormat;

  constructor(candidates: readonly Candidate[], lock: WriteLock, format: CommandFormat) {
    this.#format = format;
    this.#candidates = candidates;
    this.#lock = lock;
    this.#update();
  }

  /** Returns how many candidates may be appended if these pieces have passed. The plan may have changed since. */
  candidatesAfter(passed: readonly Piece[]): number {
    const untried = this.pieces.find(({ position }, at) => position !== passed[at]?.position);
    return untried?.position ?? this.#candidates.length;
  }

  refuse(piece: Piece, failure: Failure): void {
    this.substitutes.set(piece.position, substituteFor(piece, failure, this.#format));
    this.#update();
  }

  /** Refuses a piece and all later ones of its command. */
  refuseRest(from: Piece, failure: Failure): void {
    const rest = { ...from, work: restOfCommand(from) };
    this.substitutes.set(from.position, substituteFor(rest, failure, this.#format));
    this.#update();
  }

  #update(): void {
    do this.pieces = this.#piecesOfCandidates();
    while (this.#separateKeySwitch());
  }

  #piecesOfCandidates(): Piece[] {
    const lock = this.#lock.copy();
    return this.#candidates.flatMap((candidate, position) => {
      const command = decodeCommand(this.substitutes.get(position) ?? candidate.command);
      const whole = command && decide(command, candidate.meta, lock);
      if (command?.kind !== 'run' || whole === null || 'result' in whole) return [];
      return split(whole).flatMap((work) => (isRefusal(work) ? [] : { candidate, position, command, work }));
    });
  }

  /**
   * Foreign keys can be switched only between transactions, and a trial is one transaction. So a command that may switch
   * them is tried alone. Returns true if that has changed the plan.
   */
  #separateKeySwitch(): boolean {
    const { pieces } = this;
    const switching = pieces.find(switchesKeys);
    if (switching === undefined) return false;
    const next = pieces.find(
      ({ position }) => position !== pieces[0]?.position && position >= switching.position,
    );
    if (next !== undefined) this.#candidates = this.#candidates.slice(0, next.position);
    return next !== undefined;
  }
}

function split(work: Work): Work[] {
  if (work.sql.kind !== 'each' || work.sql.statements.length > PIECES_MAX) return [work];
  return work.sql.statements.map((statement, first) => ({
    ...work,
    sql: { kind: 'each', statements: [statement], first },
  }));
}

function restOfCommand({ command: { sql }, work }: Piece): Work {
  if (sql.kind !== 'each' || work.sql.kind !== 'each') return work;
  return { ...work, sql: { ...work.sql, statements: sql.statements.slice(work.sql.first) } };
}

function switchesKeys({ work: { sql } }: Piece): boolean {
  return (
    sql.kind === 'migrate' ||
    (sql.kind === 'write' && sql.statements.some(([text]) => /foreign_keys/i.test(text)))
  );
}
