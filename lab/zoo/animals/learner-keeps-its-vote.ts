import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'learner-keeps-its-vote',
  description: 'A learner refuses to vote, though the others made it a voter already.',
  source: 'etcd 10998',
  file: 'src/raft/election/election.js',
  edits: [
    {
      find: '    const { votedFor } = state.hardState;\n    const canVote',
      plant:
        '    if (!isVoter(currentConfiguration(state), state.self))\n        return;\n    const { votedFor } = state.hardState;\n    const canVote',
    },
  ],
};
