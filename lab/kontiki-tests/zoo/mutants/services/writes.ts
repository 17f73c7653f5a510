import type { Mutant } from '../../mutant.ts';

const EVALUATOR = 'src/definition/replica/plugin/leader/evaluator.js';
const DRAFT_STATE = 'src/definition/replica/plugin/leader/draft-state.js';
const IMPORTS = 'src/definition/replica/admin/imports.js';
const FOREIGN_ENTRIES = 'state.appliedIndex < this.#boot.agreement.foreignIndex';
/** A general campaign needs more than the zoo's default time for some of these. */
const common = { source: 'docs/reference/definitions.md', testOnly: true } as const;

/** Each of these bugs breaks one rule on which the safety of `replicate: 'writes'` rests. */
export const writesMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'writes-are-not-activated',
    description: "A definition with `replicate: 'writes'` still replicates its commands.",
    file: 'src/definition/replica/machine.js',
    edits: [{ find: 'writes === null ? manifestOf(', plant: 'true ? manifestOf(' }],
  },
  {
    ...common,
    name: 'scan-sees-its-writes',
    description: 'A scan reads the tree that its loop changes.',
    file: 'src/definition/tables/ranges.js',
    edits: [{ find: 'store.treeOf(range.index).clone()', plant: 'store.treeOf(range.index)' }],
  },
  {
    ...common,
    name: 'replayed-list-is-weighed',
    description: "The list of a replayed command depends on its member's weight limit.",
    file: 'src/definition/tables/read-limits.js',
    edits: [{ find: '(query !== null || journal !== null)', plant: 'true' }],
  },
  {
    ...common,
    name: 'caught-list-succeeds',
    description: 'A handler succeeds if it catches the refusal of its list.',
    file: 'src/definition/tables/read-limits.js',
    edits: [{ find: 'context.writeFailure ??= new TooHeavy', plant: 'throw new TooHeavy' }],
  },
  {
    ...common,
    name: 'heavy-handler-keeps-its-writes',
    description:
      'A handler fails because it exceeds the weight limit, but its earlier writes stay in the draft.',
    file: 'src/definition/tables/database.js',
    edits: [
      {
        find: 'this.#takeBack(undo.splice(kept));',
        plant: "if (error.reason !== 'too-large') this.#takeBack(undo.splice(kept));",
      },
    ],
  },
  {
    ...common,
    name: 'draft-is-copied-early',
    description: 'A leader copies its draft before it has applied its whole log.',
    file: EVALUATOR,
    edits: [
      { find: FOREIGN_ENTRIES, plant: 'false' },
      { find: '|| !this.#isLogApplied)', plant: '|| this.#parts.applier.readableIndex === null)' },
    ],
  },
  {
    ...common,
    name: 'calls-follow-the-changeover',
    description: 'A leader appends calls until it has applied the activation that changes the mode.',
    file: EVALUATOR,
    edits: [{ find: FOREIGN_ENTRIES, plant: 'false' }],
  },
  {
    ...common,
    name: 'draft-misses-writes-in-flight',
    description: 'Each batch of handlers begins with the applied tables.',
    file: EVALUATOR,
    edits: [{ find: 'reports.begin();', plant: 'reports.begin(); draft.reset();' }],
  },
  {
    ...common,
    name: 'draft-asks-applied-sessions',
    description: 'The applied sessions decide whether a handler runs, so it runs for a duplicate in flight.',
    file: DRAFT_STATE,
    edits: [
      {
        find: 'this.#sessions = sessions;',
        plant: 'this.#sessions = sessions; this.applied = source.sessions.applied;',
      },
      {
        find: 'this.#sessions.apply(this.index + 1, record)',
        plant:
          "{ kind: record.kind === 'command' && this.applied.table.wouldExecute(record) && 'execute', keep() {} }",
      },
    ],
  },
  {
    ...common,
    name: 'draft-misses-session-timestamps',
    description: 'A handler runs for a session that a timestamp has expired.',
    file: DRAFT_STATE,
    edits: [{ find: 'this.#sessions.apply(entry.index, parseSessionRecord(entry.payload));', plant: '' }],
  },
  {
    ...common,
    name: 'draft-outlives-its-term',
    description: 'A leader that is elected again keeps a draft with the writes of truncated entries.',
    file: EVALUATOR,
    edits: [
      {
        find: "state.role !== 'leader' || this.#draft?.follow(state) === false",
        plant:
          "state.role === 'leader' && this.#draft?.follow({ log: state.log, hardState: this.#draft }) === false",
      },
    ],
  },
  {
    ...common,
    name: 'correction-replaces-a-changed-row',
    description: 'A correction replaces a row that has changed since the operator saw it.',
    file: 'src/definition/replica/admin/corrections.js',
    edits: [{ find: 'if (isChange &&', plant: 'if (false &&' }],
  },
  {
    ...common,
    name: 'import-replaces-a-row',
    description: 'An import replaces a stored row that differs from its own.',
    file: IMPORTS,
    edits: [
      { find: 'this.#countDiffering(key);', plant: '{ this.#countDiffering(key); store.put(row, undo); }' },
    ],
  },
  {
    ...common,
    name: 'import-passes-a-refused-row',
    description: 'An import goes on after a row that a unique index has refused.',
    file: IMPORTS,
    edits: [{ find: 'break;', plant: 'continue;' }],
  },
  {
    ...common,
    name: 'reads-see-the-draft',
    description: 'The draft writes to the applied tables.',
    file: 'src/definition/tables/database.js',
    edits: [{ find: '.content = store.freeze();', plant: '.content = store.content;' }],
  },
  {
    ...common,
    name: 'refusal-keeps-its-sequences',
    description: 'The events of a refused handler use up sequence numbers in the draft.',
    file: 'src/definition/replica/writes/draft-meta.js',
    edits: [{ find: 'this.#advance(change[0], -1)', plant: '' }],
  },
  {
    ...common,
    name: 'unique-index-refuses-its-holder',
    description: 'A unique index refuses a row that already had its key.',
    file: 'src/definition/tables/indexes.js',
    edits: [{ find: 'entries.get(entry) === undefined', plant: 'true' }],
  },
  {
    ...common,
    name: 'unique-index-is-not-checked',
    description: 'A leader lets a second row gain a unique key.',
    file: 'src/definition/tables/indexes.js',
    edits: [{ find: 'if (entry !== null &&', plant: 'if (false &&' }],
  },
  {
    ...common,
    name: 'page-repeats-its-cursor',
    description: 'A page begins with the last row of the previous one.',
    file: 'src/definition/tables/ranges.js',
    edits: [{ find: '\\0` });', plant: '` });' }],
  },
  {
    ...common,
    name: 'changed-key-is-not-noticed',
    description: 'A leader stores a second row for a key that its code computes differently.',
    file: 'src/definition/tables/key-checks.js',
    edits: [{ find: 'misplaced?.belongsAt(key)', plant: 'false' }],
  },
  {
    ...common,
    name: 'date-fires-early',
    description: 'A leader keeps the latest reading of a wall clock that was set back.',
    file: DRAFT_STATE,
    edits: [
      {
        find: 'Math.floor(this.#clock.wall())',
        plant: '(this.latest = Math.max(this.latest ?? 0, Math.floor(this.#clock.wall())))',
      },
    ],
  },
  {
    ...common,
    name: 'date-leaves-the-delay',
    description: 'A date does not replace a pending delay.',
    file: 'src/definition/replica/writes/draft-meta.js',
    edits: [
      { find: 'this.#dates.set(name, dateMs);', plant: 'this.#dates.set(name, dateMs); this.changes.pop();' },
    ],
  },
  {
    ...common,
    name: 'migration-loses-its-timer',
    description:
      "The records of a migration leave out the internal tables, and with them the migration's timer.",
    file: 'src/definition/replica/writes/migration-recorder.js',
    edits: [{ find: 'this.#add(write);', plant: 'if (!write.store.isInternal) this.#add(write);' }],
  },
  {
    ...common,
    name: 'encoded-result-is-read-as-text',
    description: 'A session keeps a result that has stayed encoded as UTF-8, which changes its bytes.',
    file: 'src/node/sessions/encoded-result.js',
    edits: [{ find: "toString('latin1', from, to)", plant: "toString('utf8', from, to)" }],
  },
  {
    ...common,
    name: 'call-waits-for-later-schemas',
    description: "A member's first call waits for every schema of its batch.",
    file: 'src/definition/replica/writes/awaited-inputs.js',
    edits: [{ find: 'first ??= run;', plant: 'if (isPending(run)) first = run;' }],
  },
  {
    ...common,
    name: 'tree-changes-a-shared-child',
    description: 'A write copies only the root of a tree that shares its nodes.',
    file: 'src/definition/tables/tree.js',
    edits: [{ find: 'this.#own(node.items[at])', plant: 'node.items[at]' }],
  },
];
