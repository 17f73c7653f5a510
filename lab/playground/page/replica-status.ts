import type { Replica } from '../replica.ts';

/**
 * The status that a replica is shown with. Each status has its own label and outline, as well as a colour.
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
