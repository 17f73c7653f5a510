import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Term } from '../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * The time within which a leader must step down after a newer leader is elected, as a multiple of the maximum
 * election timeout, measured on the old leader's clock.
 */
const STEPS_DOWN_WITHIN = 2;

/**
 * Checks that a deposed leader steps down. A stale leader is a risk even if no client happens to use it
 * during the run. Once another leader is elected, no quorum responds to the old one, so it must notice within
 * an election timeout, provided that its process is running.
 *
 * Does not check: periods in which the old leader's clock was unreliable. The deadline restarts after each
 * clock anomaly.
 */
export class DeposedLeaders implements Checker {
  readonly name = 'deposed-leaders';
  readonly property = 'A leader that gets no responses from a quorum steps down (dissertation 6.2).';
  readonly watches = ['step'] as const;
  hasExamined = false;
  #latestTerm: Term = 0;
  /**
   * For each leader that a newer leader has replaced: its term, clock reading and count of clock anomalies
   * when it was first seen still leading. Its deadline for stepping down is measured from that reading.
   */
  readonly #deposedSince = new Map<
    NodeId,
    { readonly term: Term; readonly now: number; readonly anomalies: number }
  >();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    const { replica } = world;
    const { role, hardState, now, clockAnomalies, options } = world.observation.state;
    const { term } = hardState;
    if (role !== 'leader' || term >= this.#latestTerm) {
      this.#deposedSince.delete(replica);
      if (role === 'leader') this.#latestTerm = term;
      return null;
    }
    const since = this.#deposedSince.get(replica);
    this.hasExamined = true;
    if (since?.term !== term || since.anomalies !== clockAnomalies) {
      this.#deposedSince.set(replica, { term, now, anomalies: clockAnomalies });
      return null;
    }
    const allowedMs = STEPS_DOWN_WITHIN * options.electionTimeoutMaxMs;
    if (!options.checkQuorum || now - since.now <= allowedMs) return null;
    return `${replica} still leads term ${term}, ${allowedMs} ms after another leader was elected in term ${this.#latestTerm}`;
  }
}
