import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'lease-after-a-hand-over',
  description: 'A leader that asked its successor to campaign goes on answering by its lease.',
  source: 'dissertation 3.10 and 6.4.1',
  file: 'src/raft/election/leadership-transfer.js',
  edits: [{ find: '    state.leaseForfeited = true;\n', plant: '' }],
};
