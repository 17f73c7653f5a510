import { sameMember } from '../identity.ts';
import { isInContact } from '../replication/presence.ts';
import type { Progress } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import type { Member } from './configuration.ts';
import type { CatchUp } from './state.ts';

/**
 * Starts tracking a future voter, which catches up in rounds (dissertation 4.2.1). Each round replicates the
 * entries that the leader had when the round began. The member is caught up if a round takes at most
 * `electionTimeoutMinMs`, because it then lacks too little to delay commits once it votes. If it falls behind
 * again before its promotion, the leader waits for it again.
 */

export function newCatchUp({ log, now, options }: RaftState, member: Member): CatchUp {
  return {
    member,
    roundTarget: log.lastIndex,
    roundStartedAt: now,
    caughtUp: false,
    reached: { matchIndex: 0, snapshotIndex: 0, offset: 0 },
    giveUpAt: now + options.catchUpTimeoutMs,
  };
}

/**
 * Updates the catch-up state of each learner that is to become a voter (dissertation 4.2.1). Returns whether
 * any learner's state changed enough to be reported in a `membership-progress` event.
 */
export function updateCatchUpRounds(state: RaftState, catchUp: readonly CatchUp[]): boolean {
  let hasChanged = false;
  for (const one of catchUp) {
    const progress = state.progress.find(({ member }) => sameMember(member, one.member));
    if (progress !== undefined && updateCatchUpRound(state, one, progress)) hasChanged = true;
  }
  return hasChanged;
}

/**
 * Returns the future voters that have not caught up with the leader's log and have made no progress for
 * `catchUpTimeoutMs`.
 */
export function overdueMembers({ now }: RaftState, catchUp: readonly CatchUp[]): Member[] {
  return catchUp.filter((one) => !one.caughtUp && now >= one.giveUpAt).map(({ member }) => member);
}

/**
 * Returns whether every new voter has caught up and is in contact. A quorum may need its responses as soon as
 * it is promoted.
 */
export function allAreReady(state: RaftState, catchUp: readonly CatchUp[]): boolean {
  return catchUp.every(({ caughtUp, member }) => caughtUp && isInContact(state, member));
}

/**
 * Extends the deadlines by which new members must make progress in catching up with the log. `byMs` is the
 * time that the leader's own process was paused, which must not count against those members.
 */
export function extendCatchUpDeadlines(catchUp: readonly CatchUp[], byMs: number): void {
  for (const one of catchUp) {
    one.roundStartedAt += byMs;
    one.giveUpAt += byMs;
  }
}

function updateCatchUpRound(state: RaftState, one: CatchUp, progress: Progress): boolean {
  const { now, options, log, commitIndex } = state;
  if (recordProgress(one, progress)) one.giveUpAt = now + options.catchUpTimeoutMs;
  // A catch-up round times how long the learner takes to reach the log index `roundTarget`. A learner is sent
  // only committed entries, so the timing starts only once that index is committed.
  if (commitIndex < one.roundTarget) one.roundStartedAt = now;
  const isInTime = now - one.roundStartedAt <= options.electionTimeoutMinMs;
  const wasCaughtUp = one.caughtUp;
  if (progress.matchIndex >= one.roundTarget) {
    one.caughtUp = isInTime;
    one.roundTarget = log.lastIndex;
    one.roundStartedAt = now;
    return !wasCaughtUp || !isInTime;
  }
  if (!wasCaughtUp || isInTime) return false;
  one.caughtUp = false;
  one.giveUpAt = now + options.catchUpTimeoutMs;
  return true;
}

/**
 * Records how far a catching-up member has got, in the log or in a snapshot transfer, and returns whether
 * that is further than ever before. Resending the same snapshot bytes does not count, so the leader does not
 * wait forever for a snapshot that keeps failing verification.
 */
function recordProgress(one: CatchUp, { matchIndex, transfer }: Progress): boolean {
  const { reached } = one;
  const snapshotIndex = transfer?.snapshot.index ?? 0;
  const offset = transfer?.acknowledgedOffset ?? 0;
  const hasAdvanced =
    matchIndex > reached.matchIndex ||
    snapshotIndex > reached.snapshotIndex ||
    (snapshotIndex === reached.snapshotIndex && offset > reached.offset);
  if (!hasAdvanced) return false;
  one.reached =
    snapshotIndex < reached.snapshotIndex
      ? { ...reached, matchIndex: Math.max(matchIndex, reached.matchIndex) }
      : { matchIndex: Math.max(matchIndex, reached.matchIndex), snapshotIndex, offset };
  return true;
}
