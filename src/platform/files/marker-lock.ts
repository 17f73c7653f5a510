/**
 * The directory lock of a process that can neither load LevelDB nor lock a file by opening it, such as a
 * bundle on Linux. The holder listens on a socket file in the `lock` folder, its *marker*. The kernel stops
 * the listening when the process ends, so a connection attempt tells a live marker from a stale one, even from
 * another container.
 *
 * Every process first creates its marker or takes LevelDB's lock, and then checks for other holders. Of two
 * that start together, at least one therefore sees the other. docs/reference/platforms.md lists what cannot be seen.
 */

import * as fs from 'node:fs';
import { connect } from 'node:net';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { type DirectoryLock, nullWhenMissing } from '../disk.ts';
import { randomHex } from '../system/node-random.ts';
import { codeOf } from '../thrown-value.ts';
import { locked } from './lock-errors.ts';
import { listenOn } from './socket-lock.ts';

const MARKER_PREFIX = 'holder-';

/**
 * @param options - With `hasSocketLock`, the abstract socket alone is accepted on a file system that cannot hold
 *   a socket file.
 */
export async function lockByMarker(
  directory: string,
  { hasSocketLock }: { readonly hasSocketLock: boolean },
): Promise<DirectoryLock> {
  await refuseKernelLock(directory);
  await removeStaleMarkers(directory);
  const folder = await openFolder(directory);
  const name = `${MARKER_PREFIX}${randomHex(8)}`;
  const marker = await listenOn(`${folder.path}/${name}`);
  const release = async (): Promise<void> => {
    // Closing the socket deletes its file, through the folder's descriptor.
    if (marker !== 'held') await marker?.release();
    await folder.close();
  };
  try {
    if (marker === null && !hasSocketLock) {
      throw Object.assign(new Error('LevelDB cannot be loaded, and no socket can be created in its place'), {
        code: 'ENOTSUP',
      });
    }
    await refuseMarkers(directory, name);
    // A process that found the marker just before it listened has removed it as stale.
    if (marker !== null && !(await isListening(`${folder.path}/${name}`))) throw locked(directory);
    await refuseKernelLock(directory);
    return { release };
  } catch (error) {
    await release();
    throw error;
  }
}

/** @throws ELOCKED if a process has a live marker in the directory, or is seen to hold LevelDB's lock. */
export async function refuseHolders(directory: string): Promise<void> {
  await refuseKernelLock(directory);
  await refuseMarkers(directory);
}

/**
 * @returns the names of the stale markers.
 * @throws ELOCKED if a marker other than `own` is live.
 */
export async function refuseMarkers(directory: string, own?: string): Promise<string[]> {
  const names = await fs.promises.readdir(resolve(directory, 'lock'));
  const markers = names.filter((name) => name.startsWith(MARKER_PREFIX) && name !== own);
  if (markers.length === 0) return [];
  const folder = await openFolder(directory);
  try {
    for (const name of markers) if (await isListening(`${folder.path}/${name}`)) throw locked(directory);
    return markers;
  } finally {
    await folder.close();
  }
}

/**
 * Removes the markers that a killed holder left, or that were copied with the directory. Up to release 0.11.0, a holder
 * also left LevelDB's `CURRENT` as a link to its marker.
 *
 * @throws ELOCKED if a marker is live.
 */
export async function removeStaleMarkers(directory: string): Promise<void> {
  const stale = await refuseMarkers(directory);
  const isLink = await fs.promises.readlink(resolve(directory, 'lock', 'CURRENT')).then(Boolean, () => false);
  for (const name of isLink ? ['CURRENT', ...stale] : stale) {
    await fs.promises.unlink(resolve(directory, 'lock', name)).catch(nullWhenMissing);
  }
}

/** @throws ELOCKED if Linux lists a lock on the `LOCK` file. It lists the processes of this PID namespace. */
async function refuseKernelLock(directory: string): Promise<void> {
  const file = await fs.promises.stat(resolve(directory, 'lock', 'LOCK'), { bigint: true });
  const locks = await fs.promises.readFile('/proc/locks', 'latin1').catch(() => '');
  for (const [, pid, major, minor] of locks.matchAll(
    new RegExp(` (-?\\d+) (\\w+):(\\w+):${file.ino} `, 'g'),
  )) {
    if (deviceOf(BigInt(`0x${major}`), BigInt(`0x${minor}`)) === file.dev) throw locked(directory);
    // On Btrfs and overlay file systems, `stat` reports another device than this list does.
    for (const fd of await fs.promises.readdir(`/proc/${pid}/fd`).catch(() => [])) {
      const open = await fs.promises.stat(`/proc/${pid}/fd/${fd}`, { bigint: true }).catch(() => null);
      if (open?.ino === file.ino && open.dev === file.dev) throw locked(directory);
    }
  }
}

/** Encodes a device number as Linux does. */
function deviceOf(major: bigint, minor: bigint): bigint {
  return (major << 8n) | (minor & 0xffn) | ((minor >> 8n) << 20n);
}

/** Opens the `lock` folder. The path of a socket is limited to about 100 bytes, so `path` is a short alias. */
async function openFolder(directory: string): Promise<{ fd: number; path: string; close(): Promise<void> }> {
  const fd = await promisify(fs.open)(resolve(directory, 'lock'), 'r');
  return { fd, path: `/proc/self/fd/${fd}`, close: () => promisify(fs.close)(fd) };
}

function isListening(path: string): Promise<boolean> {
  return new Promise((done) => {
    const socket = connect({ path }, () => {
      socket.destroy();
      done(true);
    });
    // Other errors do not show that the holder is gone. A paused holder's full backlog gives EAGAIN.
    socket.on('error', (error) => done(codeOf(error) !== 'ECONNREFUSED' && codeOf(error) !== 'ENOENT'));
  });
}
