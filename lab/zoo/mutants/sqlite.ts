import type { Mutant } from '../mutant.ts';

const DATABASE = 'src/sqlite/wal-database.js';

/** Bugs in the SQLite adapter. They are test-only, because SQLite does not write through the simulated disk. */
export const sqliteMutants: readonly Mutant[] = [
  {
    name: 'sqlite-blocked-checkpoint-ignored',
    description: 'A checkpoint that a reader blocks is taken to be complete, so a snapshot omits the WAL.',
    source: 'rqlite #1627',
    testOnly: true,
    file: DATABASE,
    edits: [{ find: 'return isCopied ? 0 : bytes;', plant: 'return 0;' }],
  },
  {
    name: 'sqlite-wal-not-synced',
    description: 'A sync resolves although the commits in the WAL are not durable.',
    source: 'rqlite #2458, #2461',
    testOnly: true,
    file: 'src/sqlite/state-machine.js',
    edits: [{ find: 'this.#state.database.sync()', plant: 'undefined' }],
  },
  {
    name: 'sqlite-checkpoint-not-synced',
    description: 'The last pages of a checkpoint are not durable when the WAL becomes free for reuse.',
    source: 'rqlite #2458, #2461',
    testOnly: true,
    file: DATABASE,
    edits: [{ find: 'PRAGMA synchronous = NORMAL;', plant: 'PRAGMA synchronous = OFF;' }],
  },
  {
    name: 'sqlite-io-error-refuses-a-command',
    description: 'An I/O error refuses one command on one replica, instead of stopping that replica.',
    source: 'rqlite #536',
    testOnly: true,
    file: 'src/sqlite/sql-runner.js',
    edits: [{ find: "classifyError(error) === 'statement'", plant: "classifyError(error) !== 'damage'" }],
  },
  {
    name: 'sqlite-checkpoint-blocks-the-event-loop',
    description: 'A checkpoint leaves the bulk of the database file for SQLite to sync on the main thread.',
    source: 'dqlite #368',
    testOnly: true,
    file: DATABASE,
    edits: [{ find: "await this.#onFile('database', (file) => file.sync());", plant: '' }],
  },
];
