import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'commit-goes-back',
  description: 'A commit index is replaced by a smaller one.',
  source: 'PySyncObj 166',
  file: 'src/raft/log/applying.js',
  edits: [
    {
      find: '    if (index <= state.commitIndex)\n        return;\n    const from',
      plant: '    if (index === state.commitIndex)\n        return;\n    const from',
    },
  ],
};
