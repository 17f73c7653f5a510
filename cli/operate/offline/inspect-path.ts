import { statSync } from 'node:fs';
import { type BackupInspection, inspectBackup } from '../../../src/storage/offline/backup-inspection.ts';
import {
  type Inspection,
  type InspectionOptions,
  inspectDirectory,
} from '../../../src/storage/offline/inspection.ts';
import { type ArchiveInspection, inspectArchive } from '../past/archive-report.ts';
import { isArchive } from '../past/open-backup.ts';
import type { ReadResult } from './read-only-command.ts';

export type Found = Inspection | BackupInspection | ArchiveInspection;

/** Inspects a regular file as a backup, a folder with an archive's files as one, and any other path as a data directory. */
export function inspectPath(path: string, options: InspectionOptions): Promise<Found> {
  if (isArchive(path)) return inspectArchive(path, options);
  return isFile(path) ? inspectBackup(path, options) : inspectDirectory(path, options);
}

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    // The attempt to read the path as a directory explains what is wrong with it.
    return false;
  }
}

/** Returns the output of `--json`. `describe` returns the entry for a path that could be read. */
export function jsonOfResults(
  results: readonly ReadResult<Found>[],
  describe: (found: Found) => object = (found) => found,
): object {
  const entries = results.map((read) => {
    if (read.refused === null) return describe(read.value);
    const { directory: path, refused } = read;
    const isBackup = refused.reason !== 'not-a-storage' && isFile(path);
    const name = isBackup ? { file: path } : { directory: path };
    return { verdict: 'refused', ...name, reason: refused.reason, message: refused.message };
  });
  const archives = entries.filter((entry) => 'archive' in entry);
  const backups = entries.filter((entry) => 'file' in entry);
  return {
    directories: entries.filter((entry) => !('file' in entry || 'archive' in entry)),
    ...(archives.length > 0 && { archives }),
    ...(backups.length > 0 && { backups }),
  };
}
