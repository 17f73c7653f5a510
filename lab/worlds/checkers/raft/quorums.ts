import type { MemberId } from '../../../../src/raft/identity.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';

/** Returns a string key for a member identity (id and incarnation). */
export function identityKey({ id, incarnation }: MemberId): string {
  return `${id}/${incarnation}`;
}

/**
 * Returns whether these member identities form a quorum: a majority of each voter set of the configuration.
 */
export function isQuorum(configuration: Configuration, agreed: ReadonlySet<string>): boolean {
  return voterSetsOf(configuration).every((set) => isMajority(set, agreed));
}

/**
 * Returns the sets of voters that each need a majority: one set normally, two in a joint configuration, and
 * none in the empty configuration. Each voter is given as its `identityKey`.
 */
function voterSetsOf({ voters, outgoing }: Configuration): string[][] {
  return [voters, outgoing].filter((set) => set.length > 0).map((set) => set.map(identityKey));
}

/**
 * Finds two quorums, one from each configuration, that have no member in common. Returns null if there are
 * none, in which case the two configurations can never make conflicting decisions. The search tries every
 * split of the voters, which is affordable because clusters are small.
 */
export function disjointQuorums(a: Configuration, b: Configuration): [string[], string[]] | null {
  const [aSets, bSets] = [voterSetsOf(a), voterSetsOf(b)];
  if (aSets.length === 0 || bSets.length === 0) return null;
  const allVoters = [...new Set([...aSets, ...bSets].flat())];
  for (let split = 0; split < 2 ** allVoters.length; split += 1) {
    const here = new Set(allVoters.filter((_, at) => Math.floor(split / 2 ** at) % 2 === 1));
    if (!aSets.every((set) => isMajority(set, here))) continue;
    const there = new Set(allVoters.filter((identity) => !here.has(identity)));
    if (bSets.every((set) => isMajority(set, there))) return [[...here], [...there]];
  }
  return null;
}

/**
 * Returns whether `after` may directly follow `before`. Either the voters stay the same, or the change goes
 * through a joint configuration of both voter sets (dissertation 4.3). A joint configuration is left for the
 * new voters, or for the old voters if the change is aborted.
 */
export function mayFollow(before: Configuration, after: Configuration): boolean {
  const [voters, outgoing] = [keyOf(after.voters), keyOf(after.outgoing)];
  const [earlierVoters, earlierOutgoing] = [keyOf(before.voters), keyOf(before.outgoing)];
  if (before.outgoing.length === 0) {
    return after.outgoing.length === 0 ? voters === earlierVoters : outgoing === earlierVoters;
  }
  if (after.outgoing.length > 0) return voters === earlierVoters && outgoing === earlierOutgoing;
  return voters === earlierVoters || voters === earlierOutgoing;
}

function isMajority(set: readonly string[], agreed: ReadonlySet<string>): boolean {
  return set.filter((identity) => agreed.has(identity)).length * 2 > set.length;
}

function keyOf(set: readonly MemberId[]): string {
  return set.map(identityKey).sort().join(' ');
}
