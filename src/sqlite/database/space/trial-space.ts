import { isOutOfSpace } from '../../base/driver.ts';
import type { Footprint, Pages } from '../../files/database-size.ts';
import { beyondBudget, type Demand, inKiB, whyNotFitting, withRebuildAdvice } from '../../files/write-fit.ts';
import type { SharedRoom } from '../../replica/disk-usage.ts';
import type { StatementLimits } from '../protocol/refusals.ts';
import { isQuery } from '../protocol/statements.ts';
import { NoRoom } from './no-room.ts';
import type { OpenDatabase, OwnSpace } from './own-space.ts';
import { peaksOf } from './trial-demand.ts';

export interface WriteLimits extends StatementLimits {
  readonly room?: SharedRoom | undefined;
  /** How long the replay of a transaction's resent writes may take, if that is more than `timeMs`. */
  readonly rebuildMs?: number | undefined;
}

export function withRoom(limits: StatementLimits, room: SharedRoom | null | undefined): WriteLimits {
  return room ? { ...limits, room, freeBytes: room.freeBytesMin } : limits;
}

/**
 * The kinds of work that is undone. A statement belongs to a transaction, whose commit is tried as a command.
 */
export type Trial =
  | { readonly kind: 'command' | 'statement'; readonly texts: readonly string[] }
  | { readonly kind: 'migration' | 'estimate' };

/** One statement that deletes. It can add a few pages, for example to a full-text index. */
const DELETION = /^\s*(delete|drop)\b[^;]*(;\s*)?$/i;

/** From its checkpoint until the WAL is reused, a new page is both in the WAL and in the file. */
const COPIES_OF_NEW_PAGE = 2;
/** After a delete, the file must still fit beside its next snapshot. */
const COPIES_AFTER_DELETE = 2;
/**
 * A rebuild of every table in a database of size D writes D of new pages to the WAL, and overwrites D of old
 * ones. Its temporary files can be as large as that WAL (see `peaksOf`). With the file itself, that makes D +
 * 2 D + 2 D.
 */
const COPIES_IN_REBUILD = 5;
/**
 * `WalSpace` pauses a member once its WAL has less than one checkpoint's size left to grow by. Writes are
 * refused one such size earlier.
 */
const CHECKPOINTS_BEFORE_REFUSAL = 2;

/** Keeps the work that a writer undoes within the room of the cluster. */
export class TrialSpace {
  readonly #database: OpenDatabase;
  readonly #own: OwnSpace;
  /** The database before the open transaction outgrew the cache. */
  #start: Pages = { databaseBytes: 0, usedBytes: 0 };

  constructor(database: OpenDatabase, own: OwnSpace) {
    this.#database = database;
    this.#own = own;
  }

  /**
   * Runs work that will be undone. SQLite uses free pages before it adds any, so they count as room.
   *
   * @throws NoRoom, which ends a speculation. The caller must roll any other work back.
   */
  within<T>(room: SharedRoom | undefined, trial: Trial, work: () => T): T {
    if (room === undefined) return work();
    const { state } = this.#database;
    const { size } = state.database;
    // This work is not to blame for what the earlier work of its trial has asked for.
    const [before, wantedVacuum] = [size.footprint, state.wantsVacuum];
    if (before.writtenBytes === 0) this.#start = before;
    const budgetBytes = this.#budgetFor(trial, room);
    const spareBytes = Math.min(room.filesBytesMax, this.#own.filesBytesMax) - before.databaseBytes;
    size.undone = null;
    // A rebuild exceeds the budget until it drops the old table, so work may add as many pages as the disk
    // can take.
    size.limit(Math.max(budgetBytes, before.databaseBytes + spareBytes / COPIES_OF_NEW_PAGE));
    try {
      const result = work();
      const demand = this.#demandOf(trial, { before, after: size.undone ?? size.footprint, budgetBytes });
      const vacuumBytes = state.wantsVacuum && !wantedVacuum ? size.vacuumPeakBytes : 0;
      const why =
        this.#whyBlocked(trial) ??
        whyNotFitting(
          {
            ...demand,
            peakBytes: Math.max(demand.peakBytes, vacuumBytes),
            worstPeakBytes: Math.max(demand.worstPeakBytes, vacuumBytes),
          },
          room,
        );
      if (why === null) return result;
      state.endSpeculation();
      throw new NoRoom(why);
    } catch (error) {
      if (error instanceof NoRoom || !isOutOfSpace(error)) throw error;
      throw new NoRoom(this.#whyBlocked(trial) ?? withRebuildAdvice(beyondBudget(room), room));
    } finally {
      size.limit(this.#own.databaseBytesMax);
    }
  }

  /**
   * Runs the trial of a migration without overwriting the pages that it frees, and only counts those. A
   * rebuild that cannot fit is then refused with its true needs, and without filling the disk at each of its
   * attempts.
   *
   * @throws NoRoom
   */
  estimate(room: SharedRoom | undefined, migration: () => unknown): void {
    const { writer, size } = this.#database.state.database;
    const worstRebuildBytes = COPIES_IN_REBUILD * size.databaseBytes + size.headroomBytes;
    if (room === undefined || worstRebuildBytes <= room.filesBytesMax) return;
    writer.exec('PRAGMA secure_delete = OFF');
    try {
      this.within(room, { kind: 'estimate' }, migration);
    } finally {
      writer.exec('PRAGMA secure_delete = ON');
    }
  }

  /** The size up to which the work may enlarge the database. */
  #budgetFor(trial: Trial, room: SharedRoom): number {
    const texts = 'texts' in trial ? trial.texts : [];
    if (texts.length === 0 || !texts.every((text) => DELETION.test(text))) return room.databaseBytesMax;
    // The triggers of deletes can add any number of rows, so even deletes have a limit.
    const { checkpointBytes } = this.#database.state.database.size;
    const bytesMax = Math.max(
      room.databaseBytesMax + checkpointBytes,
      room.filesBytesMax / COPIES_AFTER_DELETE,
    );
    return Math.min(this.#own.databaseBytesMax, bytesMax);
  }

  #demandOf(
    { kind }: Trial,
    { before, after, budgetBytes }: { before: Footprint; after: Footprint; budgetBytes: number },
  ): Demand {
    const { state } = this.#database;
    const { databaseBytes, usedBytes } = after;
    // A transaction that has created a table may yet drop another, so only its commit can be judged.
    const isUnfinished = kind === 'statement' && state.isSchemaChanged;
    return {
      databaseBytes,
      usedBytes,
      mustFitBudget: databaseBytes > Math.max(budgetBytes, before.databaseBytes) && !isUnfinished,
      ...peaksOf({ start: this.#start, before, after, isEstimate: kind === 'estimate' }, state.database.size),
    };
  }

  /**
   * Refuses writes a little before the member would have to pause for its WAL, so that it goes on answering
   * queries.
   */
  #whyBlocked(trial: Trial): string | null {
    const { blockedWalBytes, size } = this.#database.state.database;
    if (blockedWalBytes === 0 || (trial.kind === 'statement' && trial.texts.every(isQuery))) return null;
    const marginBytes = CHECKPOINTS_BEFORE_REFUSAL * size.checkpointBytes;
    if (size.databaseBytes + blockedWalBytes + marginBytes <= this.#own.filesBytesMax) return null;
    // The log stores this refusal, so it names no path of this member.
    return (
      `the write-ahead log of the SQL database has taken ${inKiB(blockedWalBytes)}, and the disk has no room for ` +
      'more: end the long reader that keeps it from its checkpoint, or enlarge the disk'
    );
  }
}
