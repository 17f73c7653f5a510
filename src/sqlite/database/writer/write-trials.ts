import type { Candidate, TrialVerdict, WriterHost } from '../../../node/base/writer.ts';
import type { WorkLimits } from '../../../platform/processes.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { type Command, decide, decodeCommand, statementsIn, type Work } from '../commands.ts';
import { type Failure, type SqlCommand, type Ticket, withTimeout } from '../protocol.ts';
import { isRefusingStatement, refusal, refusalAfter, refusingStatement } from '../refusals.ts';
import type { WriteLock } from '../write-lock.ts';
import type { EntryStream } from './entry-stream.ts';
import { isSmall, SmallWrites } from './small-writes.ts';
import { WriterDied, type WriterLink } from './writer-link.ts';

/** A part of a trial that can be refused by itself: a command, or one caller's statement in a group. */
interface Piece {
  /** The position of its command among the candidates. */
  readonly position: number;
  readonly command: Extract<Command, { kind: 'run' }>;
  readonly work: Work;
  readonly limits: WorkLimits;
}

export interface TrialParts {
  readonly link: WriterLink;
  readonly stream: EntryStream;
  readonly host: WriterHost | null;
  readonly lock: WriteLock;
  limitsFor(timeoutMs: number | undefined): WorkLimits;
}

/** A writer can also be killed from outside, so a write is blamed only when this many have died in a row. */
const DEATHS_MAX = 3;

/** Tries the commands that the leader is about to append. See `CommandTrials`. */
export class WriteTrials {
  /** The statements that are small under the schema at the end of the log. */
  readonly small = new SmallWrites();
  readonly #parts: TrialParts;
  #deaths = 0;

  constructor(parts: TrialParts) {
    this.#parts = parts;
  }

  needsNoTrial(value: unknown, bytes: number): boolean {
    const command = decodeCommand(value);
    return command?.kind !== 'run' || isSmall(command.sql, bytes, (sql) => this.small.get(sql));
  }

  async try(candidates: readonly Candidate[]): Promise<TrialVerdict> {
    const { link, stream, host } = this.#parts;
    const pieces = this.#piecesOf(candidates);
    const postponed = postponedAmong(pieces);
    if (postponed.size > 0) return { hasPassed: false, substitutes: postponed };
    if (pieces.length === 0) return { hasPassed: true, usesSeed: false };
    stream.settleData();
    const lacking = host?.lackingFunctions() ?? new Map();
    const tries = Promise.allSettled(
      pieces.map(({ work, limits }) => link.ask('try', work, { limits, lacking })),
    );
    const summary = await link.ask('endTrial').catch(() => null);
    for (const [at, outcome] of (await tries).entries()) {
      const piece = pieces[at] as Piece;
      if (outcome.status === 'rejected') return this.#onInterrupted(piece, outcome.reason);
      if (outcome.value !== null) return this.#refuse(piece, outcome.value);
    }
    this.#deaths = 0;
    // The commands are about to be appended, so a verdict on the old schema is void from now on.
    if (!summary?.weights) this.small.clear();
    for (const [sql, weight] of summary?.weights ?? []) this.small.set(sql, weight);
    return { hasPassed: true, usesSeed: summary?.usesSeed ?? true };
  }

  #piecesOf(candidates: readonly Candidate[]): Piece[] {
    const lock = this.#parts.lock.copy();
    const pieces = candidates.flatMap(({ command: value, meta, timeoutMs }, position) => {
      const command = decodeCommand(value);
      const work = command && decide(command, meta, lock);
      if (command?.kind !== 'run' || work === null || 'result' in work) return [];
      const limits = this.#parts.limitsFor(command.timeoutMs ?? timeoutMs);
      return split(work).map((part) => ({ position, command, work: part, limits }));
    });
    return pieces.filter(
      ({ work }) => work.sql.kind === 'migrate' || !statementsIn(work.sql).every(isRefusingStatement),
    );
  }

  #onInterrupted(piece: Piece, error: unknown): TrialVerdict {
    if (!(error instanceof WriterDied)) return this.#refuse(piece, refusal('IOERR', messageOf(error)));
    // A statement of a transaction can have ended the writer before the trial began.
    const exit = error.wasRunning ? error.exit : { cause: error.exit.cause };
    this.#deaths += 1;
    if (exit.exceeded === undefined && this.#deaths < DEATHS_MAX)
      return { hasPassed: false, substitutes: new Map() };
    return this.#refuse(piece, refusalAfter(exit, 'write', piece.limits));
  }

  #refuse(piece: Piece, failure: Failure): TrialVerdict {
    this.#deaths = 0;
    this.#parts.host?.emit('write-refused', { message: `a write was refused: ${failure.message}` });
    return { hasPassed: false, substitutes: new Map([[piece.position, substituteFor(piece, failure)]]) };
  }
}

export function isSubstitute(value: unknown): boolean {
  const command = decodeCommand(value);
  return command?.kind === 'run'
    ? statementsIn(command.sql).some(isRefusingStatement)
    : command?.kind === 'unlock';
}

function split(work: Work): Work[] {
  if (work.sql.kind !== 'each') return [work];
  return work.sql.statements.map((statement, first) => ({
    ...work,
    sql: { kind: 'each', statements: [statement], first },
  }));
}

/** The substitute gives up the same ticket as the command would have. */
function substituteFor({ command: { sql, ticket, timeoutMs }, work }: Piece, failure: Failure): SqlCommand {
  const statement = refusingStatement(failure);
  if (sql.kind === 'commit') {
    // A transaction that has caught the failure of a statement still commits. A script can have run in part.
    const { statementIndex = -1 } = failure;
    const [failed, isCaught] = sql.writes[statementIndex] ?? [];
    if (isCaught && failed?.[1] !== null)
      return withTimeout(
        ['commit', ticket as Ticket, sql.writes.with(statementIndex, [statement, true])],
        timeoutMs,
      );
    return ['commit', ticket as Ticket, [[statement, false]]];
  }
  if (sql.kind !== 'each' || work.sql.kind !== 'each') return ['write', ticket, [statement]];
  return withTimeout(['each', ticket, sql.statements.with(work.sql.first, statement)], timeoutMs);
}

/**
 * Foreign keys can be switched only between transactions, and a trial is one transaction. So a command that may switch them
 * is tried alone. The others get the answer of a held write lock, after which every client sends its write again.
 */
function postponedAmong(pieces: readonly Piece[]): Map<number, unknown> {
  const switchesKeys = ({ work: { sql } }: Piece): boolean =>
    sql.kind === 'migrate' ||
    (sql.kind === 'write' && sql.statements.some(([text]) => /foreign_keys/i.test(text)));
  const switching = pieces.filter(switchesKeys);
  // A transaction would fail instead.
  const hasCommit = pieces.some(({ work }) => work.sql.kind === 'commit');
  const postponed =
    hasCommit || switching.length === 0 ? switching : pieces.filter((piece) => piece !== switching[0]);
  return new Map(postponed.map(({ position, command }) => [position, ['unlock', command.ticket]]));
}
