import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'half-of-a-joint',
  description: 'Of a joint configuration only the incoming half is asked.',
  source: 'async-raft 6c0ccaf3; dissertation 4.3',
  file: 'src/raft/membership/quorum.js',
  edits: [{ find: '    return incoming < outgoing ? incoming : outgoing;', plant: '    return incoming;' }],
};
