import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that at least once during the run a leader resumed a snapshot transfer at the offset where an
 * earlier leader's transfer had stopped. Other checkers verify the content of the snapshot.
 */
export class SnapshotResumed implements Checker {
  readonly name = 'snapshot-resumed';
  readonly property =
    'A snapshot transfer that is interrupted by a leader change resumes where it stopped (dissertation 5).';
  #begun = 0;
  #resumed = false;

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'raft-event') return null;
    const { event } = world.observation;
    if (event.kind !== 'snapshot-transfer') return null;
    if (event.phase === 'begun') this.#begun += 1;
    if (event.phase === 'resumed') this.#resumed = true;
    return null;
  }

  finish(): string | null {
    if (this.#resumed) return null;
    return `no snapshot transfer was ever resumed; ${this.#begun} started from the beginning`;
  }
}
