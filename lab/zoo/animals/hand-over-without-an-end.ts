import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'hand-over-without-an-end',
  description: 'A leader waits for ever for the successor that it asked, and takes no proposals.',
  source: 'openraft 1805; dissertation 3.10',
  file: 'src/raft/raft.js',
  edits: [
    {
      find: "        if (due(timers.leadershipTransfer))\n            endLeadershipTransfer(this.#context, 'timed-out');\n",
      plant: '        if (due(timers.leadershipTransfer))\n            timers.leadershipTransfer = null;\n',
    },
  ],
};
