import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'read-before-the-own-term',
  description: 'A new leader answers reads before an entry of its own term is committed.',
  source: 'etcd raft f9382a4; tikv 6340; redisraft 22',
  file: 'src/raft/reads/read-index.js',
  edits: [
    { find: '    if (state.commitIndex < state.termStartIndex)\n        return;', plant: '    // Planted.' },
  ],
};
