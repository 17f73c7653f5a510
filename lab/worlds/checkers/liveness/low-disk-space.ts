import type { NodeId } from '../../../../src/raft/identity.ts';
import { entryBytes } from '../../../../src/raft/log/entry-size.ts';
import type { Checker, WorldObservation } from '../checker.ts';

interface DiskFill {
  readonly on: readonly NodeId[];
  /**
   * True once one of the replicas whose disks this fault filled has reported that its disk is nearly full.
   */
  noticed: boolean;
}

/**
 * Checks that replicas detect a nearly full disk before a write fails. Such a replica must report the
 * condition, accept almost no further entries, and resume once space is free. If a fault fills several disks,
 * only one of those replicas has to report it. A replica checks its free space only when it writes, and once
 * too many replicas are short of space nothing more is proposed, so the others may never notice.
 *
 * Does not check: that a leader transfers leadership (`unavailable-at-most` covers that).
 */
export class LowDiskSpace implements Checker {
  readonly name = 'steps-aside';
  readonly property =
    'A replica whose disk fills up stops accepting entries before a write fails, and resumes when space is free.';
  readonly #fills: DiskFill[] = [];
  /**
   * The replicas that currently report a nearly full disk, with the bytes of entries that each has written
   * since it began to report that.
   */
  readonly #writtenWhileLow = new Map<NodeId, number>();
  readonly #writtenWhileLowMax: number;

  /** @param reserveBytes - The free space that each storage keeps in reserve on its disk. */
  constructor(reserveBytes: number) {
    this.#writtenWhileLowMax = reserveBytes / 4;
  }

  /** Records that a fault has just left the disks of these replicas with little free space. */
  onInject(on: readonly NodeId[]): void {
    this.#fills.push({ on, noticed: false });
  }

  get hasExamined(): boolean {
    return this.#fills.length > 0;
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (world.kind !== 'replica' || !this.#fills.some(({ on }) => on.includes(replica))) return null;
    const { observation } = world;
    if (observation.kind === 'write-failed') {
      return `a write of ${replica} failed, although its disk had enough space for its remaining writes`;
    }
    const written = this.#writtenWhileLow.get(replica);
    if (observation.kind === 'write' && written !== undefined) {
      const bytes = observation.write.entries.reduce((sum, entry) => sum + entryBytes(entry), written);
      this.#writtenWhileLow.set(replica, bytes);
      if (bytes <= this.#writtenWhileLowMax) return null;
      return `${replica} wrote ${bytes} bytes of entries after it reported that its disk is nearly full`;
    }
    if (observation.kind === 'step') this.#onStep(replica, observation.state.stall.diskNearlyFull);
    return null;
  }

  finish(): string | null {
    const [stillLow] = this.#writtenWhileLow.keys();
    if (stillLow !== undefined)
      return `${stillLow} stopped accepting entries because its disk was nearly full, and never resumed`;
    const unnoticed = this.#fills.find(({ noticed }) => !noticed);
    if (unnoticed === undefined) return null;
    return `the disk of ${unnoticed.on.join(', ')} was filled, but no replica stopped accepting entries`;
  }

  #onStep(replica: NodeId, nearlyFull: boolean): void {
    if (!nearlyFull) this.#writtenWhileLow.delete(replica);
    else if (!this.#writtenWhileLow.has(replica)) {
      this.#writtenWhileLow.set(replica, 0);
      const fill = this.#fills.findLast(({ on }) => on.includes(replica));
      if (fill !== undefined) fill.noticed = true;
    }
  }
}
