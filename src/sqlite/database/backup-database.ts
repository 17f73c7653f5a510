// Reads the database in a backup. It blocks the thread, so run it in a tool.
import { ChunkReader } from '../../common/chunk-reader.ts';
import { readSnapshotHead } from '../../node/snapshots/snapshot-head.ts';
import type { Disk } from '../../platform/disk.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { StorageRefused } from '../../storage/errors.ts';
import type { VerifiedBackup } from '../../storage/offline/backup-file.ts';
import { removeFolder } from '../../storage/offline/folder-tree.ts';
import { type Connect, prepare } from '../base/driver.ts';
import { decodeSnapshot, SNAPSHOT_TAG } from '../files/snapshot-format.ts';
import { labelOf } from '../migrations/steps/steps.ts';

/** The migrations that the database in a backup has had. */
export interface BackupMigrations {
  readonly version: number;
  /** In the order in which they ran, or null if they are unknown. */
  readonly names: readonly string[] | null;
  readonly whyUnknown?: string;
}

/** Writes the database of a backup and its WAL, neither of which may exist yet. */
export async function unpackDatabase(
  { header, content }: VerifiedBackup,
  disk: Disk,
  path: string,
): Promise<void> {
  const reader = new ChunkReader(content());
  await readSnapshotHead(reader, header.size);
  const options = { create: true, exclusive: true };
  const files = { database: await disk.open(path, options), wal: await disk.open(`${path}-wal`, options) };
  await decodeSnapshot(reader.rest(), files).finally(() =>
    Promise.all([files.database.close(), files.wal.close()]),
  );
}

/**
 * Returns null for the backup of another state machine. The names need a driver, and room for a copy of the database in the
 * new folder `scratch`. The version needs neither.
 */
export async function migrationsInBackup(
  backup: VerifiedBackup,
  { disk, scratch, load }: { readonly disk: Disk; readonly scratch: string; load(): Connect },
): Promise<BackupMigrations | null> {
  const reader = new ChunkReader(backup.content());
  // A snapshot that no node has written has no head.
  const head = await readSnapshotHead(reader, backup.header.size).catch((error: unknown) =>
    error instanceof StorageRefused ? null : Promise.reject(error),
  );
  if (head === null) return null;
  const version = head.versions?.stateMachine ?? 1;
  if ((await reader.take(SNAPSHOT_TAG.length))?.toString('latin1') !== SNAPSHOT_TAG) return null;
  await disk.makeDirectory(scratch);
  try {
    const [connect, path] = [load(), `${scratch}/state.db`];
    await unpackDatabase(backup, disk, path);
    return { version, names: namesIn(connect, path) };
  } catch (error) {
    return { version, names: null, whyUnknown: messageOf(error) };
  } finally {
    await removeFolder(disk, scratch);
  }
}

function namesIn(connect: Connect, path: string): string[] {
  const copy = connect(path);
  try {
    if (prepare(copy, "SELECT 1 FROM sqlite_schema WHERE name = 'kontiki_migrations'").get() === undefined)
      throw new Error('the database has no journal');
    const rows = prepare(copy, 'SELECT name FROM kontiki_migrations ORDER BY position').all();
    return rows.map(({ name }, at) => labelOf({ name: name as string | null }, at));
  } finally {
    copy.close();
  }
}
