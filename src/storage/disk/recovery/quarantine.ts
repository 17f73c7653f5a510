import type { Disk } from '../../../platform/disk.ts';
import { QUARANTINES_ADVICE, QUARANTINES_MAX, StorageRefused } from '../../errors.ts';
import type { FileStorageSettings } from '../file-storage-settings.ts';
import { readWholeFile } from '../format/record.ts';
import { type IdentityRecord, writeIdentity } from '../metadata/identity-file.ts';
import { isQuarantineName, STORAGE_QUARANTINE } from '../quarantined-folders.ts';

/** Matches all files and folders of a storage except its identity file, including temporary names. */
const PARTS = /^(hard-state-[12]|mark|spare-space|floor-[^~]+~?|shard-\d+|snapshots-.+)$/;
const IDENTITY = 'identity';

/**
 * Quarantines a storage whose identity, vote or compaction point is lost, leaving the directory as if newly
 * created. All old data moves to `damaged-1`, or the next free number, which `kontiki inspect` and `recover`
 * accept as a storage directory.
 *
 * The old identity is copied there first. Then the new identity is written with boot number 0, which marks
 * all other files as old data that must be moved. A crash therefore leaves either the old storage intact, to
 * be refused as before, or one whose move is completed at the next open. If any part were moved first, the
 * remainder might open as if it were complete.
 *
 * @param identity - The new identity, with boot number 0.
 * @throws StorageRefused (`damaged`) if too many quarantine folders exist already.
 */
export async function quarantineStorage(
  settings: FileStorageSettings,
  identity: IdentityRecord,
  why: string,
): Promise<IdentityRecord> {
  const { directory, platform } = settings;
  const { disk } = platform;
  refuseTooManyQuarantines(directory, await disk.list(directory), why);
  const folder = await freeQuarantineFolder(disk, directory);
  await disk.makeDirectory(`${directory}/${folder}`);
  await copyIdentity(disk, directory, folder);
  await disk.syncDirectory(directory);
  const pending = { ...identity, putAside: { folder, why, isMoved: false } };
  await writeIdentity(disk, directory, pending);
  return finishQuarantine(settings, pending);
}

/**
 * Moves the damaged storage's remaining files into the quarantine folder, then records that in the identity
 * file (`isMoved`). No new files are created under the old names before then.
 */
export async function finishQuarantine(
  { directory, platform }: FileStorageSettings,
  identity: IdentityRecord,
): Promise<IdentityRecord> {
  const { disk } = platform;
  const { putAside: quarantine } = identity;
  if (quarantine === undefined || quarantine.isMoved) return identity;
  const to = `${directory}/${quarantine.folder}`;
  // The program that deleted the files of a running replica may have deleted this folder too.
  if (!(await disk.list(directory)).includes(quarantine.folder)) {
    await disk.makeDirectory(to);
    await disk.syncDirectory(directory);
  }
  const moved = await disk.list(to);
  for (const name of await disk.list(directory)) {
    if (!PARTS.test(name)) continue;
    if (moved.includes(name)) throw nameConflictError(directory, `${quarantine.folder}/${name}`);
    await disk.rename(`${directory}/${name}`, `${to}/${name}`);
  }
  // A rename is durable once its target folder is synced. This also syncs the renames of an earlier process.
  await disk.syncDirectory(to);
  await disk.syncDirectory(directory);
  const done = { ...identity, putAside: { ...quarantine, isMoved: true } };
  await writeIdentity(disk, directory, done);
  return done;
}

/**
 * Refuses to quarantine more data in a directory that keeps too much already. Only an operator can know which
 * of it is still needed.
 *
 * @param names - The listing of the directory.
 * @param why - Describes the new damage.
 */
export function refuseTooManyQuarantines(directory: string, names: readonly string[], why: string): void {
  const { length } = names.filter((name) => isQuarantineName(name, STORAGE_QUARANTINE));
  if (length < QUARANTINES_MAX) return;
  throw new StorageRefused(
    'damaged',
    `${directory}: ${why}. The directory already has ${length} folders damaged-<number> with quarantined data, so it ` +
      `was left unchanged. Check the disk. ${QUARANTINES_ADVICE} Then start the replica again.`,
  );
}

/**
 * Returns a name for a new quarantine folder: the first `damaged-N` that is unused, or that holds at most the
 * copy of the identity file that an interrupted quarantine left.
 */
export async function freeQuarantineFolder(disk: Disk, directory: string): Promise<string> {
  const names = await disk.list(directory);
  for (let number = 1; ; number += 1) {
    const folder = STORAGE_QUARANTINE + number;
    if (!names.includes(folder)) return folder;
    const inside = await disk.list(`${directory}/${folder}`);
    if (inside.length === 0) return folder;
    if (inside.join() === IDENTITY && (await isCopyOfIdentity(disk, directory, folder))) return folder;
  }
}

/**
 * Whether a folder's identity file is a full or partly written copy of the current one. Otherwise it is all that
 * an earlier quarantine had to keep, such as another program's file of that name.
 */
async function isCopyOfIdentity(disk: Disk, directory: string, folder: string): Promise<boolean> {
  const current = await readWholeFile(disk, `${directory}/${IDENTITY}`);
  const copy = await readWholeFile(disk, `${directory}/${folder}/${IDENTITY}`);
  return copy?.every((byte, at) => byte === 0 || byte === current?.[at]) === true;
}

/** Copies the identity file into the quarantine folder byte for byte, even if it is damaged. */
async function copyIdentity(disk: Disk, directory: string, folder: string): Promise<void> {
  const bytes = await readWholeFile(disk, `${directory}/${IDENTITY}`);
  if (bytes === null) return;
  const copy = await disk.open(`${directory}/${folder}/${IDENTITY}`, { create: true });
  try {
    await copy.truncate(0);
    await copy.write(0, bytes);
    await copy.sync();
  } finally {
    await copy.close();
  }
  await disk.syncDirectory(`${directory}/${folder}`);
}

function nameConflictError(directory: string, name: string): StorageRefused {
  return new StorageRefused(
    'damaged',
    `${directory}: cannot quarantine the damaged storage, because ${name} already exists. Move it elsewhere.`,
  );
}
