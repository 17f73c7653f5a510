import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { appliedCommand } from '../applied-command.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/** The digests that a running state machine reports about its state. */
export interface StateDigest {
  /** The index of the last command reflected in the state. */
  readonly appliedIndex: Index;
  /** A hash chained over every command that was ever applied. */
  readonly digest: number;
  /** A hash of the state machine's current data alone, regardless of the commands that produced it. */
  readonly content: number;
}

/**
 * Checks that replicas have equal states at equal indexes. After each command and each restore from a
 * snapshot, the state machine's two digests are compared with the first ones observed at that index. The
 * chained digest keeps any divergence visible at all later indexes, but it is itself stored in the snapshot,
 * so the content digest is needed to verify the data that was actually restored. A restored state must
 * include the last command that any replica applied up to the snapshot's index.
 *
 * Does not check: state that the digests do not cover, or side effects of the state machine.
 */
export class ReplicaEquality implements Checker {
  readonly name = 'replica-equality';
  readonly property = 'Replicas that applied the same index have the same state (paper 2, 5.3).';
  readonly watches = ['applied', 'restored'] as const;
  hasExamined = false;
  readonly #digestOf: (replica: NodeId) => StateDigest | null;
  readonly #digests = new Map<Index, StateDigest & { readonly firstBy: NodeId }>();

  /**
   * @param digestOf - Returns the digests of the replica's current state machine, or null if the replica is
   *   not running one.
   */
  constructor(digestOf: (replica: NodeId) => StateDigest | null) {
    this.#digestOf = digestOf;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    let restoredIndex: Index | null = null;
    if (observation.kind === 'restored') restoredIndex = observation.meta.index;
    else if (observation.kind !== 'applied' || appliedCommand(observation) === null) return null;
    const state = this.#digestOf(replica);
    if (!state) return null;
    if (restoredIndex === null) return this.#compare(replica, state);
    return this.#checkRestoredIndex(replica, state, restoredIndex) ?? this.#compare(replica, state);
  }

  /**
   * Checks that a state machine restored from a snapshot has the state for that snapshot's index. Comparing
   * digests is not enough: they are compared at the index that the state machine itself reports, so a correct
   * state from the wrong index would pass.
   */
  #checkRestoredIndex(replica: NodeId, { appliedIndex }: StateDigest, restoredIndex: Index): string | null {
    const restored = `${replica} was restored from a snapshot at entry ${restoredIndex}`;
    if (appliedIndex > restoredIndex) return `${restored} but has the state after entry ${appliedIndex}`;
    for (let index = restoredIndex; index > appliedIndex; index -= 1) {
      const known = this.#digests.get(index);
      if (known) return `${restored} but lacks the command that ${known.firstBy} applied as entry ${index}`;
    }
    return null;
  }

  #compare(replica: NodeId, { appliedIndex, digest, content }: StateDigest): string | null {
    const known = this.#digests.get(appliedIndex);
    if (!known) {
      this.#digests.set(appliedIndex, { appliedIndex, digest, content, firstBy: replica });
      return null;
    }
    this.hasExamined = true;
    const differ = `${replica} and ${known.firstBy} have different states after entry ${appliedIndex}`;
    if (known.digest !== digest) return `${differ} (digests ${digest} and ${known.digest})`;
    if (known.content !== content) return `${differ} (contents ${content} and ${known.content})`;
    return null;
  }
}
