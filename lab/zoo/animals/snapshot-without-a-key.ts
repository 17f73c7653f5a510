import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'snapshot-without-a-key',
  description: 'A state machine comes out of a snapshot without one of its keys.',
  source: 'what users get wrong most',
  file: 'lab/workload/kv-snapshot.js',
  edits: [
    {
      find: '    return { appliedIndex, high, low, values };',
      plant: '    return { appliedIndex, high, low, values: values.slice(1) };',
    },
  ],
};
