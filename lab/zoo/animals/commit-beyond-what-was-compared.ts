import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'commit-beyond-what-was-compared',
  description:
    'A follower commits up to the end of its log, whatever stands behind what its leader compared.',
  source: 'WRaft 118; async-raft 9540c904',
  file: 'src/raft/replication/append-entries.js',
  edits: [
    {
      find: '    const { verifiedIndex } = context.state;\n    advanceCommitIndex(',
      plant: '    const verifiedIndex = context.state.log.lastIndex;\n    advanceCommitIndex(',
    },
  ],
};
