import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'acknowledge-from-memory',
  description: 'A follower acknowledges entries that its disk does not have yet.',
  source: 'NATS 2.12.1; liferaft 1.4.0; paper, figure 2',
  file: 'src/raft/log/durability-rules.js',
  edits: [
    {
      find: '    return verifiedIndex < durable.index ? verifiedIndex : durable.index;',
      plant: '    return verifiedIndex;',
    },
  ],
};
