import type { Mutant } from '../../mutant.ts';

const DATABASE = 'src/sqlite/files/wal-database.js';

/** Bugs in how `sqlDatabase` uses its disk. `npm run campaign sql` checks that service scenarios detect them. */
export const sqlDiskMutants: readonly Mutant[] = [
  {
    name: 'sql-accepted-write-fills-every-disk',
    description: 'A write is accepted if its trial fits, although its checkpoint and the snapshots do not.',
    source: 'Kontiki 0.4.0',
    testOnly: true,
    file: 'src/sqlite/database/space/trial-space.js',
    edits: [{ find: 'if (room === undefined)\n            return work();', plant: 'return work();' }],
  },
  {
    name: 'sql-full-member-stops',
    description: 'A member that has no room for a committed write stops instead of pausing.',
    source: 'Kontiki 0.4.0',
    testOnly: true,
    file: 'src/sqlite/database/writer/writer-link.js',
    edits: [{ find: "if (codeOf(error) !== 'SQLITE_FULL')", plant: 'if (true)' }],
  },
  {
    name: 'sql-wal-takes-the-space-of-its-checkpoint',
    description: 'Behind a long reader, the WAL grows until its own checkpoint no longer fits.',
    source: 'Kontiki 0.5.0',
    testOnly: true,
    file: 'src/sqlite/database/space/own-space.js',
    edits: [
      { find: 'if (size.hasSpilled && size.databaseBytes', plant: 'if (false && size.databaseBytes' },
      { find: 'isWalLong, isWalHeld', plant: 'isWalHeld' },
    ],
  },
  {
    name: 'sql-idle-wal-is-never-checkpointed',
    description:
      'A long WAL gets another checkpoint only once it has grown further, which a full disk prevents.',
    source: 'Kontiki 0.4.0',
    testOnly: true,
    file: 'src/sqlite/database/space/own-space.js',
    edits: [{ find: 'await state.retryCheckpoint();', plant: '' }],
  },
  {
    name: 'sql-rebuild-keeps-its-free-pages',
    description:
      'A rebuild is accepted with the pages in use, and its free pages then keep the snapshots from fitting.',
    source: 'src/sqlite/files/write-fit.ts: a snapshot copies the free pages too',
    testOnly: true,
    file: 'src/sqlite/database/space/own-space.js',
    edits: [{ find: 'await state.vacuum();', plant: '' }],
  },
  {
    name: 'sql-rebuild-renumbers-the-sequence',
    description: 'The `VACUUM` that a member runs by itself changes rowids that a command can read.',
    source: 'Kontiki 0.6.0',
    testOnly: true,
    file: 'src/sqlite/files/wal-database.js',
    edits: [{ find: "AUTOINCREMENT);', SAVE_SEQUENCE)", plant: "AUTOINCREMENT);')" }],
  },
  {
    name: 'sql-rebuild-counts-its-free-pages',
    description:
      'A rebuild whose peak fits is refused, because the pages of the old table count toward the budget.',
    source: 'Kontiki 0.5.0',
    testOnly: true,
    file: 'src/sqlite/files/write-fit.js',
    edits: [{ find: 'demand.mustFitBudget && !mayVacuum', plant: 'demand.mustFitBudget' }],
  },
  {
    name: 'sql-spare-snapshot-takes-the-space-of-the-next',
    description: 'Older snapshots are kept on a disk that has room for only two.',
    source: 'Kontiki 0.5.0',
    testOnly: true,
    file: 'src/storage/disk/snapshots/snapshot-sizes.js',
    edits: [{ find: 'const AMPLE_FACTOR = 64;', plant: 'const AMPLE_FACTOR = 0;' }],
  },
  {
    name: 'sql-quota-stops-a-member',
    description: 'A write that a quota fails is taken for a broken disk.',
    source: 'Kontiki 0.5.0',
    testOnly: true,
    file: 'src/sqlite/files/quota.js',
    edits: [{ find: 'isOutOfSpaceError(error) ? writtenBytes : null', plant: 'null' }],
  },
  {
    name: 'sql-writer-skips-its-sync',
    description: 'The log is compacted although the commits of the database are not durable.',
    source: 'rqlite #2458, #2461',
    testOnly: true,
    file: 'src/sqlite/database/writer/writer.js',
    edits: [{ find: 'await this.#persistence.sync();', plant: '' }],
  },
  {
    name: 'sql-checkpoint-ignores-a-snapshot',
    description: 'A checkpoint changes the database file while a snapshot is reading it.',
    source: 'src/sqlite/files/wal-database.ts: the database file is constant during a snapshot',
    testOnly: true,
    file: DATABASE,
    edits: [{ find: 'if (this.#holds.size === 0)', plant: 'if (true)' }],
  },
];
