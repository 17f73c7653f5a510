import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'deaf-replica-deposes-leaders',
  description: 'Whoever hears no leader campaigns, and all follow in its term.',
  source: 'etcd 9241; dissertation 4.2.3 and 9.6',
  file: 'src/raft/election/election.js',
  edits: [
    { find: '    else if (state.options.preVote)\n        requestPreVotes(context);\n', plant: '' },
    {
      find: 'const mustWithholdVote = isHoldingOffVotes(state) || (state.options.checkQuorum && hasRecentLeader(state));',
      plant: 'const mustWithholdVote = false;',
    },
  ],
};
