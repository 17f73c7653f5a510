import type { Mutant } from '../../mutant.ts';

const common = { source: 'docs/reference/sqlite.md: shared commits', testOnly: true } as const;

/** Each breaks one rule of shared commits. */
export const sharedCommitMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'shared-commit-ignores-its-predecessor',
    description: 'A commit runs although its predecessor is missing.',
    file: 'src/sqlite/database/commands/commands.js',
    edits: [{ find: ' || lock.lastCommit !== sql.turn[1]', plant: '' }],
  },
  {
    ...common,
    name: 'shared-commit-follows-a-failed-one',
    description: 'A commit runs although its predecessor has failed.',
    file: 'src/sqlite/database/replica-state.js',
    edits: [{ find: 'this.lock.onKeptCommitFailed();', plant: '' }],
  },
  {
    ...common,
    name: 'shared-commit-follows-a-substitute',
    description: 'The substitute for a commit counts as that commit.',
    file: 'src/sqlite/database/commands/commands.js',
    edits: [
      {
        find: "else if (command.kind !== 'renew')",
        plant:
          "else if (command.kind === 'refuse' && lock.stampOf(command.ticket)) lock.onCommit([(lock.lastCommit ?? -1) + 1], 'successor'); else if (command.kind !== 'renew')",
      },
    ],
  },
  {
    ...common,
    name: 'shared-commit-of-a-reader-does-not-wait',
    description: 'A transaction without writes commits before its predecessors have.',
    file: 'src/sqlite/database/client/transaction.js',
    edits: [{ find: 'return this.#confirmReads();', plant: 'return;' }],
  },
  {
    ...common,
    name: 'shared-commit-rollback-does-not-wait',
    description: 'A rollback resolves before the predecessors have committed.',
    file: 'src/sqlite/database/client/transaction.js',
    edits: [{ find: 'if (!this.#hasCalledCommit)', plant: 'if (false)' }],
  },
  {
    ...common,
    name: 'shared-commit-error-does-not-wait',
    description: 'A statement reports a conflict with a row that is never committed.',
    file: 'src/sqlite/database/client/transaction.js',
    edits: [{ find: 'if (isOutcomeKnown(error))', plant: 'if (false)' }],
  },
  {
    ...common,
    name: 'shared-commit-takes-unknown-for-success',
    description: 'The successors of a commit with an unknown outcome end as if it had succeeded.',
    file: 'src/sqlite/database/client/lock-hold.js',
    edits: [{ find: '? conflict() : error', plant: '? conflict() : null' }],
  },
  {
    ...common,
    name: 'shared-commit-shows-rolled-back-rows',
    description: 'A successor reads the rows of a transaction that was rolled back.',
    file: 'src/sqlite/database/writer/served-transaction.js',
    edits: [{ find: ' || hasAbandonedWrites', plant: '' }],
  },
  {
    ...common,
    name: 'shared-commit-is-visible-early',
    description: "Other reads see a transaction's rows as soon as its successor begins.",
    file: 'src/sqlite/state/open-state.js',
    edits: [
      {
        find: 'this.#own(() => this.#rules.end());\n                isBegun = false;',
        plant: "this.#own(() => this.#rules.end()); isBegun = false; writer.exec('COMMIT; BEGIN');",
      },
    ],
  },
  {
    ...common,
    name: 'shared-commit-repeats-a-seed',
    description: 'The transactions of a hold draw the same random values.',
    file: 'src/sqlite/database/commands/commands.js',
    edits: [{ find: 'number === 0 ? granted', plant: 'true ? granted' }],
  },
  {
    ...common,
    name: 'shared-commit-has-an-early-time',
    description: 'A transaction joins a hold whose time precedes its call.',
    file: 'src/sqlite/database/client/shared-commits.js',
    edits: [{ find: 'calledAt <= held.grantedAfter', plant: 'calledAt <= Infinity' }],
  },
  {
    ...common,
    name: 'shared-commit-keeps-temporary-tables',
    description: 'A successor finds the temporary tables of its predecessor.',
    file: 'src/sqlite/state/open-state.js',
    edits: [
      {
        find: 'this.#second.guarded(this.#finish);\n                this.#own(',
        plant: 'this.#second.guarded(() => this.#rules.check()); this.#own(',
      },
    ],
  },
  {
    ...common,
    name: 'shared-commit-skips-deferred-keys',
    description: 'A successor builds on a transaction that violates a deferred constraint.',
    file: 'src/sqlite/state/open-state.js',
    edits: [
      {
        find: 'this.#second.guarded(this.#finish);\n                this.#own(',
        plant: 'this.#rules.dropTemporaries(); this.#own(',
      },
    ],
  },
  {
    ...common,
    name: 'shared-commit-waits-for-an-idle-caller',
    description: "A commit is not sent while its successor's caller is idle.",
    file: 'src/sqlite/database/client/lock-hold.js',
    edits: [{ find: 'start(SEND_DELAY_MS,', plant: 'start(60_000,' }],
  },
  {
    ...common,
    name: 'shared-commit-keeps-others-out',
    description: 'A client holds the lock for as long as it has waiting transactions.',
    file: 'src/sqlite/database/client/shared-commits.js',
    edits: [{ find: ' && clock.now() < endsAt', plant: '' }],
  },
  {
    ...common,
    name: 'shared-commit-runs-ahead-with-another-grant',
    description:
      'A replica keeps the outcome of a commit that has run ahead with the stamp of a skipped command.',
    file: 'src/sqlite/database/writer/upcoming-work.js',
    edits: [{ find: '{ meta, granted })', plant: '{ meta }, granted = predicted.granted)' }],
  },
  {
    ...common,
    name: 'shared-commit-runs-ahead-on-the-real-lock',
    description: 'The prediction of upcoming work moves the real write lock.',
    file: 'src/sqlite/database/writer/upcoming-work.js',
    edits: [{ find: 'lock.copy()', plant: 'lock' }],
  },
  {
    ...common,
    name: 'shared-commit-runs-ahead-of-a-failed-one',
    description: 'A replica keeps the changes of work that has run ahead, although its entry has run no SQL.',
    file: 'src/sqlite/database/writer/entry-stream.js',
    edits: [
      {
        find: '=== position.index)\n            this.#rewind();',
        plant: '=== position.index) this.#ahead.shift();',
      },
    ],
  },
];
