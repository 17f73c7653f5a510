import { StorageRefused } from '../../storage/errors.ts';
import { REGISTRY } from '../../storage/log-records.ts';
import type { Boot } from '../boot.ts';

/**
 * Returns the error that explains why this storage must not be wiped, or null if it may be.
 *
 * A replica decides from its own group's log that it must become a new server, but wiping erases the logs of
 * all groups. With a misspelled group name, every member would find an empty log, conclude that the cluster
 * never started, and erase its real data.
 */
export function refusalToWipe({ self, instance, core }: Boot): StorageRefused | null {
  const { group } = core.state;
  const others = (instance.groups ?? []).filter((name) => name !== group && name !== REGISTRY);
  if (others.length === 0) return null;
  const more = others.length > NAMED_MAX ? ` and ${others.length - NAMED_MAX} more` : '';
  return new StorageRefused(
    'wrong-options',
    `replica ${self.id} serves group ${group} and would have to wipe its storage to continue in it, but the storage also contains the log of ` +
      `${others.slice(0, NAMED_MAX).join(', ')}${more}, so it was left unchanged. If \`group\` is wrong, correct it and restart. ` +
      'If it is right, restart with an empty directory instead of this one.',
  );
}

const NAMED_MAX = 5;
