import { sameMember } from '../identity.ts';
import { mayCampaign } from '../membership/membership.ts';
import { defaultRaftOptions } from '../options.ts';
import type { Progress } from '../replication/progress.ts';
import type { RaftState } from '../state.ts';
import { isStalled } from './stall.ts';
import { type Fitness, Grade, type ReportedFitness } from './state.ts';

/**
 * Fitness is the one measure of how well a member would lead. It decides three things:
 *
 * - How long a member waits before it campaigns (election-timer.ts).
 * - Which voter a leader chooses as its successor (leadership-transfer.ts).
 * - Whether a leader hands over without being asked (stalled-leader.ts, fitter-successor.ts).
 *
 * None of these can affect safety. Raft is safe whenever an election starts (paper 5.6), and whichever voter
 * a transfer names (dissertation 3.10). A late, lost or false report therefore costs at most a transfer.
 * Fitness never keeps a member from voting or from winning, so an unfit member leads if no other can.
 */

/** The fitness of a healthy member with the default priority. No member is fitter. */
export const FULLY_FIT: Fitness = { grade: Grade.sound, priority: defaultRaftOptions.electionPriority };

/**
 * Returns a positive number if `one` is fitter, and a negative one if `other` is. The priority only breaks a
 * tie.
 */
export function compareFitness(one: Fitness, other: Fitness): number {
  return one.grade - other.grade || one.priority - other.priority;
}

export function fitnessOf(state: RaftState): Fitness {
  return { grade: gradeOf(state), priority: priorityOf(state) };
}

export function gradeOf(state: RaftState): Grade {
  if (isStalled(state) || state.restoring !== null || !mayCampaign(state)) return Grade.unable;
  return state.fitness.handicaps.length > 0 ? Grade.handicapped : Grade.sound;
}

/**
 * An operator's choice overrides the configured priority for one term. Otherwise leadership would return to
 * the preferred member seconds after the operator has moved it.
 */
function priorityOf({ fitness, hardState: { term }, options, role }: RaftState): number {
  if (role !== 'leader') return term === fitness.yieldedTerm ? 0 : options.electionPriority;
  const wasNamed = term === fitness.transferredTerm && term !== fitness.inheritedTerm;
  return wasNamed || term === fitness.confirmedTerm ? FULLY_FIT.priority : options.electionPriority;
}

/**
 * Returns what a leader knows of a peer's fitness. A peer that has reported nothing counts as fully fit: such
 * a member has nothing to report.
 */
export function fitnessOfPeer(state: RaftState, progress: Progress): Fitness {
  return reportOf(state, progress)?.report ?? FULLY_FIT;
}

/** Returns the latest report of the peer's current boot, or undefined if it has sent none. */
export function reportOf({ fitness }: RaftState, { member, boot }: Progress): ReportedFitness | undefined {
  return fitness.peers.find(({ from }) => sameMember(from, member) && (boot ?? from.boot) === from.boot);
}
