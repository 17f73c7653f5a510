import type { Context } from '../context.ts';
import { send } from '../context.ts';
import type { ReplicaId } from '../identity.ts';
import { leaderContact } from '../membership/membership.ts';
import type { AppendRejected, HeartbeatResponse, RaftMessage } from '../message.ts';
import type { RaftState } from '../state.ts';
import { knownBoot } from './boots.ts';
import { isSilent } from './presence.ts';
import { type Progress, restartProgress } from './progress.ts';

/**
 * Lets the leader detect that a peer's data directory was copied or restored from an older backup
 * (docs/internals/identity.md). Such a peer may have lost votes and acknowledged entries, so the leader notifies it,
 * and it rejoins as a new server.
 */

/**
 * Returns whether the sender's boot number, which increases at each restart, has gone backwards. A message
 * with an older boot number proves nothing by itself, because it may have been delayed. But a response to a
 * heartbeat that was sent after the newer number was seen shows that a process with the older number is
 * running now. Its data directory was therefore copied or rolled back.
 */
export function isBootRolledBack(state: RaftState, from: ReplicaId, message: RaftMessage): boolean {
  if (state.role !== 'leader' || message.kind !== 'HeartbeatResponse') return false;
  const known = knownBoot(state, from);
  if (known === null || from.boot >= known.boot) return false;
  return message.term === state.hardState.term && message.round > known.sinceRound && isSilent(state, from);
}

/**
 * Treats a peer as restarted if it has forgotten its acknowledgements without changing its boot number. That happens when
 * a directory is copied, opened once more, and then replaced by the copy, whose next boot has the same number. The leader
 * never probes below `matchIndex`, so it would otherwise repeat one rejected append for ever.
 *
 * Within one term and boot, a follower's `verifiedIndex` never decreases. One low response may just have been overtaken,
 * but a response to a heartbeat that was sent after the acknowledgement had arrived must come from another process.
 * `hasLostAcknowledgedEntries` then decides whether that process lacks anything.
 */
export function detectRepeatedBoot(
  state: RaftState,
  progress: Progress,
  boot: number,
  { round, verifiedIndex }: HeartbeatResponse,
): void {
  const { regression, matchIndex } = progress;
  if (regression === undefined) {
    if (verifiedIndex < matchIndex) progress.regression = { matchIndex, round: state.lastRound };
  } else if (verifiedIndex >= regression.matchIndex) progress.regression = undefined;
  else if (round > regression.round) restartProgress(progress, boot, state.log.lastIndex + 1);
}

/**
 * Returns whether a rejection shows that the peer lacks entries that it acknowledged to this leader before it
 * restarted.
 *
 * Suppose the peer still has the leader's entries up to `earlierMatchIndex`, and rejects a probe at or above
 * that index. Terms never decrease along the leader's log, so none of those entries has a term above the
 * probe's. The peer's hint would then be at least `earlierMatchIndex`. A lower hint therefore proves that
 * entries were lost.
 *
 * A peer that sets `incomplete` has detected the loss and handles it itself (damage.ts). It may never regain
 * entries that it acknowledged but that were not committed, so the leader resets `earlierMatchIndex` for it.
 */
export function hasLostAcknowledgedEntries(
  { earlierMatchIndex }: Progress,
  { rejectedIndex, hintIndex }: AppendRejected,
): boolean {
  return rejectedIndex >= earlierMatchIndex && hintIndex < earlierMatchIndex;
}

export function sendRollbackNotice(context: Context, from: ReplicaId): void {
  send(context, from, {
    kind: 'JoinAnswer',
    answer: 'boot-went-back',
    boot: from.boot,
    leader: leaderContact(context.state),
  });
}
