import type { Context } from '../context.ts';
import { type ReplicaId, sameMember } from '../identity.ts';
import type { Term } from '../log/entry.ts';
import { isInContact } from '../replication/presence.ts';
import { type Progress, progressOf } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import { compareFitness, fitnessOf, fitnessOfPeer, reportOf } from './fitness.ts';
import { beginLeadershipTransfer, bestTransferTarget } from './leadership-transfer.ts';
import { isStalled } from './stall.ts';
import { endWaitForSpaceReports } from './stalled-leader.ts';
import type { FitnessReport, Handicap, ReportedFitness } from './state.ts';
import { currentBackoffMs, handBackWaitMs, increaseBackoff } from './transfer-backoff.ts';

/**
 * A leader that has a handicap or a low priority still serves most calls, so it is in no hurry, unlike a
 * stalled one (stalled-leader.ts). It hands over only to a voter whose every report has been *clearly* fitter
 * for several election timeouts. A passing burst then moves nothing, and neither does a load that all members
 * suffer from alike.
 *
 * The leader does not step down when it sends TimeoutNow. If its successor does not campaign, it goes on
 * leading.
 */

/** How long a peer must have been clearly fitter, as a multiple of `electionTimeoutMaxMs`. */
const CLEARLY_FITTER_FOR = 3;
/**
 * The longest gap between two reports that leaves that period unbroken, as a multiple of
 * `electionTimeoutMaxMs`.
 */
const REPORT_GAP_MAX = 2;

const reasons: Readonly<Record<Handicap, string>> = {
  'apply-backlog': 'its state machine is far behind its log',
  'state-space': 'its disk has too little room for its state',
};

export function setHandicap({ fitness }: RaftState, handicap: Handicap, isPresent: boolean): void {
  const others = fitness.handicaps.filter((one) => one !== handicap);
  fitness.handicaps = isPresent ? [...others, handicap] : others;
}

/** Records a follower's report on the leader, and begins a transfer if that is now due. */
export function onFitnessReported(
  context: Context,
  from: ReplicaId,
  term: Term,
  report: FitnessReport,
  mustStay: boolean,
): void {
  const { state } = context;
  const progress = progressOf(state, from);
  if (progress === undefined || term !== state.hardState.term) return;
  const { fitness, now, commitIndex, options } = state;
  const last = reportOf(state, progress);
  const isUnbroken = last !== undefined && now - last.at <= REPORT_GAP_MAX * options.electionTimeoutMaxMs;
  const since = (isUnbroken ? last.fitterSince : null) ?? now;
  const fitterSince = isClearlyFitter(state, progress, report, last) ? since : null;
  fitness.peers = [
    ...fitness.peers.filter((peer) => !sameMember(peer.from, from) && progressOf(state, peer.from)),
    { from, report, at: now, commitIndex, fitterSince },
  ];
  if (last === undefined) endWaitForSpaceReports(state);
  if (!mustStay) handOverIfDue(context);
}

/**
 * Returns whether the leader may soon hand over. Its group must not quiesce meanwhile, because reports would
 * stop.
 */
export function hasFitterPeer(state: RaftState): boolean {
  if (state.fitness.peers.length === 0) return false;
  const own = fitnessOf(state);
  return state.progress.some((progress) => {
    const reported = reportOf(state, progress);
    return reported && compareFitness(reported.report, own) > 0 && isInContact(state, progress.member);
  });
}

function isClearlyFitter(
  state: RaftState,
  { matchIndex }: Progress,
  report: FitnessReport,
  last: ReportedFitness | undefined,
): boolean {
  if (compareFitness(report, fitnessOf(state)) <= 0 || !report.reachesQuorum) return false;
  // A transfer holds all proposals until the successor has the whole log, so its log must be keeping up.
  if (matchIndex < (last?.commitIndex ?? 0)) return false;
  // A leader that is behind gets commands only at its own pace, at which an equally slow follower keeps up
  // too.
  return !(report.isBusy && state.fitness.handicaps.includes('apply-backlog'));
}

function handOverIfDue(context: Context): void {
  const { state } = context;
  const { fitness, now, options } = state;
  if (state.leadershipTransfer !== null || isStalled(state)) return;
  const [handicap] = fitness.handicaps;
  // A transfer would end a membership change or the trial of a migration, and a mere preference is not worth
  // that.
  if (handicap === undefined && (state.change !== null || state.expectsPauses)) return;
  const best = bestTransferTarget(state, (progress) => fitterForMs(state, progress) !== null);
  if (best === null) return;
  const to = handicap === 'apply-backlog' ? firstToCatchUp(state, best) : best;
  const backoffMs = handicap === undefined ? handBackWaitMs(state, to.member.id) : currentBackoffMs(state);
  const waitMs = Math.max(CLEARLY_FITTER_FOR * options.electionTimeoutMaxMs, backoffMs);
  if ((fitterForMs(state, to) ?? 0) < waitMs) return;
  increaseBackoff(state);
  // If this transfer fails, the next one waits for the whole backoff.
  fitness.peers = fitness.peers.map((peer) => ({ ...peer, at: now, fitterSince: null }));
  const reason = handicap === undefined ? `${to.member.id} has a higher electionPriority` : reasons[handicap];
  beginLeadershipTransfer(context, to, { thenStepDown: false, isNamed: false, reason });
}

/**
 * Returns the voter that is as fit as `best` and caught up first, because its state machine is the fastest.
 */
function firstToCatchUp(state: RaftState, best: Progress): Progress {
  const isEarlier = (other: Progress): boolean =>
    compareFitness(fitnessOfPeer(state, other), fitnessOfPeer(state, best)) === 0 &&
    (fitterForMs(state, other) ?? 0) > (fitterForMs(state, best) ?? 0);
  const earlier = bestTransferTarget(state, isEarlier);
  return earlier === null ? best : firstToCatchUp(state, earlier);
}

/** Returns for how long the peer's reports have been clearly fitter, or null if it is not fitter now. */
function fitterForMs(state: RaftState, progress: Progress): number | null {
  const reported = reportOf(state, progress);
  if (reported === undefined || reported.fitterSince === null) return null;
  return compareFitness(reported.report, fitnessOf(state)) > 0 ? reported.at - reported.fitterSince : null;
}
