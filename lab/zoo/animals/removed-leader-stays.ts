import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'removed-leader-stays',
  description: 'A leader that was removed leads on.',
  source: 'etcd 11038; raft-rs 584',
  file: 'src/raft/membership/active-change.js',
  edits: [
    {
      find: '    if (isVoter(configuration, state.self))\n        return;\n    sendHeartbeats',
      plant: '    return;\n    sendHeartbeats',
    },
  ],
};
