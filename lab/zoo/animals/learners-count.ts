import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'learners-count',
  description: 'Learners decide with the voters.',
  source: 'async-raft beb0302b and d882e743',
  file: 'src/raft/membership/quorum.js',
  edits: [
    {
      find: 'majorityValue(configuration.voters, reached)',
      plant: 'majorityValue([...configuration.voters, ...configuration.learners], reached)',
    },
  ],
};
