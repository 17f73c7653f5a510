import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'votes-counted-twice',
  description: 'One voter that answers twice is counted as two.',
  source: 'liferaft 1.4.0',
  file: 'src/raft/election/election.js',
  edits: [
    {
      find: '    if (state.votes.some(({ member }) => sameMember(member, from)))\n        return;\n',
      plant: '',
    },
    {
      find: 'const won = isQuorum(currentConfiguration(state), (voter) => state.votes.some((vote) => vote.granted && sameMember(vote.member, voter)));',
      plant:
        'const won = state.votes.filter((vote) => vote.granted).length * 2 > currentConfiguration(state).voters.length;',
    },
  ],
};
