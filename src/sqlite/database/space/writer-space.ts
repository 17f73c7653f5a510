import { dirname } from 'node:path';
import type { DiskUsage, SharedRoom } from '../../../node/base/disk-usage.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { WorkLimits } from '../../../platform/processes.ts';
import { isOutOfSpace } from '../../driver.ts';
import type { OpenState } from '../../open-state.ts';
import type { Failure } from '../protocol.ts';
import { refusal, textOf } from '../refusals.ts';

export interface WriteLimits extends WorkLimits {
  readonly room?: SharedRoom | undefined;
}

export function withRoom(limits: WorkLimits, room: SharedRoom | null | undefined): WriteLimits {
  return room ? { ...limits, room, freeBytes: room.freeBytesMin } : limits;
}

/** Thrown for work that does not fit. Its message is the text of the refusal. */
export class NoRoom extends Error {
  readonly code = 'SQLITE_FULL';
  readonly failure: Failure;

  constructor(why: string) {
    const failure = refusal('FULL', why);
    super(textOf(failure));
    this.failure = failure;
  }
}

/** A new page is written twice, to the WAL and to the file. The rest of the space is left to the member's other files. */
const GROWTH_SHARE = 0.45;
/** One statement that deletes. It can add a few pages, for example to a full-text index. */
const DELETION = /^\s*(delete|drop)\b[^;]*(;\s*)?$/i;

/** Keeps the work of a writer within the disk space: trials within the room of the cluster, and entries within its own. */
export class WriterSpace {
  readonly #engine: { readonly state: OpenState; readonly path: string };
  readonly #disk: Disk;
  #ownBytesMax = Number.POSITIVE_INFINITY;

  constructor(engine: { readonly state: OpenState; readonly path: string }, disk: Disk) {
    this.#engine = engine;
    this.#disk = disk;
  }

  /**
   * Also limits the growth by committed entries. One that is too large for this member then fails before it has filled the
   * disk, and pauses the writer. The failure is a local error, so it never becomes the entry's result.
   */
  async measure(): Promise<DiskUsage | null> {
    try {
      const { freeBytes } = await this.#disk.space(dirname(this.#engine.path));
      const { size } = this.#engine.state.database;
      const { fileBytes, walBytes, databaseBytes, checkpointBytes } = size;
      this.#ownBytesMax = fileBytes + GROWTH_SHARE * (freeBytes + walBytes);
      size.limit(this.#ownBytesMax);
      size.limitCache();
      return { freeBytes, fileBytes, walBytes, databaseBytes, headroomBytes: 3 * checkpointBytes };
    } catch {
      // The database is damaged or being replaced, or the disk cannot report its space.
      return null;
    }
  }

  /**
   * Runs work that will be undone. SQLite uses free pages before it adds any, so they count as room.
   *
   * @throws NoRoom, which ends a speculation. The caller must roll any other work back.
   */
  within<T>(room: SharedRoom | undefined, texts: readonly string[], work: () => T): T {
    if (room === undefined) return work();
    const { state } = this.#engine;
    const { size } = state.database;
    const onlyDeletes = texts.length > 0 && texts.every((text) => DELETION.test(text));
    // This work is not to blame for what the earlier work of its trial has asked for.
    const [walBytes, wantedVacuum] = [size.walBytes, state.wantsVacuum];
    // The triggers of deletes can add any number of rows, and the file must still fit beside its next snapshot.
    const deletionBytesMax = Math.max(room.databaseBytesMax + size.checkpointBytes, room.filesBytesMax / 2);
    size.limit(onlyDeletes ? Math.min(this.#ownBytesMax, deletionBytesMax) : room.databaseBytesMax);
    try {
      const result = work();
      const spilledBytes = size.takePeakBytes(walBytes);
      // Only work that makes room may borrow the space of the next snapshot, which a member may be writing.
      const snapshotBytes = spilledBytes === 0 || onlyDeletes ? 0 : size.fileBytes;
      const peakBytes = Math.max(
        spilledBytes + snapshotBytes,
        state.wantsVacuum && !wantedVacuum ? size.vacuumPeakBytes : 0,
      );
      if (peakBytes <= room.filesBytesMax) return result;
      state.endSpeculation();
      throw new NoRoom(
        `the database would take ${inKiB(peakBytes)} of disk space during the write, and there is room for ` +
          `${inKiB(room.filesBytesMax)}: change fewer rows at a time, or enlarge the disks`,
      );
    } catch (error) {
      if (error instanceof NoRoom || !isOutOfSpace(error)) throw error;
      throw new NoRoom(
        `the write does not fit: the disk of ${room.member} has room for a database of ${inKiB(room.databaseBytesMax)} ` +
          'and its snapshots. Delete rows in small batches, or enlarge the disks',
      );
    } finally {
      size.limit(this.#ownBytesMax);
    }
  }
}

const inKiB = (bytes: number): string => `${Math.floor(bytes / 1024)} KiB`;
