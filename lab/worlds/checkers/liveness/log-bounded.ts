import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

export interface LogBounds {
  /**
   * The maximum number of entries that a log may hold above its compaction point after any step. Null
   * disables this check.
   */
  readonly entriesMax: number | null;
  /** The maximum number of bytes that a disk may hold whenever it is measured. Null disables this check. */
  readonly bytesMax: number | null;
  readonly diskBytes: (machine: NodeId) => number;
}

/**
 * Checks that compaction keeps up: no log grows without bound, and compacted entries are really deleted from
 * disk. Log length is checked after every step, based on the writes observed. Disk usage is checked each time
 * a replica reports a compaction, which is when usage peaks, and at the end of the run.
 *
 * Does not check: that compacted entries are covered by a snapshot (persisted-survives and
 * state-machine-safety detect the consequences).
 */
export class LogBounded extends ShadowStateChecker implements Checker {
  readonly name = 'log-bounded';
  readonly property =
    'With snapshots enabled, log length and disk usage stay within their limits however long the run is (dissertation 5).';
  readonly #bounds: LogBounds;
  readonly #machines = new Set<NodeId>();

  constructor(bounds: LogBounds) {
    super();
    this.#bounds = bounds;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    this.#machines.add(replica);
    if (observation.kind === 'step') return this.#checkLog(replica);
    const isCompacted = observation.kind === 'raft-event' && observation.event.kind === 'log-compacted';
    return isCompacted ? this.#checkDisk(replica) : null;
  }

  finish(): string | null {
    for (const machine of this.#machines) {
      const message = this.#checkDisk(machine);
      if (message !== null) return message;
    }
    return null;
  }

  #checkLog(replica: NodeId): string | null {
    const { entriesMax } = this.#bounds;
    const log = this.shadows.of(replica)?.issued;
    if (entriesMax === null || !log || log.lastIndex - log.floorIndex <= entriesMax) return null;
    const entries = log.lastIndex - log.floorIndex;
    return `the log of ${replica} has ${entries} entries, from ${log.floorIndex + 1} to ${log.lastIndex}; at most ${entriesMax} were allowed`;
  }

  #checkDisk(replica: NodeId): string | null {
    const { bytesMax, diskBytes } = this.#bounds;
    if (bytesMax === null) return null;
    const bytes = diskBytes(replica);
    return bytes <= bytesMax
      ? null
      : `the disk of ${replica} holds ${bytes} bytes; at most ${bytesMax} were allowed`;
  }
}
