import { statSync } from 'node:fs';
import { type BackupInspection, inspectBackup } from '../../../src/storage/offline/backup-inspection.ts';
import {
  type Inspection,
  type InspectionOptions,
  inspectDirectory,
} from '../../../src/storage/offline/inspection.ts';

/** Inspects a regular file as a backup, and any other path as a data directory. */
export function inspectPath(
  path: string,
  options: InspectionOptions,
): Promise<Inspection | BackupInspection> {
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
