import type { WriteEffect } from '../../../../src/raft/effect.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

/**
 * Checks that a leader only appends to its log. A truncation is a violation only if the replica leads the
 * same term before and after it, because a leader may legitimately step down and truncate its log within one
 * step.
 *
 * Does not check: entries that change in memory or on disk without a write (log-matching and
 * state-machine-safety detect the consequences).
 */
export class LeaderAppendOnly extends ShadowStateChecker implements Checker {
  readonly name = 'leader-append-only';
  readonly property = 'A leader never overwrites or deletes entries in its log (paper 5.3).';
  readonly watches = ['opened', 'write', 'step'] as const;
  readonly #leading = new Map<NodeId, { readonly term: Term; cutFrom: Index | null }>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    return this.#leading;
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#leading.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    if (observation.kind === 'opened') this.#leading.delete(replica);
    if (observation.kind === 'write') this.#recordTruncation(replica, observation.write);
    if (observation.kind !== 'step') return null;

    const { role, hardState } = observation.state;
    const leading = this.#leading.get(replica);
    if (role !== 'leader') {
      if (leading) this.#leading.delete(replica);
      return null;
    }
    if (!leading || leading.term !== hardState.term) {
      this.#leading.set(replica, { term: hardState.term, cutFrom: null });
      return null;
    }
    if (leading.cutFrom === null) return null;
    return `${replica} truncated its log from entry ${leading.cutFrom} while it led term ${leading.term}`;
  }

  #recordTruncation(replica: NodeId, { cutFrom, floor }: WriteEffect): void {
    const leading = this.#leading.get(replica);
    const log = this.shadows.of(replica)?.issued;
    if (!leading || !log) return;
    if (cutFrom !== undefined && cutFrom <= log.lastIndex) leading.cutFrom ??= cutFrom;
    // Compaction does not count as a truncation, but replacing the log with a conflicting snapshot does.
    if (floor && floor.index > log.floorIndex && log.termAt(floor.index) !== floor.term) {
      leading.cutFrom ??= log.floorIndex + 1;
    }
  }
}
