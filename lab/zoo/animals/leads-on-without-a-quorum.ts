import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'leads-on-without-a-quorum',
  description: 'A leader that no quorum answers leads on.',
  source: 'consul 54; dissertation 6.2',
  file: 'src/raft/election/check-quorum.js',
  edits: [
    {
      find: "    becomeFollower(context, context.state.hardState.term, 'no quorum acknowledged its heartbeats');\n",
      plant: '    context.state.timers.quorum = null;\n',
    },
  ],
};
