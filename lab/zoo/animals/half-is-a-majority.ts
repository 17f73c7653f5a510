import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'half-is-a-majority',
  description: 'Two of four decide.',
  source: 'hashicorp/raft 163a55f; async-raft d60f1e85',
  file: 'src/raft/membership/quorum.js',
  edits: [{ find: 'descending[voters.length >> 1]', plant: 'descending[(voters.length - 1) >> 1]' }],
};
