import type { NodeId } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { type Configuration, members } from '../../../raft/membership/configuration.ts';
import { type Dispute, keyOf, sideOf } from './disputes.ts';

/**
 * The result of comparing the replicas.
 *
 * - `agreed`: every other member was compared with this replica, and none differs.
 * - `diverged`: members refused different commands, or their `digest()` hooks differ at one index.
 * - `unknown`: neither is established, for example because a member has not answered.
 */
export type ConsistencyVerdict = 'agreed' | 'diverged' | 'unknown';

/** The earliest known difference between the current members. */
export interface Divergence {
  readonly index: Index;
  /** `refusal`: only some members refused the command at `index`. `digest`: their digests differ there. */
  readonly evidence: 'refusal' | 'digest';
  /**
   * The members on each side. `value` is `refused` or `applied`, or a hash of the digest. A member whose side is
   * not known is not listed.
   */
  readonly sides: readonly { readonly value: string; readonly members: readonly NodeId[] }[];
}

/** A replica's verdict on whether all members have the same state. See docs/consistency.md. */
export interface ConsistencyStatus {
  readonly verdict: ConsistencyVerdict;
  /** A sentence that explains the verdict. */
  readonly reason: string;
  /** The last index up to which all members were found to agree, or 0 if there is none. */
  readonly agreedIndex: Index;
  /** The milliseconds since `agreedIndex` last advanced, or null if it never has. */
  readonly agreedMsAgo: number | null;
  /** Null unless the verdict is `diverged`. */
  readonly divergence: Divergence | null;
  /** The members that differ from a majority of independent voters. Empty if there is no such majority. */
  readonly minority: readonly NodeId[];
  /** Whether this replica is in the minority and has therefore stopped serving. */
  readonly isolated: boolean;
}

/** The result of a repair. `index` is that of the source's snapshot. */
export interface StateRepaired {
  readonly from: NodeId;
  readonly index: Index;
}

/** The part of the status that follows from the evidence alone. */
export interface Finding extends Omit<ConsistencyStatus, 'agreedMsAgo' | 'isolated'> {
  /** Whether this very replica is in the minority, and not an earlier incarnation with the same id. */
  readonly isInMinority: boolean;
}

export function divergenceOf(dispute: Dispute, configuration: Configuration): Divergence {
  const sides = new Map<string, NodeId[]>();
  for (const member of members(configuration)) {
    const value = sideOf(dispute, keyOf(member));
    if (value !== null) sides.set(value, [...(sides.get(value) ?? []), member.id]);
  }
  const { index, evidence } = dispute;
  return { index, evidence, sides: [...sides].map(([value, ids]) => ({ value, members: ids })) };
}

/** Most comparisons cover only the refusals, so the sentence says when the states themselves were compared. */
export function describeAgreement(verifiedIndex: Index): string {
  const states = verifiedIndex === 0 ? 'have not been compared' : `were equal after entry ${verifiedIndex}`;
  return `no member differs in the commands that it refused, and their states ${states}`;
}

export function describeDivergence(
  { index, evidence, sides }: Divergence,
  minority: readonly NodeId[],
): string {
  const difference =
    evidence === 'refusal'
      ? `entry ${index} was ${sides.map(({ value, members }) => `${value} by ${members.join(', ')}`).join(' and ')}`
      : `after entry ${index}, the digests differ between ${sides.map(({ members }) => `[${members.join(', ')}]`).join(' and ')}`;
  const blame =
    minority.length === 0
      ? 'no majority of independent replicas agrees'
      : `the minority is ${minority.join(', ')}, though the majority can be wrong`;
  return `the replicas have diverged: ${difference}; ${blame}`;
}
