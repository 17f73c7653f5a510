import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nullWhenMissing } from '../../disk.ts';
import { type SliceClock, Slices } from '../../slices.ts';
import { nodeClock } from '../../system/node-clock.ts';
import { liveTables } from './manifest.ts';
import { isTableUsable, type TableCheck } from './table.ts';

/**
 * Reads and verifies the tables of a LevelDB database. Call it before every opening. LevelDB does not verify its own block
 * checksums, and aborts the process if it merges keys that are out of order, which it would do again after each restart.
 *
 * Only the tables in the manifest count, because those were synced. A power cut can leave any part of another table
 * unwritten, and on all members at once. LevelDB itself reports a missing table or a damaged manifest.
 *
 * @throws The I/O error if a file cannot be read, or LEVEL_CORRUPTION.
 */
export async function verifyTables(
  directory: string,
  check: TableCheck,
  clock: SliceClock = nodeClock(),
): Promise<void> {
  const read = (name: string): Promise<Buffer | null> =>
    readFile(join(directory, name)).catch(nullWhenMissing);
  const names = (await readdir(directory).catch(nullWhenMissing)) ?? [];
  const files = new Map(
    names.filter((name) => /^\d+\.(ldb|sst)$/.test(name)).map((name) => [Number.parseInt(name, 10), name]),
  );
  if (files.size === 0) return;
  const current = await read('CURRENT');
  // LevelDB would take the directory for a new database, and delete the tables.
  if (current === null) throw corruption(`${join(directory, 'CURRENT')} is missing`);
  const manifestName = current.toString().trim();
  const manifest = names.includes(manifestName) ? await read(manifestName) : null;
  for (const table of manifest === null ? [] : liveTables(manifest)) {
    const name = files.get(table.number);
    if (name === undefined) continue;
    const file = await read(name);
    if (file !== null && !(await new Slices(clock).run(isTableUsable(file, table, check))))
      throw corruption(`${join(directory, name)} is incomplete, or does not match its checksums`);
  }
}

/** Returns an error like those with which LevelDB reports damage. */
export function corruption(problem: string): Error {
  return Object.assign(new Error(`Corruption: ${problem}`), { code: 'LEVEL_CORRUPTION' });
}
