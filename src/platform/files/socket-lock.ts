import { stat } from 'node:fs/promises';
import { createServer } from 'node:net';
import type { DirectoryLock } from '../disk.ts';

/** The length of a Unix socket address, including the leading zero byte of an abstract name. */
const ADDRESS_BYTES = 108;

/**
 * Locks a file by listening on a Linux abstract Unix socket whose name is derived from the file's identity.
 * Only one process or thread in a network namespace can listen on a name. It keeps the name regardless of
 * what happens to the file's descriptors, and loses it when it exits for any reason.
 *
 * @returns The lock; `held` if another process or thread has it; or null if abstract sockets are unavailable
 *   or the file does not exist.
 */
export async function acquireSocketLock(file: string): Promise<DirectoryLock | 'held' | null> {
  if (process.platform !== 'linux') return null;
  const name = await socketNameOf(file);
  return name === null ? null : listenOn(name);
}

/** Listens on a Unix socket. Returns `held` if its name is taken, and null if listening fails otherwise. */
export function listenOn(path: string): Promise<DirectoryLock | 'held' | null> {
  // The socket exists only to reserve its name, so close any connection immediately.
  const server = createServer((socket) => socket.destroy());
  server.unref();
  const listening = new Promise<DirectoryLock | 'held' | null>((resolve) => {
    // Keep this error listener attached after the server has started listening. Later errors come from failed
    // incoming connections, and do not affect the socket's name, which serves as the lock.
    server.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRINUSE' ? 'held' : null));
    // Without `exclusive`, a worker of Node's cluster module would have the primary process listen on its
    // behalf.
    server.listen({ path, exclusive: true, writableAll: !path.startsWith('\0') }, () => {
      resolve({ release: () => new Promise((done) => server.close(() => done())) });
    });
  });
  // Node's permission model may forbid listening. Treat that as sockets being unavailable.
  return listening.catch(() => null);
}

/**
 * Returns the name of the abstract Unix socket that serves as the lock for a lock file. The name is the same
 * for every path that leads to the file. It includes the modification time, which is constant because the
 * file is never written. That distinguishes files with equal device and inode numbers, which can occur in the
 * shared folders of virtual machines.
 */
async function socketNameOf(file: string): Promise<string | null> {
  try {
    const { dev, ino, mtimeNs } = await stat(file, { bigint: true });
    // The padding is part of the name, which must stay the same in every release, so that their processes exclude each other.
    return `\0kontiki-lock-${dev}-${ino}-${mtimeNs}`.padEnd(ADDRESS_BYTES, '.');
  } catch {
    return null;
  }
}
