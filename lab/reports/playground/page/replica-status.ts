import type { Replica } from '../replica.ts';

/**
 * The status of a replica as the playground displays it. Each status has its own label, outline and colour.
 * `asks` means that the replica is in a pre-vote, and `learns` that it is a learner.
 */
export type ReplicaStatus = 'leads' | 'follows' | 'asks' | 'campaigns' | 'down' | 'learns' | 'outside';

export const statusLabels: Readonly<Record<ReplicaStatus, string>> = {
  leads: 'leader',
  follows: 'follower',
  asks: 'pre-candidate',
  campaigns: 'candidate',
  down: 'down',
  learns: 'learner',
  outside: 'non-member',
};

export function statusOf({ core, id }: Replica): ReplicaStatus {
  if (core === null) return 'down';
  const { role, configurations } = core.state;
  if (role === 'leader') return 'leads';
  if (role === 'candidate') return 'campaigns';
  if (role === 'pre-candidate') return 'asks';
  const { voters = [], outgoing = [], learners = [] } = configurations.at(-1)?.configuration ?? {};
  if ([...voters, ...outgoing].some((member) => member.id === id)) return 'follows';
  return learners.some((member) => member.id === id) ? 'learns' : 'outside';
}

export function termOf({ core, hardState }: Replica): number {
  return core?.state.hardState.term ?? hardState.term;
}
