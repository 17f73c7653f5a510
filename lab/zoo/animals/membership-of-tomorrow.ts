import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'membership-of-tomorrow',
  description: 'A snapshot carries the latest membership, committed or not, and not the one at its index.',
  source: 'openraft 1808; async-raft 133',
  file: 'src/raft/membership/membership.js',
  edits: [
    { find: '        if (one.index > index)\n            break;\n        found', plant: '        found' },
  ],
};
