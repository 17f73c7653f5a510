import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'late-answer-lowers-the-match',
  description: 'An answer that was overtaken takes back what a follower holds.',
  source: 'RaftOS 25; PySyncObj 167',
  file: 'src/raft/replication/progress.js',
  edits: [
    {
      find: '    if (matchIndex <= progress.matchIndex)\n        return false;',
      plant: '    if (matchIndex === progress.matchIndex)\n        return false;',
    },
  ],
};
