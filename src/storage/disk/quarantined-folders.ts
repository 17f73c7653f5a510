import { type Disk, nullWhenMissing } from '../../platform/disk.ts';
import { codeOf } from '../../platform/thrown-value.ts';
import type { QuarantinedCopy } from '../local-files.ts';

/** The beginnings of the names of the folders that hold a quarantined storage, and a quarantined state. */
export const STORAGE_QUARANTINE = 'damaged-';
export const STATE_QUARANTINE = 'quarantined-';

export function isQuarantineName(name: string, prefix: string): boolean {
  return name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length));
}

/** Lists the folders `<parent>/<prefix><number>` that are not empty. */
export async function quarantinedFolders(
  disk: Disk,
  parent: string,
  prefix: string,
): Promise<QuarantinedCopy[]> {
  const copies: QuarantinedCopy[] = [];
  for (const name of (await disk.list(parent).catch(nullWhenMissing)) ?? []) {
    const place = `${parent}/${name}`;
    if (isQuarantineName(name, prefix) && (await disk.list(place).catch(() => [])).length > 0)
      copies.push({ place, bytes: await bytesIn(disk, place) });
  }
  return copies;
}

/** Returns the size of a file or a folder. Quarantined files may be unreadable, and then count as empty. */
export async function bytesIn(disk: Disk, path: string): Promise<number> {
  try {
    let bytes = 0;
    for (const name of await disk.list(path)) bytes += await bytesIn(disk, `${path}/${name}`);
    return bytes;
  } catch (error) {
    return codeOf(error) === 'ENOTDIR' ? sizeOf(disk, path).catch(() => 0) : 0;
  }
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, { readOnly: true });
  return file.size().finally(() => file.close());
}
