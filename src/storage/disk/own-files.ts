import type { Disk } from '../../platform/disk.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import { isRecordFile } from './format/record.ts';
import { isSnapshotName, isTempSnapshotName } from './snapshots/snapshot-format.ts';

/**
 * Deletes a storage's own files, and no others. A data directory may also hold a state machine's database or an
 * operator's files. A group can have almost any name, so the prefix `floor-` or `snapshots-` proves nothing.
 */

const SLOT_FILE = /^(hard-state-[12]|mark)$/;
const FLOOR_FILE = /^floor-[^~]+~?$/;
const SNAPSHOT_FOLDER = /^snapshots-/;

/**
 * Durably deletes the snapshots and metadata of all logs. The identity and the shards stay, and so do the snapshot
 * folders, since the storage treats an empty folder like a missing one.
 */
export async function removeSnapshotsAndMetadata(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    const path = `${directory}/${name}`;
    if (SNAPSHOT_FOLDER.test(name)) {
      if ((await removeSnapshots(disk, path)) !== null) await disk.syncDirectory(path);
    } else if (SLOT_FILE.test(name) || (FLOOR_FILE.test(name) && (await isRecordFile(disk, path)))) {
      await disk.remove(path);
    }
  }
  await disk.syncDirectory(directory);
}

/**
 * Deletes a log's snapshots, and their folder unless it holds other files. The removal is durable once the
 * folder's parent is synced.
 */
export async function removeSnapshotFolder(disk: Disk, folder: string): Promise<void> {
  const left = await removeSnapshots(disk, folder);
  if (left === 0) await disk.removeDirectory(folder);
  else if (left !== null) await disk.syncDirectory(folder);
}

/** Deletes the files of interrupted snapshots in all logs. No snapshot may be in progress. */
export async function removeUnfinishedSnapshots(disk: Disk, directory: string): Promise<void> {
  for (const folder of (await disk.list(directory)).filter((name) => SNAPSHOT_FOLDER.test(name)))
    for (const name of (await listIfFolder(disk, `${directory}/${folder}`)) ?? [])
      if (isTempSnapshotName(name)) await disk.remove(`${directory}/${folder}/${name}`);
}

/** Returns how many other files are left in the folder, or null if there is no such folder. */
async function removeSnapshots(disk: Disk, folder: string): Promise<number | null> {
  const names = await listIfFolder(disk, folder);
  if (names === null) return null;
  const own = names.filter((name) => isSnapshotName(name) || isTempSnapshotName(name));
  for (const name of own) await disk.remove(`${folder}/${name}`);
  return names.length - own.length;
}

/** Returns the relative path of any snapshot in a storage's directory, whose listing is `names`, or null. */
export async function findSnapshot(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<string | null> {
  for (const folder of names.filter((name) => SNAPSHOT_FOLDER.test(name))) {
    const name = (await listIfFolder(disk, `${directory}/${folder}`))?.find(isSnapshotName);
    if (name !== undefined) return `${folder}/${name}`;
  }
  return null;
}

function listIfFolder(disk: Disk, path: string): Promise<string[] | null> {
  return disk.list(path).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return null;
    throw error;
  });
}
