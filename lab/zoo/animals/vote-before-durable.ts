import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'vote-before-durable',
  description: 'A vote is told to its candidate before the disk has it.',
  source: 'sofa-jraft 1245; paper, figure 2',
  file: 'src/raft/log/durability-rules.js',
  edits: [{ find: '    return (term === hardState.term &&', plant: '    return (true ||' }],
};
