import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'received-counts-as-durable',
  description: 'A leader counts what a follower received, and not what its disk has.',
  source: 'etcd 14370; NATS 2.12.1',
  file: 'src/raft/replication/replication.js',
  edits: [
    {
      find: '    if (recordMatch(progress, matchIndex)) {',
      plant: '    if (recordMatch(progress, verifiedIndex)) {',
    },
  ],
};
