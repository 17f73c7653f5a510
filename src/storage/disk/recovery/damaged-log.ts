import { type LostPromises, StorageRefused } from '../../errors.ts';

/**
 * Creates the error for a log that is too damaged to open.
 *
 * @param report - Names the shard, the group and the damage.
 */
export function damagedLogError(
  directory: string,
  report: string,
  lost?: Omit<LostPromises, 'what'>,
): StorageRefused {
  return new StorageRefused(
    'damaged',
    `${directory}: ${report}. A crash alone cannot cause this. Keep a copy, then restore the directory ` +
      'from an intact copy or replace this replica.',
    lost === undefined ? {} : { lostPromises: { what: report, ...lost } },
  );
}

/** Creates the error for a storage whose identity file is missing or damaged, as described by `what`. */
export function lostIdentityError(directory: string, what: string): StorageRefused {
  const advice = 'Keep a copy, then restore the directory from an intact copy or replace this replica.';
  const lostPromises = { what, configurations: [] };
  return new StorageRefused('damaged', `${directory}: ${what}. ${advice}`, { lostPromises });
}
