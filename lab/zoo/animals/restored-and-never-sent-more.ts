import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'restored-and-never-sent-more',
  description: 'After its snapshot a follower gets no entries.',
  source: 'dgraph 2707; nebula 1769',
  file: 'src/raft/replication/snapshot-transfer.js',
  edits: [
    {
      find: '    becomeReplicate(context.state, progress, verifiedIndex);\n    progress.recoveringAt',
      plant: '    progress.recoveringAt',
    },
  ],
};
