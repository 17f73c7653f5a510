import { randomUUID } from 'node:crypto';
import { open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { nodeDisk } from '../../platform/files/node-disk.ts';
import { withBackupGroups } from '../../storage/offline/backup-file.ts';

/** Writes a backup that only its owner can read. It replaces `path` once it has been synced and read back. */
export async function saveBackupFile(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const disk = nodeDisk();
  const temporary = `${path}.${randomUUID()}.partial`;
  const file = await open(temporary, 'wx', 0o600);
  try {
    for await (const chunk of chunks) await file.appendFile(chunk);
    await file.sync();
    await file.close();
    await withBackupGroups(disk, temporary, signal, async () => {});
    await rename(temporary, path);
    await disk.syncDirectory(dirname(path));
  } finally {
    await file.close().catch(() => {});
    await rm(temporary, { force: true });
  }
}
