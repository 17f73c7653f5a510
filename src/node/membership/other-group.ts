import { REGISTRY } from '../../storage/log-records.ts';
import type { Boot } from '../base/boot.ts';

const NAMED_GROUPS_MAX = 5;

/** A node whose storage has the data of other groups, and none of its own, would serve an empty state in the place of that data. */
export function otherGroupProblems({ instance, core: { state } }: Boot): string[] {
  const stored = instance.groups ?? [];
  const others = stored.filter((name) => name !== REGISTRY);
  if (others.length === 0 || stored.includes(state.group) || state.log.lastIndex > 0) return [];
  const names =
    others.slice(0, NAMED_GROUPS_MAX).join(', ') + (others.length > NAMED_GROUPS_MAX ? ' and more' : '');
  return [
    `group: the storage has the data of ${names}, and none of ${state.group}. Correct the name, or give a new group a storage ` +
      'of its own. To run several groups on one storage, use a RaftHost',
  ];
}
