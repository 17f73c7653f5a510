import type { Mutant } from '../../mutant.ts';

const STORE = 'src/definition/tables/store.js';
const IDEMPOTENCY = 'src/definition/replica/handlers/idempotency.js';
const SOURCE = 'docs/reference/definitions.md';

/** Bugs in the undo, the copies and the idempotency records of `defineStateMachine`. */
export const definitionMutants: readonly Mutant[] = [
  {
    name: 'undo-runs-forwards',
    description: 'A refused handler that has written one row twice keeps its first write.',
    source: SOURCE,
    file: 'src/definition/tables/database.js',
    edits: [{ find: 'of steps.reverse())', plant: 'of steps)' }],
  },
  {
    name: 'undo-forgets-the-index',
    description: 'The rows of a refused handler stay in an index.',
    source: SOURCE,
    file: 'src/definition/tables/indexes.js',
    edits: [{ find: 'undo?.push(() => tree.swap(key, before));', plant: '' }],
  },
  {
    name: 'row-is-not-copied',
    description: 'A table remembers the last row that it has decoded, and returns that object again.',
    source: SOURCE,
    file: STORE,
    edits: [
      {
        find: 'return this.isInternal ? decodeRow(row) : readRow(this.#shared, row);',
        plant: `if (row !== this.lastRow) [this.lastRow, this.lastValue] = [row, decodeRow(row)];
          return this.lastValue;`,
      },
    ],
  },
  {
    name: 'refusal-is-not-recorded',
    description: 'A retry runs a command again that was refused under its idempotency key.',
    source: SOURCE,
    file: IDEMPOTENCY,
    edits: [{ find: 'record(refusalOutcome(error))', plant: 'true' }],
  },
  {
    name: 'record-expires-early',
    description: 'New idempotency records delete older ones that have not expired.',
    source: SOURCE,
    file: IDEMPOTENCY,
    edits: [{ find: 'expiries.firstTime < time + 1', plant: 'expiries.firstTime < time + 150' }],
  },
  {
    name: 'snapshot-lacks-the-records',
    description: 'A replica that has restored a snapshot applies a retried command again.',
    source: SOURCE,
    file: 'src/definition/replica/machine.js',
    edits: [
      {
        find: 'await restore(this.#database, chunks);',
        plant: "await restore(this.#database, chunks); this.#database.store('#calls').clear(null);",
      },
    ],
  },
];
