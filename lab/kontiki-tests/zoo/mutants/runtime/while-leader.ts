import type { Mutant } from '../../mutant.ts';

/** Bugs in `whileLeader`. Only the participants that `workload.coordination` runs in members reach them. */
export const whileLeaderMutants: readonly Mutant[] = [
  {
    name: 'deposed-leader-keeps-working',
    description: 'The signal of `whileLeader` does not abort when the node stops leading.',
    source: 'a common mistake',
    file: 'src/node/leadership/leader-tasks.js',
    edits: [{ find: '(isOver() || this.#leadingTerm !== current.term)', plant: 'isOver()' }],
  },
  {
    name: 'leader-works-on-old-state',
    description: '`whileLeader` starts its work before the commands of earlier leaders are applied.',
    source: 'a common mistake',
    file: 'src/node/leadership/leader-tasks.js',
    edits: [{ find: 'reads.barrier(signal)', plant: 'Promise.resolve()' }],
  },
];
