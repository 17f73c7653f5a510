import { checkEntireLog, checkInvariants } from '../../../../src/raft/invariants.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { checkProposalInvariants, type WaitingProposals } from './proposal-invariants.ts';

/** The checks whose cost grows with the log run once in this many steps. */
const STEPS_PER_LOG_CHECK = 50;
/** The check of a replica's waiting commands runs once in this many steps, and again after a finding. */
const STEPS_PER_QUEUE_CHECK = 7;

/**
 * Checks the internal invariants of one Raft core and of its replica's waiting commands, using only the state that a
 * step reports. This checker sees no other replica and no disk, so it misses bugs that leave the core's state
 * self-consistent.
 */
export class CoreInvariants implements Checker {
  readonly name = 'core-invariants';
  readonly property = "A replica's state is internally consistent after every step (src/raft/invariants.ts).";
  readonly watches = ['step'] as const;
  #steps = 0;
  /** The queues whose previous check had a finding. */
  readonly #suspects = new WeakSet<object>();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    const { state, proposals } = world.observation;
    this.#steps += 1;
    const isLogDue = this.#steps % STEPS_PER_LOG_CHECK === 0;
    const finding = checkInvariants(state)[0] ?? (isLogDue ? checkEntireLog(state)[0] : undefined);
    return (
      finding ?? (proposals === undefined ? null : this.#checkQueue(proposals as WaitingProposals, state))
    );
  }

  /** A finding counts only if the replica's next step has one too. */
  #checkQueue(queue: WaitingProposals, state: RaftState): string | null {
    const isSuspect = this.#suspects.delete(queue);
    if (!isSuspect && this.#steps % STEPS_PER_QUEUE_CHECK !== 0) return null;
    const [finding = null] = checkProposalInvariants(queue, state);
    if (finding !== null) this.#suspects.add(queue);
    return isSuspect ? finding : null;
  }
}
