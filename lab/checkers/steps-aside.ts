import type { NodeId } from '../../src/raft/identity.ts';
import { entryBytes } from '../../src/raft/log/entry-size.ts';
import type { Checker, Violation, WorldObservation } from './checker.ts';

interface Strike {
  readonly on: readonly NodeId[];
  /** True once one of these replicas has reported that its disk is nearly full. */
  noticed: boolean;
}

/**
 * Checks that replicas detect a nearly full disk before a write fails. Such a replica must report the
 * condition, accept almost no further entries, and resume once space is free. One affected replica per fault
 * is enough: if too many replicas are short of space, nothing more is proposed, and a replica that does not
 * write does not check its free space.
 *
 * Does not check: that a leader transfers leadership (`unavailable-at-most` covers that).
 */
export class StepsAside implements Checker {
  readonly name = 'steps-aside';
  readonly property =
    'A replica whose disk fills up stops accepting entries before a write fails, and resumes when space is free.';
  readonly #strikes: Strike[] = [];
  /**
   * The replicas that currently report a nearly full disk, with the bytes of entries that each has written
   * since it began to report that.
   */
  readonly #aside = new Map<NodeId, number>();
  readonly #asideBytesMax: number;

  /** @param reserveBytes - The free space that each storage keeps in reserve on its disk. */
  constructor(reserveBytes: number) {
    this.#asideBytesMax = reserveBytes / 4;
  }

  /** Records that a fault has just left the disks of these replicas with little free space. */
  onStrike(on: readonly NodeId[]): void {
    this.#strikes.push({ on, noticed: false });
  }

  observe(seen: WorldObservation): Violation | null {
    const { replica, atMs } = seen;
    if (seen.kind !== 'replica' || !this.#strikes.some(({ on }) => on.includes(replica))) return null;
    const { observation } = seen;
    if (observation.kind === 'write-failed') {
      const sentence = `a write of ${replica} failed, although its disk had enough space for its remaining writes`;
      return { checker: this.name, sentence, atMs };
    }
    const written = this.#aside.get(replica);
    if (observation.kind === 'write' && written !== undefined) {
      const bytes = observation.write.entries.reduce((sum, entry) => sum + entryBytes(entry), written);
      this.#aside.set(replica, bytes);
      if (bytes <= this.#asideBytesMax) return null;
      const sentence = `${replica} wrote ${bytes} bytes of entries after it reported that its disk is nearly full`;
      return { checker: this.name, sentence, atMs };
    }
    if (observation.kind === 'step') this.#onStep(replica, observation.state.stall.diskNearlyFull);
    return null;
  }

  finish(atMs: number): Violation | null {
    const [aside] = this.#aside.keys();
    const unnoticed = this.#strikes.find(({ noticed }) => !noticed);
    if (aside === undefined && unnoticed === undefined) return null;
    const sentence =
      aside === undefined
        ? `the disk of ${unnoticed?.on.join(', ')} was filled, but no replica stopped accepting entries`
        : `${aside} stopped accepting entries because its disk was nearly full, and never resumed`;
    return { checker: this.name, sentence, atMs };
  }

  #onStep(replica: NodeId, nearlyFull: boolean): void {
    if (!nearlyFull) this.#aside.delete(replica);
    else if (!this.#aside.has(replica)) {
      this.#aside.set(replica, 0);
      const strike = this.#strikes.findLast(({ on }) => on.includes(replica));
      if (strike !== undefined) strike.noticed = true;
    }
  }
}
