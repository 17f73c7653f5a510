import { StorageRefused } from '../../storage/errors.ts';
import { REGISTRY } from '../../storage/log-records.ts';
import type { Boot } from '../boot.ts';

/**
 * Why the storage of this boot must not be emptied; null: it may be.
 *
 * That a replica has to become another server is judged by the log of its group, but a storage is emptied whole. With a misspelled
 * group all members of a cluster find their logs empty, take the cluster for one of which nothing came, and would begin anew.
 */
export function refusalToEmpty({ self, instance, core }: Boot): StorageRefused | null {
  const { group } = core.state;
  const others = (instance.groups ?? []).filter((name) => name !== group && name !== REGISTRY);
  if (others.length === 0) return null;
  const more = others.length > NAMED_MAX ? ` and ${others.length - NAMED_MAX} more` : '';
  return new StorageRefused(
    'wrong-options',
    `replica ${self.id} serves group ${group}, and would have to empty its storage to go on there; but that also has the log of ` +
      `${others.slice(0, NAMED_MAX).join(', ')}${more}, so it was left as it is. If \`group\` is wrong, mend it and restart. ` +
      'If it is right, restart with an empty folder in the place of this one.',
  );
}

const NAMED_MAX = 5;
