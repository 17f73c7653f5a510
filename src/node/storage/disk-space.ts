import type { Raft } from '../../raft/raft.ts';
import type { StorageSpace } from '../../storage/contract.ts';
import type { RaftNodeEvents } from '../observing/events.ts';

export interface DiskSpaceActions {
  input(feedCore: (now: number, core: Raft) => void): void;
  nearlyFull(event: RaftNodeEvents['disk-nearly-full'][0]): void;
  hasSpace(space: StorageSpace): void;
  /** Whether events can reach listeners, which is so once the node is open and until it stops. */
  canEmit(): boolean;
}

/**
 * Tracks the free space that the storage reports. It passes the state to the core, again after each
 * reopening, and emits an event when the disk becomes nearly full or recovers.
 */
export class DiskSpace {
  readonly #actions: DiskSpaceActions;
  #last: StorageSpace | null = null;
  /** True if the last event emitted was `disk-nearly-full`. */
  #nearlyFullEmitted = false;

  constructor(actions: DiskSpaceActions) {
    this.#actions = actions;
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
    if (this.#actions.canEmit()) this.emitIfChanged();
  }

  /**
   * Emits an event if the nearly-full state differs from the last one emitted. Also called on every drain, so
   * that the first drain emits a change that was reported while the node was opening.
   */
  emitIfChanged(): void {
    const space = this.#last;
    if (space === null || space.nearlyFull === this.#nearlyFullEmitted) return;
    this.#nearlyFullEmitted = space.nearlyFull;
    if (space.nearlyFull) this.#actions.nearlyFull({ ...space, report: describeShortage(space) });
    else this.#actions.hasSpace(space);
  }

  /**
   * Passes the latest report to the running core. Also called for each new core after the storage is opened.
   */
  notifyCore(): void {
    const space = this.#last;
    if (space === null) return;
    this.#actions.input((now, core) => {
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
