import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'second-vote-after-restart',
  description: 'A vote is kept in memory only: after a restart a replica votes again in the same term.',
  source: 'liferaft 1.4.0; paper, figure 2',
  file: 'src/raft/start.js',
  edits: [
    {
      find: '    const hardState = hardStateAtStart(start.recovered, recovered.hardState);',
      plant:
        '    const hardState = { ...hardStateAtStart(start.recovered, recovered.hardState), votedFor: null };',
    },
  ],
};
