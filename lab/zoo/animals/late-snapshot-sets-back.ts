import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'late-snapshot-sets-back',
  description: 'A snapshot that comes late takes the place of a later state.',
  source: 'hashicorp/raft, installSnapshot; async-raft eed681d5',
  file: 'src/raft/replication/snapshot-receive.js',
  edits: [
    {
      find: '    if (snapshot.index <= state.settledIndex) {\n',
      plant: '    if (snapshot.index < state.log.floorIndex) {\n',
    },
    {
      find: '    if (index <= state.settledIndex) {\n        assertNoCommittedConflict(state, snapshot);\n        return;\n    }\n',
      plant: '',
    },
    {
      find: '    return snapshot.index <= settledIndex;',
      plant: '    return snapshot.index <= 0 && settledIndex >= 0;',
    },
    { find: '    if (index > state.appliedIndex) {\n', plant: '    {\n' },
  ],
};
