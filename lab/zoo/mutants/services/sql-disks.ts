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
