import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'vote-for-everybody',
  description: 'Who voted in a term votes for the next candidate of it too.',
  source: 'liferaft 1.4.0; paper 5.2',
  file: 'src/raft/election/election.js',
  edits: [
    {
      find: 'const canVote = votedFor === null || sameMember(votedFor, from);',
      plant: 'const canVote = true;',
    },
  ],
};
