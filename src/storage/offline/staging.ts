import { dirname, sep } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { labHooks } from '../../platform/lab-hooks.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import { RecoveryRefused } from '../errors.ts';
import { contentsAmong, IGNORE_FILE, namesIn, removeFolder } from './folder-tree.ts';

const STAGING_SUFFIX = '.partial';

/** The temporary folders in which an output folder is built before it is renamed into place. */
export interface Staging {
  /**
   * The temporary folder in which the output is built. On success it is renamed to the output folder that the
   * caller asked for.
   */
  readonly result: string;
  /** A folder for temporary copies. It is always deleted afterwards. */
  readonly scratch: string;
}

/**
 * The result of the `build` callback of `buildStaged`. If `publish` is false, the temporary folder is
 * discarded instead of being renamed to the target.
 */
export interface Built<T> {
  readonly value: T;
  readonly publish: boolean;
}

/**
 * Creates a folder atomically. It is built next to the target and renamed into place once all its content is
 * durable. If `build` or any earlier step fails, nothing is left behind. A killed process leaves only a
 * `.partial` folder, on which no replica is started and which the next attempt reports. A target that has only a
 * `.gitignore` counts as empty, and keeps that file.
 *
 * @throws RecoveryRefused (`target-exists`, `wrong-options`), and any error that `build` throws.
 */
export async function buildStaged<T>(
  disk: Disk,
  target: string,
  build: (staging: Staging) => Promise<Built<T>>,
): Promise<T> {
  const out = withoutSlash(target);
  const staging = `${out}${STAGING_SUFFIX}`;
  labHooks()?.checkPath('recovery', out);
  await refuseWithoutFolder(disk, dirname(out));
  await refuseUnlessEmpty(disk, out, 'Choose a folder that does not exist yet.', contentsAmong);
  await refuseUnlessEmpty(
    disk,
    staging,
    'It belongs to a run that was killed or is still in progress. Remove it if no run is in progress.',
  );
  const result = `${staging}/result`;
  try {
    await disk.makeDirectory(result);
    const built = await build({ result, scratch: `${staging}/scratch` });
    if (built.publish) await publish(disk, result, out);
    return built.value;
  } finally {
    // A failure to remove the temporary folder is ignored: either an earlier disk error is already being
    // thrown, or the next run reports the leftover.
    await removeDurably(disk, staging).catch(() => {});
  }
}

/** Deletes a folder and syncs its parent, so that power loss cannot bring it back. */
async function removeDurably(disk: Disk, folder: string): Promise<void> {
  await removeFolder(disk, folder);
  await disk.syncDirectory(dirname(folder));
}

async function publish(disk: Disk, result: string, out: string): Promise<void> {
  const hasIgnoreFile = (await namesIn(disk, out))?.includes(IGNORE_FILE) === true;
  await refuseMountPoint(
    out,
    hasIgnoreFile ? replaceAroundIgnoreFile(disk, result, out) : disk.rename(result, out),
  );
  try {
    await disk.syncDirectory(dirname(out));
  } catch (error) {
    // The folder sync failed, so the rename may not survive power loss. Remove the output rather than let it
    // be relied on.
    await (hasIgnoreFile ? removeContents(disk, out) : removeDurably(disk, out)).catch(() => {});
    throw error;
  }
}

/** A rename replaces only a folder without any file, so the `.gitignore` moves into the result first. */
async function replaceAroundIgnoreFile(disk: Disk, result: string, out: string): Promise<void> {
  const [original, moved] = [`${out}/${IGNORE_FILE}`, `${result}/${IGNORE_FILE}`];
  await disk.rename(original, moved);
  try {
    await disk.syncDirectory(result);
    await disk.rename(result, out);
  } catch (error) {
    await disk.rename(moved, original).catch(() => {});
    throw error;
  }
}

async function removeContents(disk: Disk, out: string): Promise<void> {
  for (const name of contentsAmong(await disk.list(out))) await removeDurably(disk, `${out}/${name}`);
}

async function refuseMountPoint(to: string, renaming: Promise<void>): Promise<void> {
  try {
    await renaming;
  } catch (cause) {
    if (codeOf(cause) !== 'EXDEV' && codeOf(cause) !== 'EBUSY') throw cause;
    throw new RecoveryRefused(
      'target-exists',
      `${to} is a separate file system, so it cannot be replaced atomically. Choose a new folder inside it.`,
      { cause },
    );
  }
}

async function refuseWithoutFolder(disk: Disk, folder: string): Promise<void> {
  const names = await namesIn(disk, folder).catch((error: unknown) => {
    if (codeOf(error) === 'ENOTDIR') return null;
    throw error;
  });
  if (names !== null) return;
  throw new RecoveryRefused('wrong-options', `out: the folder ${folder} does not exist; create it first`);
}

/** @param contentsOf - Selects the names that count. By default all do, as they must in a folder that is deleted later. */
async function refuseUnlessEmpty(
  disk: Disk,
  folder: string,
  advice: string,
  contentsOf = (names: string[]): string[] => names,
): Promise<void> {
  let names: string[] | null;
  try {
    names = await namesIn(disk, folder);
  } catch (cause) {
    if (codeOf(cause) !== 'ENOTDIR') throw cause;
    throw new RecoveryRefused('target-exists', `${folder} is a file. ${advice}`, { cause });
  }
  const contents = contentsOf(names ?? []);
  if (contents.length === 0) return;
  throw new RecoveryRefused(
    'target-exists',
    `${folder} already exists and is not empty (${contents.slice(0, 3).join(', ')}). ${advice}`,
  );
}

function withoutSlash(path: string): string {
  return path.replace(sep === '/' ? /(?<=.)\/+$/ : /(?<=[^:])[\\/]+$/, '');
}
