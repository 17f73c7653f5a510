import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'terms-that-never-meet',
  description:
    'A refused pre-vote does not tell the own term, so the best log and the highest term refuse each other for ever.',
  source: 'etcd 8243 and 8501; raft-rs 42',
  file: 'src/raft/election/election.js',
  edits: [
    {
      find: 'const term = granted ? message.term : state.hardState.term;',
      plant: 'const term = granted ? message.term : message.term - 1;',
    },
  ],
};
