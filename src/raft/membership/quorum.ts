import type { MemberId } from '../identity.ts';
import type { Configuration, Member } from './configuration.ts';

/**
 * Every quorum decision goes through `quorumValue` or `isQuorum`, so the joint consensus rule is implemented
 * in one place: a quorum needs separate majorities of the incoming and the outgoing voters (dissertation
 * 4.3). Learners never count.
 */

/**
 * Returns the highest value that a quorum has reached. For match indexes, that is the last index stored on a
 * quorum; for heartbeat rounds, the latest round that a quorum acknowledged. Returns 0 if the configuration
 * has no voters.
 */
export function quorumValue(configuration: Configuration, reached: (member: MemberId) => number): number {
  const incoming = majorityValue(configuration.voters, reached);
  if (configuration.outgoing.length === 0) return incoming;
  const outgoing = majorityValue(configuration.outgoing, reached);
  return incoming < outgoing ? incoming : outgoing;
}

/** Returns whether the members for which `agrees` is true form a quorum. */
export function isQuorum(configuration: Configuration, agrees: (member: MemberId) => boolean): boolean {
  return quorumValue(configuration, (member) => (agrees(member) ? 1 : 0)) === 1;
}

/**
 * Returns the highest value that a majority of `voters` has reached. With 4 voters a majority is 3, so it is
 * the third largest value.
 */
function majorityValue(voters: readonly Member[], reached: (member: MemberId) => number): number {
  const descending: number[] = [];
  for (const voter of voters) {
    const value = reached(voter);
    let at = descending.length;
    for (; at > 0; at -= 1) {
      const before = descending[at - 1] ?? 0;
      if (before >= value) break;
      descending[at] = before;
    }
    descending[at] = value;
  }
  return descending[voters.length >> 1] ?? 0;
}
