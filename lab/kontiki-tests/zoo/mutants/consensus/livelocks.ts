import type { Mutant } from '../../mutant.ts';

/** Bugs that keep a run from ending, although they violate no safety property. */
export const livelockMutants: readonly Mutant[] = [
  {
    name: 'heartbeat-storm',
    description:
      'A leader answers every heartbeat response with a new round of heartbeats, so the messages multiply.',
    source: 'a common mistake',
    file: 'src/raft/replication/heartbeats.js',
    edits: [
      {
        find: 'if (message.round <= progress.answeredRound)',
        plant: 'sendHeartbeats(context); if (message.round <= progress.answeredRound)',
      },
    ],
  },
];
