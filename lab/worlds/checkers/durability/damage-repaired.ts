import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

/**
 * Checks that at least one replica detected damage in its log, and that by the end of the run every such
 * replica again holds as much as it had acknowledged. Both the checker's own record of the replica's writes
 * (the shadow state) and the replica's hard state must confirm the repair. Other checkers verify the content
 * of the repaired log.
 */
export class DamageRepaired extends ShadowStateChecker implements Checker {
  readonly name = 'damage-repaired';
  readonly property = 'Log damage is detected, and is repaired by the end of the run.';
  readonly #damaged = new Set<NodeId>();
  /**
   * The replicas whose hard state, when last observed, still recorded that log entries are missing because of
   * disk damage.
   */
  readonly #reportingMissing = new Set<NodeId>();

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (world.kind === 'wiped') {
      this.#damaged.delete(replica);
      this.#reportingMissing.delete(replica);
    }
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'opened' && observation.recovered.damage !== null) this.#damaged.add(replica);
    if (observation.kind !== 'step') return null;
    if (observation.state.hardState.missing === undefined) this.#reportingMissing.delete(replica);
    else this.#reportingMissing.add(replica);
    return null;
  }

  finish(): string | null {
    if (this.#damaged.size === 0) return 'no replica ever detected damage in its log';
    for (const replica of this.#damaged) {
      const lost = this.shadows.of(replica)?.lost;
      if (lost) {
        return `${replica} lost entries that it held up to entry ${lost.lastIndex} of term ${lost.lastTerm}, and never recovered them`;
      }
      if (this.#reportingMissing.has(replica)) {
        return `${replica} has recovered its lost entries, but still reports that entries are missing`;
      }
    }
    return null;
  }
}
