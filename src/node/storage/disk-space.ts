import type { StorageSpace } from '../../storage/contract.ts';
import type { Emit } from '../observing/events.ts';
import type { ReplicaHandle } from '../replica-handle.ts';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.ts';

interface DiskSpaceParts {
  readonly replica: ReplicaHandle;
  readonly taker: SnapshotTaker;
  readonly emit: Emit;
}

/**
 * Tracks the free space that the storage reports. It passes the state to the core, again after each
 * reopening, and emits an event when the disk becomes nearly full or recovers.
 */
export class DiskSpace {
  readonly #parts: DiskSpaceParts;
  #last: StorageSpace | null = null;
  /** True if the last event emitted was `disk-nearly-full`. */
  #nearlyFullEmitted = false;

  constructor(parts: DiskSpaceParts) {
    this.#parts = parts;
  }

  /** The storage's latest report of its free space, or null if there has been none. */
  get last(): StorageSpace | null {
    return this.#last;
  }

  /**
   * Records a report of the free space. It may arrive while the storage is being opened, and then applies to
   * the boot that is starting.
   */
  update(space: StorageSpace): void {
    const before = this.#last;
    this.#last = space;
    if (space.nearlyFull === (before?.nearlyFull ?? false)) return;
    this.notifyCore();
    // Events can reach listeners only once the node is open, and until it stops.
    const { lastState, stopped } = this.#parts.replica;
    if (lastState !== null && stopped === undefined) this.emitIfChanged();
  }

  /**
   * Emits an event if the nearly-full state differs from the last one emitted. Also called on every drain, so
   * that the first drain emits a change that was reported while the node was opening.
   */
  emitIfChanged(): void {
    const space = this.#last;
    if (space === null || space.nearlyFull === this.#nearlyFullEmitted) return;
    this.#nearlyFullEmitted = space.nearlyFull;
    if (space.nearlyFull) {
      this.#parts.emit('disk-nearly-full', { ...space, report: describeShortage(space) });
      this.#parts.taker.freeSpace(space.freeBytes);
    } else this.#parts.emit('disk-has-space', space);
  }

  /**
   * Passes the latest report to the running core. Also called for each new core after the storage is opened.
   */
  notifyCore(): void {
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
    'more often'
  );
}

/**
 * Returns the bytes that a nearly full disk may still spend on entries that a new leader needs. This is a
 * quarter of the reserve, because the rest is for writes that cannot be avoided. If less than the reserve is
 * free, it is a quarter of the free space, because the allowance starts again each time the storage is
 * opened.
 */
export function spareBytesOf({ freeBytes, reserveBytes }: StorageSpace): number {
  return Math.floor(Math.min(freeBytes, reserveBytes) / 4);
}
