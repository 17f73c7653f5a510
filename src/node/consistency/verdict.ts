import type { ConsistencyStatus, Divergence } from '../../common/status/consistency.ts';
import type { NodeId } from '../../raft/identity.ts';
import { keyOf } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { type Dispute, sideOf } from './disputes.ts';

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
