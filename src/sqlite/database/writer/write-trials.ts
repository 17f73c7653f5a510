import type { Clock } from '../../../platform/clock.ts';
import type { WorkLimits } from '../../../platform/processes.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import type { Candidate, TrialVerdict, WriterHost } from '../../replica/writer-hooks.ts';
import { DATE_RULES, datesDiffer } from '../../rules/changed-dates.ts';
import { decodeCommand } from '../commands/commands.ts';
import { TRIAL_SHARE } from '../commands/options.ts';
import type { WriteLock } from '../commands/write-lock.ts';
import type { CommandFormat, Failure } from '../protocol/protocol.ts';
import { refusal, refusalAfter } from '../protocol/refusals.ts';
import type { WalSpace } from '../space/wal-space.ts';
import type { EntryStream } from './entry-stream.ts';
import { isSmall, SmallWrites } from './small-writes.ts';
import { type Piece, TrialPlan } from './trial-plan.ts';
import { WriterDied, type WriterLink } from './writer-link.ts';

export interface TrialParts {
  readonly link: WriterLink;
  readonly stream: EntryStream;
  readonly wal: Pick<WalSpace, 'isFullForNow' | 'untilReleased'>;
  readonly host: WriterHost | null;
  readonly lock: WriteLock;
  readonly format: CommandFormat;
  limitsFor(timeoutMs: number | undefined): WorkLimits;
}

/** The outcome of running the pieces of a plan once. */
interface Pass {
  /** How many pieces have passed. */
  readonly passed: number;
  /** Why the next piece has not, or null if it is not to blame. */
  readonly obstacle: Failure | 'late' | null;
  readonly usesSeed: boolean;
}

/** A trial begins no further command after this time, so that other members and the renewals of the write lock get their turns. */
export const TRIAL_MS = 100;
/** After a refusal, a trial starts again without the refused statement. */
const PASSES_MAX = 16;
/** Each piece costs a message even if its pass has ended before it, so only the first command may exceed this number. */
const PIECES_MAX = 512;
/** A writer can also be killed from outside, so a write is blamed only when this many have died in a row. */
const DEATHS_MAX = 3;

/** Tries the commands that the leader is about to append. See `CommandTrials`. */
export class WriteTrials {
  /** The statements that are small under the schema at the end of the log. */
  readonly small = new SmallWrites();
  readonly #parts: TrialParts;
  readonly #clock: Pick<Clock, 'now'>;
  #deaths = 0;
  /** Whether `small` may have a statement that calls a date function. Trials add none while the members' dates differ. */
  #mayHaveDates = false;

  constructor(parts: TrialParts, clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#parts = parts;
  }

  needsNoTrial(value: unknown, bytes: number): boolean {
    const command = decodeCommand(value);
    if (command?.kind !== 'run') return true;
    if (this.#mayHaveDates && this.#parts.host?.lackingFunctions(DATE_RULES).size) {
      this.small.clear();
      this.#mayHaveDates = false;
    }
    return (
      isSmall(command.sql, bytes, (sql) => this.small.get(sql)) &&
      this.#parts.host?.admitsUntried(bytes) !== false
    );
  }

  async try(candidates: readonly Candidate[]): Promise<TrialVerdict> {
    const { stream, wal, lock, format } = this.#parts;
    const plan = new TrialPlan(candidates, lock.copy(), format);
    const [endsAt, index] = [this.#clock.now() + TRIAL_MS, stream.idleAt];
    for (let passes = 1; ; passes += 1) {
      const pieces = firstCommandsOf(plan.pieces);
      const { passed, obstacle, usesSeed } = await this.#run(pieces);
      const next = pieces[passed] as Piece;
      // The earlier commands may have taken the time or the space of a later one, so it waits for a trial in which it is the first.
      const isFirst = next?.position === pieces[0]?.position;
      if (obstacle === 'late' && isFirst) plan.refuseRest(next, this.#report(tooLate()));
      const awaitsSnapshot = isFirst && this.#lacksSpaceOfSnapshot(obstacle);
      if (awaitsSnapshot) await wal.untilReleased();
      const isRefused = !awaitsSnapshot && isToBlame(obstacle, isFirst);
      if (isRefused) plan.refuse(next, this.#report(obstacle));
      // A replica that has stopped leading may be applying entries by now.
      const mayRepeat = passes < PASSES_MAX && this.#clock.now() < endsAt && stream.idleAt === index;
      if (!isRefused || !mayRepeat || plan.pieces.length === passed)
        return {
          passed: plan.candidatesAfter(pieces.slice(0, passed)),
          substitutes: plan.substitutes,
          usesSeed,
        };
    }
  }

  /** Such a write waits briefly for the snapshot, and then has another trial. */
  #lacksSpaceOfSnapshot(obstacle: Pass['obstacle']): boolean {
    return obstacle !== 'late' && obstacle?.code === 'SQLITE_FULL' && this.#parts.wal.isFullForNow;
  }

  async #run(pieces: readonly Piece[]): Promise<Pass> {
    const { link, stream, host } = this.#parts;
    if (pieces.length === 0) return { passed: 0, obstacle: null, usesSeed: false };
    stream.settleData();
    const lacking = host?.lackingFunctions() ?? new Map();
    const tries = Promise.allSettled(
      pieces.map((piece) => {
        const startBeforeMs = piece.position === pieces[0]?.position ? this.#timeLeftFor(piece) : TRIAL_MS;
        return link.ask('try', piece.work, { limits: this.#limitsOf(piece), lacking }, startBeforeMs);
      }),
    );
    const summary = await link.ask('endTrial').catch(() => null);
    // The commands are about to be appended, so a verdict on the old schema is void from now on.
    if (!summary?.weights) this.small.clear();
    for (const [sql, weight] of summary?.weights ?? []) this.small.set(sql, weight);
    this.#mayHaveDates ||= !datesDiffer(lacking);
    if (summary !== null) this.#deaths = 0;
    const usesSeed = summary?.usesSeed ?? true;
    for (const [passed, outcome] of (await tries).entries()) {
      if (outcome.status === 'rejected')
        return { passed, obstacle: this.#onInterrupted(pieces[passed] as Piece, outcome.reason), usesSeed };
      if (outcome.value !== null) return { passed, obstacle: outcome.value, usesSeed };
    }
    return { passed: pieces.length, obstacle: null, usesSeed };
  }

  #limitsOf({ command, candidate }: Piece): WorkLimits {
    return this.#parts.limitsFor(command.timeoutMs ?? candidate.timeoutMs);
  }

  /** Everything before a piece runs a second time before its caller gets a result. A forwarded command's time counts from its arrival. */
  #timeLeftFor({ command, candidate }: Piece): number {
    const timeoutMs =
      candidate.timeoutMs ??
      command.timeoutMs ??
      this.#parts.host?.requestTimeoutMs ??
      Number.POSITIVE_INFINITY;
    return TRIAL_SHARE * (timeoutMs - candidate.waitedMs);
  }

  #onInterrupted(piece: Piece, error: unknown): Failure | null {
    if (!(error instanceof WriterDied)) return refusal('IOERR', messageOf(error));
    // A statement of a transaction can have ended the writer before the trial began.
    const exit = error.wasRunning ? error.exit : { cause: error.exit.cause };
    this.#deaths += 1;
    if (exit.exceeded === undefined && this.#deaths < DEATHS_MAX) return null;
    this.#deaths = 0;
    return refusalAfter(exit, 'write', this.#limitsOf(piece));
  }

  #report(failure: Failure): Failure {
    this.#parts.host?.emit('write-refused', { message: `a write was refused: ${failure.message}` });
    return failure;
  }
}

function isToBlame(obstacle: Pass['obstacle'], isFirst: boolean): obstacle is Failure {
  return obstacle !== null && obstacle !== 'late' && (isFirst || obstacle.code !== 'SQLITE_FULL');
}

function firstCommandsOf(pieces: readonly Piece[]): Piece[] {
  const end = pieces[PIECES_MAX]?.position ?? Number.POSITIVE_INFINITY;
  return pieces.filter(({ position }) => position < end || position === pieces[0]?.position);
}

function tooLate(): Failure {
  return refusal(
    'BUSY',
    'the write waited behind others until it could no longer finish in time: send fewer, or raise timeoutMs',
  );
}
