import type { Mutant } from '../../mutant.ts';
import { admissionMutants } from '../runtime/admission.ts';
import { directStepMutants } from './direct-steps.ts';
import { sharedCommitMutants } from './shared-commits.ts';
import { sqlDiskMutants } from './sql-disks.ts';

const DATABASE = 'src/sqlite/files/wal-database.js';

/** Bugs in the SQLite adapter. Tests on real files detect them. */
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
    file: 'src/sqlite/adapter/state-machine.js',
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
    file: 'src/sqlite/rules/sql-runner.js',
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

const STATE = 'src/sqlite/state/open-state.js';

/** Bugs that the scenarios of `generateService` must detect. `npm run campaign sql` checks that they do. */
export const sqlDatabaseMutants: readonly Mutant[] = [
  ...sqlDiskMutants,
  ...admissionMutants,
  ...sharedCommitMutants,
  ...directStepMutants,
  {
    name: 'sqlite-versions-go-unchecked',
    description: 'Members with different versions of SQLite are not compared after writes.',
    source: 'Kontiki 0.13.0',
    testOnly: true,
    file: 'src/node/consistency/consistency.js',
    edits: [{ find: 'this.#environmentChecks.review();', plant: '' }],
  },
  {
    name: 'sql-commit-skips-its-conflict-check',
    description: 'A transaction that has lost the write lock is committed anyway.',
    source: 'Berenson et al., A Critique of ANSI SQL Isolation Levels, P4 (lost update)',
    testOnly: true,
    file: 'src/sqlite/database/commands/commands.js',
    edits: [{ find: 'lock.stampOf(command.ticket);', plant: 'lock.stampOf(command.ticket) ?? stamp;' }],
  },
  {
    name: 'sql-writer-forgets-uncommitted-entries',
    description:
      'A restarted writer does not repeat the commands that its predecessor had answered but not committed.',
    source: 'Raft dissertation, section 3.8: the last applied index is as persistent as the state',
    testOnly: true,
    file: 'src/sqlite/database/writer/writer-link.js',
    edits: [
      {
        find: '({ repeatWith }) => repeatWith !== undefined',
        plant: '({ repeatWith, caller }) => repeatWith && caller',
      },
    ],
  },
  {
    name: 'sql-read-precedes-the-commit',
    description:
      'A query does not wait until the writer has committed the entries that the replica has applied.',
    source: 'Raft dissertation, section 6.4',
    testOnly: true,
    file: 'src/sqlite/database/queries.js',
    edits: [{ find: 'await state.stream.whenVisible();', plant: '' }],
  },
  {
    name: 'sql-group-skips-its-barrier',
    description: 'A group of linearizable queries is answered without a read index.',
    source: 'Raft dissertation, section 6.4',
    testOnly: true,
    file: 'src/sqlite/database/client/read-groups.js',
    edits: [
      { find: 'this.#send(statements, consistency, true)', plant: "this.#send(statements, 'local', false)" },
    ],
  },
  {
    name: 'sql-refused-name-fails-its-group',
    description: 'A write with a name that the codec refuses fails the writes that would share its command.',
    source: 'docs/reference/sqlite.md: small concurrent writes succeed or fail separately',
    testOnly: true,
    file: 'src/sqlite/database/client/write-groups.js',
    edits: [{ find: 'error instanceof ValueRefused', plant: 'false' }],
  },
  {
    name: 'sql-grouped-error-lacks-its-index',
    description: 'The error of a write that shares its command has no `statementIndex`.',
    source: 'Kontiki 0.6.0',
    testOnly: true,
    file: 'src/sqlite/database/client/write-groups.js',
    edits: [{ find: '[statement], 0)', plant: '[statement])' }],
  },
  {
    name: 'sql-linearizable-read-goes-direct',
    description: 'A linearizable query goes straight to a query process, as a local one may.',
    source: 'Raft dissertation, section 6.4',
    testOnly: true,
    file: 'src/sqlite/database/client/read-groups.js',
    edits: [{ find: "areQuick && consistency === 'local'", plant: 'areQuick' }],
  },
  {
    name: 'sql-direct-read-skips-its-barrier',
    description:
      "A query process answers a direct read before the writer has committed the client's own write.",
    source: 'Raft dissertation, section 6.4.1',
    testOnly: true,
    file: 'src/sqlite/database/queries/answer-queries.js',
    edits: [{ find: 'index < indexMin', plant: 'false' }],
  },
  {
    name: 'sql-refused-write-is-acknowledged',
    description: 'The substitute for a write that has failed its trial succeeds.',
    source: 'docs/internals/decisions/0028-the-leader-tries-writes.md',
    testOnly: true,
    file: 'src/sqlite/database/writer/substitutes.js',
    edits: [
      { find: 'format.refusedStatement(failure);', plant: "['DELETE FROM tally WHERE 0', []];" },
      { find: 'format.refusal(failure, ticket, true)', plant: "['commit', ticket, []]" },
      {
        find: 'format.refusal(failure, ticket, false)',
        plant: "['write', ticket, sql.statements.map(() => statement)]",
      },
    ],
  },
  {
    name: 'sql-write-ignores-the-lock',
    description: 'A plain write is applied while a transaction holds the write lock.',
    source: 'Berenson et al., A Critique of ANSI SQL Isolation Levels, P2 (fuzzy read)',
    testOnly: true,
    file: 'src/sqlite/database/commands/write-lock.js',
    edits: [{ find: 'this.#places[0]?.isTransaction === true', plant: 'false' }],
  },
  {
    name: 'sql-speculation-is-kept',
    description:
      "A transaction's speculative writes are not rolled back before the replica applies an entry.",
    source: 'Berenson et al., A Critique of ANSI SQL Isolation Levels, P1 (dirty read)',
    testOnly: true,
    file: STATE,
    edits: [{ find: 'this.#rollBack(this.#version);', plant: '' }],
  },
  {
    name: 'sql-replica-uses-its-own-time',
    description: "SQL's time functions read the clock of the replica instead of the stamp.",
    source: 'Raft paper, section 2: state machines are deterministic',
    testOnly: true,
    file: 'src/sqlite/rules/determinism.js',
    edits: [{ find: 'new Date(this.#stamp?.time ?? 0)', plant: 'new Date()' }],
  },
  {
    name: 'sql-lock-is-lost-in-a-restart',
    description: 'A replica forgets the queue of the write lock when it restarts or installs a snapshot.',
    source: 'Raft dissertation, section 5.1: a snapshot must hold the whole state',
    testOnly: true,
    file: 'src/sqlite/database/commands/write-lock.js',
    edits: [{ find: 'JSON.parse(stored)', plant: '[]' }],
  },
  {
    name: 'sql-retry-has-no-session',
    description: 'A client on a node sends a write again, as a new command, after its outcome was unknown.',
    source: 'Raft dissertation, section 6.3',
    testOnly: true,
    file: 'src/sqlite/database/client/cluster-link.js',
    edits: [
      {
        find: "error instanceof ProposalDropped && error.reason === 'overwritten'",
        plant: 'error.outcomeKnown === false',
      },
    ],
  },
];
