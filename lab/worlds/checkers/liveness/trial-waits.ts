import { extensionIn } from '../../../../src/node/negotiation/extension-message.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { WorldObservation } from '../checker.ts';

/** The documented wait of 60 election timeouts, and the usual timeout that follows it. */
const WAIT_TIMEOUTS = 61;
/** The leader's messages that end the wait. Of those that it sends while it leads, only a heartbeat restarts the timer. */
const ENDS_WAIT = ['Heartbeat', 'RequestPreVote', 'RequestVote', 'JoinRequest'];

/**
 * Knows which followers may wait for a leader that went silent during the trial of a migration (docs/reference/state-machines.md#versions).
 * No service is expected of them. A follower that postpones its election for any other reason is not excused.
 */
export class TrialWaits {
  /** The latest notice of a trial that each replica has received, unless the leader has been heard from since. */
  readonly #notices = new Map<NodeId, { readonly leader: NodeId; readonly atMs: number }>();
  readonly #states = new Map<NodeId, RaftState>();

  observe(world: WorldObservation): void {
    if (world.kind !== 'replica') return;
    const { replica, observation, atMs } = world;
    if (observation.kind === 'step') this.#states.set(replica, observation.state);
    if (observation.kind !== 'received') return;
    const { from, message } = observation.envelope;
    const notice = this.#notices.get(replica);
    // The heartbeats that accompany the last notice may arrive after it.
    const graceMs = this.#states.get(replica)?.options.electionTimeoutMaxMs ?? 0;
    if (extensionIn(message)?.topic === 'migration-trial')
      this.#notices.set(replica, { leader: from.id, atMs });
    else if (notice?.leader === from.id && ENDS_WAIT.includes(message.kind) && atMs > notice.atMs + graceMs)
      this.#notices.delete(replica);
  }

  /** Whether the replica may drop pre-vote requests, because a notice is the last that it has heard from its leader. */
  isNotified(replica: NodeId): boolean {
    const notice = this.#notices.get(replica);
    return notice !== undefined && notice.leader === this.#states.get(replica)?.leader?.id;
  }

  isWaiting(replica: NodeId, nowMs: number): boolean {
    const [notice, state] = [this.#notices.get(replica), this.#states.get(replica)];
    if (notice === undefined || state?.role !== 'follower') return false;
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = state.options;
    const silentMs = nowMs - notice.atMs;
    const isPostponed = (state.timers.election ?? 0) > state.now + 2 * electionTimeoutMaxMs;
    return isPostponed && silentMs > electionTimeoutMinMs && silentMs < WAIT_TIMEOUTS * electionTimeoutMaxMs;
  }
}
