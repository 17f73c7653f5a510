import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'votes-of-another-term',
  description: 'Answers to an earlier campaign count for this one.',
  source: 'Xraft 33',
  file: 'src/raft/receive.js',
  edits: [
    {
      find: '            if (applyTermRule(context, from, message))\n                handleVoteResponse(',
      plant: '            if (true)\n                handleVoteResponse(',
    },
  ],
};
