import { join } from 'node:path';
import { StateMachineFailed } from '../../common/errors.ts';
import type { Disk } from '../../platform/disk.ts';
import { QUARANTINES_ADVICE } from '../../storage/errors.ts';

export { quarantinedFolders } from '../../storage/disk/quarantined-folders.ts';
export type { QuarantinedCopy } from '../../storage/local-files.ts';

/** The most quarantined states that an adapter keeps. Each is as large as the state, and none is ever deleted. */
export const QUARANTINED_MAX = 3;

export interface QuarantineRequest {
  readonly directory: string;
  /**
   * The files to move. Without the first one, the state must count as damaged until the last one has gone too. After a
   * crash, the next start then quarantines the remaining files.
   */
  readonly names: readonly string[];
  /** The folder is `<parent>/<prefix><number>`. */
  readonly parent: string;
  readonly prefix: string;
}

/**
 * Moves the files of a closed state into a folder of their own, and returns that folder.
 *
 * @throws StateMachineFailed if too many states are kept already. Nothing is moved then.
 */
export async function quarantineFiles(disk: Disk, request: QuarantineRequest): Promise<string> {
  const { directory, names } = request;
  const folder = await freeFolder(disk, request);
  await disk.makeDirectory(folder);
  await disk.syncDirectory(request.parent);
  for (const step of [names.slice(0, 1), names.slice(1, -1), names.slice(1).slice(-1)]) {
    for (const name of step) await disk.rename(join(directory, name), join(folder, name));
    await disk.syncDirectory(folder);
    await disk.syncDirectory(directory);
  }
  return folder;
}

export function tooManyQuarantined(places: readonly string[]): StateMachineFailed {
  return new StateMachineFailed(
    `the stored state must be quarantined, but ${places.length} earlier ones are still kept: ${places.join(', ')}. ` +
      `The state was left unchanged. Delete those that you do not need, or move them elsewhere, and restart the replica. ${QUARANTINES_ADVICE}`,
    { reason: 'quarantine-full' },
  );
}

/** Returns the first folder that is missing or empty. */
async function freeFolder(disk: Disk, { parent, prefix }: QuarantineRequest): Promise<string> {
  const existing = await disk.list(parent);
  const taken: string[] = [];
  for (let number = 1; number <= QUARANTINED_MAX; number += 1) {
    const folder = join(parent, prefix + number);
    if (!existing.includes(prefix + number) || (await disk.list(folder)).length === 0) return folder;
    taken.push(folder);
  }
  throw tooManyQuarantined(taken);
}
