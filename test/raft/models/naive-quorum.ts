import type { MemberId } from '../../../src/raft/identity.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';

/**
 * A deliberately naive implementation of quorums that follows the dissertation literally and tries every
 * subset. It shares no code with src/raft/membership/quorum.ts, so the two are unlikely to have the same bug.
 */

/** Returns a member's identity (id and incarnation) as one string. */
export function identityKey({ id, incarnation }: MemberId): string {
  return `${id}/${incarnation}`;
}

/** Returns whether more than half of `of` agree (paper 5.2). An empty set has no majority. */
export function isMajority(agreeing: ReadonlySet<string>, of: readonly MemberId[]): boolean {
  const allVoters = new Set(of.map(identityKey));
  let count = 0;
  for (const one of allVoters) if (agreeing.has(one)) count += 1;
  return count > allVoters.size - count;
}

/**
 * Returns whether `agreeing` is a quorum. A joint configuration needs separate majorities of the old and the
 * new voters (dissertation 4.3).
 */
export function decides(agreeing: ReadonlySet<string>, configuration: Configuration): boolean {
  const { voters, outgoing } = configuration;
  return isMajority(agreeing, voters) && (outgoing.length === 0 || isMajority(agreeing, outgoing));
}

/** Returns every subset of the voters that is a quorum. */
export function quorumsOf(configuration: Configuration): ReadonlySet<string>[] {
  const allVoters = new Set([...configuration.voters, ...configuration.outgoing].map(identityKey));
  return subsets([...allVoters]).filter((subset) => decides(subset, configuration));
}

/** Returns whether there is a quorum whose members all agree. */
export function someQuorumAgrees(configuration: Configuration, agrees: (member: string) => boolean): boolean {
  return quorumsOf(configuration).some((quorum) => [...quorum].every(agrees));
}

/** Returns the highest value, up to `limit`, that all members of some quorum have reached. */
export function reachedByAQuorum(
  configuration: Configuration,
  reached: (member: string) => number,
  limit: number,
): number {
  for (let value = limit; value > 0; value -= 1) {
    if (someQuorumAgrees(configuration, (member) => reached(member) >= value)) return value;
  }
  return 0;
}

/** Formats a list of members for an error message. */
export function formatMembers(pairs: Iterable<string>): string {
  return [...pairs].join(', ') || 'no server';
}

function subsets(keys: readonly string[]): Set<string>[] {
  const [first, ...rest] = keys;
  if (first === undefined) return [new Set()];
  const without = subsets(rest);
  return [...without, ...without.map((subset) => new Set([first, ...subset]))];
}
