import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'vote-for-a-shorter-log',
  description: 'Whoever asks first gets the vote, whatever its log lacks.',
  source: 'paper 5.4.1',
  file: 'src/raft/election/election.js',
  edits: [{ find: 'return isUpToDate(log, index, term) && isPastMissing(', plant: 'return isPastMissing(' }],
};
