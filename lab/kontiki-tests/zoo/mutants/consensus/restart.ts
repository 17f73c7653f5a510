import type { Mutant } from '../../mutant.ts';

/** Bugs in saving the committed position, and in replaying the log to it after a restart. */
export const restartMutants: readonly Mutant[] = [
  {
    name: 'committed-position-ahead-of-the-disk',
    description: 'A replica saves a committed position whose entry is not durable in its own log yet.',
    source: 'docs/internals/decisions/0023',
    file: 'src/raft/log/committed-position.js',
    edits: [{ find: 'Math.min(settledIndex, durableIndex)', plant: 'settledIndex' }],
  },
  {
    name: 'committed-position-not-committed',
    description: 'A replica saves the end of its durable log as committed, and applies it after a restart.',
    source: 'paper 5.4.2',
    file: 'src/raft/log/committed-position.js',
    edits: [{ find: 'Math.min(settledIndex, durableIndex)', plant: 'durableIndex' }],
  },
  {
    name: 'committed-position-term-unchecked',
    description:
      'A restarted replica replays to the saved index, although its damaged log has another term there.',
    source: 'paper 5.3',
    testOnly: true,
    file: 'src/raft/log/committed-position.js',
    edits: [
      {
        find: 'termAt(log, position.index) !== position.term',
        plant: 'termAt(log, position.index) === null',
      },
    ],
  },
  {
    name: 'local-read-before-the-replay',
    description: 'A restarted replica answers local reads before it has replayed its log.',
    source: 'docs/internals/decisions/0023',
    file: 'src/node/apply/applier.js',
    edits: [{ find: ' || this.#appliedIndex < this.#replayIndex', plant: '' }],
  },
  {
    name: 'no-replay-without-a-leader',
    description: 'A restarted replica applies nothing until it hears from a leader.',
    source: 'docs/internals/decisions/0023',
    file: 'src/raft/start.js',
    edits: [{ find: '    commitRecoveredPosition({ state, random, effects: [] });\n', plant: '' }],
  },
];
