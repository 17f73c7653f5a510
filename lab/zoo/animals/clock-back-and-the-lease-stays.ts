import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'clock-back-and-the-lease-stays',
  description: 'A clock that is not to be trusted any more leaves the lease as it was.',
  source: 'tikv 964; etcd 6005',
  file: 'src/raft/reads/lease.js',
  edits: [
    { find: '    for (const progress of state.progress)\n        progress.promisedUntil = null;', plant: '' },
  ],
};
