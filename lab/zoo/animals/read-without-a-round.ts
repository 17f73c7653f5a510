import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'read-without-a-round',
  description: 'A leader answers reads without asking whether it still leads.',
  source: 'd-engine 381; Xraft-KV 1; dissertation 6.4',
  file: 'src/raft/reads/read-index.js',
  edits: [
    {
      find: 'const proven = (read.round !== null && read.round <= confirmed) || (read.lease && byLease);',
      plant: 'const proven = confirmed >= 0;',
    },
  ],
};
