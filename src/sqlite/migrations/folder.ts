import { join } from 'node:path';
import { InvalidOptions } from '../../common/errors.ts';
import { listFolder, readTextFile } from '../../platform/files/node-file-probes.ts';

/**
 * Reads the steps for the option `migrations` from a folder: in the order of drizzle-kit's `meta/_journal.json` if
 * there is one, and otherwise each `NAME.sql` and `NAME/migration.sql` in the order of their names, numbers by value.
 *
 * @throws InvalidOptions if the folder has no migration, or the error of the file system.
 */
export function readMigrations(folder: string): string[] {
  const files = listFolder(folder).map((path) => path.replaceAll('\\', '/'));
  const journal = 'meta/_journal.json';
  const names: string[] = files.includes(journal)
    ? JSON.parse(readTextFile(join(folder, journal))).entries.map(({ tag }: { tag: string }) => `${tag}.sql`)
    : files
        .filter((path) => /^[^/]+(\/migration)?\.sql$/.test(path) && !/[._]down\.sql$/.test(path))
        .sort((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1));
  if (names.length === 0) throw new InvalidOptions([`migrations: ${folder} has no .sql files`]);
  // The text of a step becomes part of the schema, which must not depend on how a checkout ends its lines.
  return names.map((name) => readTextFile(join(folder, name)).replaceAll('\r\n', '\n'));
}

function sortKeyOf(path: string): string {
  return path.replace(/\d+/g, (digits) => digits.padStart(20, '0'));
}
