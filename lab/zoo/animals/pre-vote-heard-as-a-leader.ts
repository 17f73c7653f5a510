import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'pre-vote-heard-as-a-leader',
  description: 'Granting a pre-vote counts as hearing a leader, so the vote itself is refused.',
  source: 'hashicorp/raft 609',
  file: 'src/raft/election/election.js',
  edits: [
    {
      find: "    send(context, from, { kind: 'PreVoteResponse', term, granted });",
      plant:
        "    if (granted)\n        state.leaderHeardAt = state.now;\n    send(context, from, { kind: 'PreVoteResponse', term, granted });",
    },
  ],
};
