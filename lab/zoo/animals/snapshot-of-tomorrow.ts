import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'snapshot-of-tomorrow',
  description: 'A snapshot carries the latest membership of the log, not the one at its index.',
  source: 'openraft 1808; async-raft 133; canonical/raft 250',
  file: 'src/raft/membership/membership.js',
  edits: [
    {
      find: '        if (one.index > index)\n            break;\n        found = one.configuration;',
      plant: '        found = one.configuration;',
    },
  ],
};
