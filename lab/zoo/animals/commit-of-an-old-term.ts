import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'commit-of-an-old-term',
  description: 'A leader commits entries of older terms by counting replicas.',
  source: 'PySyncObj 169; liferaft 1.4.0; paper 5.4.2, figure 8',
  file: 'src/raft/log/commitment.js',
  edits: [
    {
      find: 'stored >= state.termStartIndex && stored > state.commitIndex',
      plant: 'stored > state.commitIndex',
    },
  ],
};
