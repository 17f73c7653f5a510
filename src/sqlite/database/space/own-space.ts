import { dirname } from 'node:path';
import type { RaftNodeEvents } from '../../../node/base/events.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import { fileSizeOf } from '../../../platform/files/node-file-probes.ts';
import type { Parent } from '../../../platform/processes.ts';
import { isWriteError } from '../../base/driver.ts';
import { probeQuota } from '../../files/quota.ts';
import { inKiB, needsVacuum, vacuumPeakOf } from '../../files/write-fit.ts';
import type { DiskUsage, SharedRoom } from '../../replica/disk-usage.ts';
import type { OpenState } from '../../state/open-state.ts';
import { NoRoom } from './no-room.ts';

/** What a writer knows of the disks beyond its own measurements. */
export interface SpaceSettings {
  readonly room: SharedRoom | null;
  /** The free space that the log's storage needs in order to accept entries. */
  readonly reserveBytes: number;
  /** See `RoomSource.spareSnapshotBytes`. */
  readonly spareSnapshotBytes: number;
}

export interface WriterUsage extends DiskUsage {
  /** Whether the WAL has missed its checkpoint. */
  readonly isWalLong: boolean;
  /** Whether a snapshot or a digest of this member delays the checkpoints. */
  readonly isWalHeld: boolean;
  /** See `OwnSpace.awaitsVacuum`. */
  readonly awaitsVacuum: boolean;
}

export interface OpenDatabase {
  readonly state: OpenState;
  readonly path: string;
}

export type VacuumEvent = RaftNodeEvents['writer-vacuum'][0];

interface SpacePlatform {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'now'>;
  readonly limited: Parent['limited'];
  /** Resolves once the replica gets the event even if this process then blocks. */
  reportVacuum(event: VacuumEvent): Promise<void>;
}

/** A `VACUUM` that has failed, or has freed too little, would otherwise be repeated after every commit. */
const VACUUM_INTERVAL_MS = 60_000;
/**
 * Only a failed write shows whether a quota has been raised, so what it allows is forgotten after this time.
 */
const QUOTA_KNOWN_MS = 10_000;
const UNLIMITED = Number.POSITIVE_INFINITY;

/**
 * Keeps the committed entries within the disk of the writer's own member. An entry that is too large for it
 * fails before it has filled the disk, and pauses the writer. That failure is a local error, so it never
 * becomes the entry's result.
 *
 * These limits leave less of the reserve than a trial does. So a member never pauses for a write that a trial
 * with its own room would have passed.
 */
export class OwnSpace {
  /** The size up to which committed entries may enlarge the database. */
  databaseBytesMax = UNLIMITED;
  readonly #database: OpenDatabase;
  readonly #platform: SpacePlatform;
  #settings: SpaceSettings;
  /** The free space at the latest measurement, with the space that the database and its WAL had then. */
  #availableBytes = UNLIMITED;
  /** The free space that committed entries must leave. */
  #marginBytes = 0;
  #quota = { availableBytes: UNLIMITED, knownUntil: 0 };
  #vacuumedAt = Number.NEGATIVE_INFINITY;

  constructor(database: OpenDatabase, platform: SpacePlatform, settings: SpaceSettings) {
    this.#database = database;
    this.#platform = platform;
    this.#settings = settings;
  }

  /** The most that the database and its WAL may take without touching the reserve. */
  get filesBytesMax(): number {
    return this.#availableBytes - this.#settings.reserveBytes;
  }

  /**
   * Whether only free pages keep the database beyond the budget, as a rebuilt table or a large delete leaves
   * them. A member with more room than the quorum removes them too, because as a leader it would otherwise
   * let inserts fill them.
   */
  get wantsVacuum(): boolean {
    const [{ size }, { room }] = [this.#database.state.database, this.#settings];
    if (room === null || size.databaseBytes <= room.databaseBytesMax) return false;
    // The budget may date from a shortage that has just ended, so a budget below the data's size is no reason
    // to keep them.
    const ownBytesMax = Math.max(room.ownBudgetBytes, size.usedBytes);
    return (
      [room.databaseBytesMax, ownBytesMax].some((bytesMax) => needsVacuum(size, bytesMax)) &&
      this.#platform.clock.now() >= this.#vacuumedAt + VACUUM_INTERVAL_MS
    );
  }

  /**
   * Whether a `VACUUM` is wanted, and will fit once no snapshot or reader is in its way. A snapshot with the
   * free pages, or further rows, could take its space for good.
   */
  get awaitsVacuum(): boolean {
    const { size } = this.#database.state.database;
    const bytesMax = this.#availableBytes - this.#marginBytes + this.#settings.spareSnapshotBytes;
    return this.wantsVacuum && vacuumPeakOf(size, size.checkpointBytes) <= bytesMax;
  }

  /** Frees what it can, and measures. Resolves with null if the database is damaged or being replaced. */
  async review(settings = this.#settings): Promise<WriterUsage | null> {
    this.#settings = settings;
    try {
      const { state } = this.#database;
      // The journal of a large transaction has an unknown size, and is gone after the commit.
      if (state.isInTransaction && state.database.size.hasSpilled) return null;
      await state.retryCheckpoint();
      await this.vacuumIfNeeded();
    } catch {
      // An error of the disk has made the state unsound, and the next call that needs the state reports it.
      return null;
    }
    return this.measure();
  }

  /** Also renews the limits. Resolves with null if the disk cannot report its space. */
  async measure(): Promise<WriterUsage | null> {
    try {
      const { disk, clock } = this.#platform;
      const space = await disk.space(dirname(this.#database.path));
      const { size, blockedWalBytes, isHeld } = this.#database.state.database;
      const { fileBytes, walBytes, databaseBytes, usedBytes, isWalLong } = size;
      const allowedBytes = clock.now() < this.#quota.knownUntil ? this.#quota.availableBytes : UNLIMITED;
      const freeBytes = Math.max(0, Math.min(space.freeBytes, allowedBytes - fileBytes - walBytes));
      this.#availableBytes = freeBytes + fileBytes + walBytes;
      this.#marginBytes = Math.min(this.#settings.reserveBytes / 2, (freeBytes + walBytes) / 10);
      // A new page is written twice, to the WAL and to the file.
      const spareBytes = this.#availableBytes - this.#marginBytes - databaseBytes - blockedWalBytes;
      this.databaseBytesMax = databaseBytes + Math.max(0, spareBytes) / 2;
      size.limit(this.databaseBytesMax);
      size.limitCache();
      return {
        ...{ freeBytes, totalBytes: space.totalBytes, fileBytes, walBytes, databaseBytes, usedBytes },
        ...{ blockedWalBytes, headroomBytes: size.headroomBytes, isWalLong, isWalHeld: isHeld },
        awaitsVacuum: this.awaitsVacuum,
      };
    } catch {
      return null;
    }
  }

  /**
   * Members may remove their free pages at different entries, because no command can see the layout of the
   * pages.
   */
  async vacuumIfNeeded(): Promise<void> {
    const { state, path } = this.#database;
    const { size, isHeld } = state.database;
    if (state.isInTransaction || isHeld || size.isWalLong || !this.wantsVacuum) return;
    await this.measure();
    if (size.vacuumPeakBytes > this.#availableBytes - this.#marginBytes) return;
    const { clock, reportVacuum } = this.#platform;
    await reportVacuum({
      phase: 'begun',
      message:
        `running a VACUUM of ${path}, because ${inKiB(size.databaseBytes - size.usedBytes)} of its ${inKiB(size.databaseBytes)} are ` +
        'free pages that leave too little room for snapshots. SQL on this member waits until it ends: enlarge the disks to avoid that',
    });
    const beganAt = clock.now();
    await state.vacuum();
    if (this.wantsVacuum) this.#vacuumedAt = clock.now();
    await reportVacuum({
      phase: 'ended',
      message: `the VACUUM of ${path} has ended after ${Math.round(clock.now() - beganAt)} ms, and the database takes ${inKiB(size.databaseBytes)}`,
    });
  }

  /**
   * Runs an entry while a snapshot is being stored. A large one may need the snapshot's space. It then ends
   * this process, and with it the snapshot, before the disk is full. The next writer repeats the entry first.
   */
  besideSnapshot<T>(entry: () => T): T {
    const limits = { timeMs: UNLIMITED, memoryBytes: UNLIMITED, freeBytes: this.#marginBytes };
    return this.#platform.limited(limits, entry);
  }

  /**
   * Call it before a commit. A committed WAL whose checkpoint does not fit could never be freed.
   *
   * @throws NoRoom
   */
  assertCheckpointFits(): void {
    const { size } = this.#database.state.database;
    if (size.hasSpilled && size.databaseBytes + size.walBytes > this.#availableBytes - this.#marginBytes)
      throw new NoRoom('the disk has no room for the checkpoint of a committed write');
  }

  /** Resolves with a `NoRoom` if a quota has caused the error of a write, and otherwise with null. */
  async quotaBehind(error: unknown): Promise<NoRoom | null> {
    if (!isWriteError(error)) return null;
    const { disk, clock } = this.#platform;
    const { path } = this.#database;
    const takenBytes = fileSizeOf(path) + fileSizeOf(`${path}-wal`);
    // The rollback has deleted the temporary files, and may have trimmed the WAL.
    const leftBytes = await probeQuota(disk, dirname(path), takenBytes + 2 * this.#trimmedBytes);
    if (leftBytes === null) return null;
    this.#quota = { availableBytes: leftBytes + takenBytes, knownUntil: clock.now() + QUOTA_KNOWN_MS };
    return new NoRoom(
      `the disk quota of ${dirname(path)} is used up: delete rows or files, or raise the quota`,
    );
  }

  get #trimmedBytes(): number {
    try {
      return this.#database.state.database.trimmedBytes;
    } catch {
      // The write has failed while the database was being opened.
      return 0;
    }
  }
}
