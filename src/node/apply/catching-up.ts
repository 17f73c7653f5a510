import type { RaftState } from '../../raft/state.ts';
import type { AppliedVersions } from '../versions/applied-versions.ts';
import type { Applier } from './applier.ts';

export interface CatchUpParts {
  readonly versions: Pick<AppliedVersions, 'slot' | 'reportsMigrationSteps'>;
  readonly applier: Pick<Applier<unknown, unknown>, 'appliedIndex' | 'steps' | 'isIdle' | 'isMigrating'>;
  readonly reads: { readonly grants: number };
}

/**
 * Follows whether a replica makes progress. A migration that reports steps does so while it takes them, or waits for its slot.
 * Any other migration always counts as progress.
 */
export class CatchingUp {
  readonly #parts: CatchUpParts;
  #applied = 0;
  #stored = 0;
  /** Whether the replica has advanced since the last `reset`. */
  #hasProgress = false;
  /** The value of `reads.grants` at the last `reset`. */
  #grants = 0;

  constructor(parts: CatchUpParts) {
    this.#parts = parts;
  }

  reset(): void {
    this.#hasProgress = false;
    this.#grants = this.#parts.reads.grants;
  }

  /**
   * Returns whether the replica is catching up.
   *
   * A replica that its leader cannot hear still gets entries for a while. They do not reach a watch that waits for a read, so
   * progress during a read counts only once the leader has granted one.
   */
  check(state: RaftState): boolean {
    const hasAdvanced = this.#takeAdvance(state);
    this.#hasProgress ||= hasAdvanced;
    const isHeard = this.#parts.reads.grants > this.#grants;
    return isHeard ? this.#hasProgress : hasAdvanced && state.reads.length === 0;
  }

  #takeAdvance({ commitIndex, appliedIndex, durable, receiving }: RaftState): boolean {
    const { applier, versions } = this.#parts;
    const applied = applier.appliedIndex + applier.steps;
    const stored = durable.index + (receiving?.writtenOffset ?? 0);
    // The log of a replica whose state machine hangs keeps growing, and so does that of a leader that cannot commit.
    const awaitsStorage = commitIndex <= appliedIndex && durable.index <= commitIndex;
    const hasAdvanced =
      applied > this.#applied || (stored > this.#stored && (awaitsStorage || receiving !== null));
    this.#applied = applied;
    this.#stored = stored;
    const reportsSteps = versions.reportsMigrationSteps && versions.slot?.isWaiting !== true;
    return hasAdvanced || (applier.isMigrating && !reportsSteps);
  }
}
