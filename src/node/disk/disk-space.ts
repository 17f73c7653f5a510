import type { StorageSpace } from '../../storage/contract.ts';
import type { Emit } from '../base/events.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import type { BootService } from '../base/service.ts';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.ts';

interface DiskSpaceParts {
  readonly replica: ReplicaHandle;
  readonly taker: SnapshotTaker;
  readonly emit: Emit;
}

/**
 * Tracks the free space that the storage reports. It tells the Raft core whether the disk is nearly full,
 * including each new core after a reopening, and emits an event when the disk becomes nearly full or
 * recovers.
 */
export class DiskSpace implements BootService {
  readonly #parts: DiskSpaceParts;
  #last: StorageSpace | null = null;
  /** True if the last disk space event emitted was `disk-nearly-full` rather than `disk-has-space`. */
  #nearlyFullEmitted = false;

  constructor(parts: DiskSpaceParts) {
    this.#parts = parts;
  }

  /** The storage's latest report of its free space, or null if there has been none. */
  get last(): StorageSpace | null {
    return this.#last;
  }

  /**
   * Records the storage's report of its free space. A report that arrives while the storage is being opened
   * is passed to the Raft core once that core starts.
   */
  update(space: StorageSpace): void {
    const before = this.#last;
    this.#last = space;
    if (space.nearlyFull === (before?.nearlyFull ?? false)) return;
    this.#notifyCore();
    // Events can reach listeners only once the node is open, and until it stops.
    const { lastState, stopped } = this.#parts.replica;
    if (lastState !== null && stopped === undefined) this.#emitIfChanged();
  }

  begin(): void {
    this.#notifyCore();
  }

  /** Emits a change that was reported while the node was still opening. */
  afterDrain(): boolean {
    this.#emitIfChanged();
    return false;
  }

  /** Emits `disk-nearly-full` or `disk-has-space` if the state differs from the last one emitted. */
  #emitIfChanged(): void {
    const space = this.#last;
    if (space === null || space.nearlyFull === this.#nearlyFullEmitted) return;
    this.#nearlyFullEmitted = space.nearlyFull;
    if (space.nearlyFull) {
      this.#parts.emit('disk-nearly-full', { ...space, report: describeShortage(space) });
      this.#parts.taker.freeSpace(space.freeBytes);
    } else this.#parts.emit('disk-has-space', space);
  }

  /** Tells the Raft core whether the disk is nearly full, according to the storage's latest report. */
  #notifyCore(): void {
    const space = this.#last;
    if (space === null) return;
    this.#parts.replica.input((now, core) => {
      if (space.nearlyFull) core.diskNearlyFull(now, spareBytesOf(space));
      else core.diskHasSpace(now);
    });
  }
}

/** Returns a message for the operator that describes the shortage of space and what to do about it. */
function describeShortage({ directory, freeBytes, reserveBytes, enoughBytes }: StorageSpace): string {
  return (
    `the disk of ${directory} is nearly full: ${freeBytes} bytes are free, and ${reserveBytes} are kept in reserve. ` +
    'This replica accepts no entries, and acts as leader only if no other replica can, until ' +
    `${enoughBytes} are free; no data is lost. Delete unneeded files there, enlarge the disk, or take snapshots ` +
    'more often. `kontiki quarantine` lists and deletes the quarantined copies of a stopped replica'
  );
}

/**
 * Returns how many bytes of entries a replica with a nearly full disk may still write, so that a new leader
 * can commit. The allowance is a quarter of the reserved disk space, because the rest is for writes that
 * cannot be avoided. Every opening of the storage grants a new allowance, so it is also capped at a quarter
 * of the free space; otherwise repeated restarts could fill the disk.
 */
export function spareBytesOf({ freeBytes, reserveBytes }: StorageSpace): number {
  return Math.floor(Math.min(freeBytes, reserveBytes) / 4);
}
