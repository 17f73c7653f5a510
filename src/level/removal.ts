import { basename, dirname } from 'node:path';
import {
  QUARANTINED_MAX,
  type QuarantinedCopy,
  quarantinedFolders,
  quarantineFiles,
  tooManyQuarantined,
} from '../node/persistence/quarantine.ts';
import { nodeDisk } from '../platform/files/node-disk.ts';
import { pinnedPath } from '../platform/files/pinned-directories.ts';
import type { CheckedDatabase } from './checked-database.ts';
import { ownKeys, quarantinedKeys } from './layout.ts';

/** The ways to take a stored state out of use. They depend on the kind of database. */
export interface Removal {
  /** Deletes the files of the closed database. Null if the keys must be cleared instead. */
  readonly destroy: (() => Promise<void>) | null;
  /** Moves or copies the state to where discarding it does not reach, and returns that place. Null if none is known. */
  readonly keep: (() => Promise<string>) | null;
  /** Lists the folders that `keep` has created. Absent for a database without files of its own. */
  readonly listKept?: () => Promise<QuarantinedCopy[]>;
}

/** LevelDB's files, in the order in which they are moved. It refuses to open while `CURRENT` names a missing manifest. */
const FILES = [/^MANIFEST-\d+$/, /^\d+\.(log|ldb|sst)$/, /^CURRENT$/];

/**
 * @param directory - Null if the database has no files of its own.
 * @param destroy - The user's function that deletes the files.
 */
export function removalOf(
  database: CheckedDatabase,
  directory: string | null,
  destroy: (() => Promise<void>) | undefined,
): Removal {
  if (directory === null)
    return destroy === undefined
      ? { destroy: null, keep: () => copyKeys(database) }
      : { destroy, keep: null };
  // LevelDB deletes only its own files, but the user's function may delete the whole directory.
  const place =
    destroy === undefined
      ? { parent: directory, prefix: 'quarantined-' }
      : { parent: dirname(directory), prefix: `${basename(directory)}-quarantined-` };
  return {
    destroy: destroy ?? (() => Object(database.level.constructor).destroy(pinnedPath(directory))),
    listKept: () => quarantinedFolders(nodeDisk(), place.parent, place.prefix),
    async keep() {
      await database.close();
      const disk = nodeDisk();
      const present = await disk.list(directory);
      const names = FILES.flatMap((pattern) => present.filter((name) => pattern.test(name)));
      return quarantineFiles(disk, { directory, names, ...place });
    },
  };
}

/** Copies the stored keys into a sublevel, for a database that has no files of its own. */
async function copyKeys(database: CheckedDatabase): Promise<string> {
  if (database.level.status !== 'open') throw unopenable();
  const taken: string[] = [];
  for (let number = 1; number <= QUARANTINED_MAX; number += 1) {
    const place = `the sublevel quarantined-${number}`;
    const span = quarantinedKeys(number);
    if (await database.hasKeys(span)) taken.push(place);
    else return database.copy(ownKeys, span.gte).then(() => place);
  }
  throw tooManyQuarantined(taken);
}

export function unopenable(): Error {
  return new Error(
    'the Level database is corrupt and does not open. Move its files away, or pass the option `destroy`; the replica then rebuilds it.',
  );
}
