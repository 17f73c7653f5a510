import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'sleep-that-nobody-notices',
  description: 'A machine slept, and its leader counts by a clock that stood still meanwhile.',
  source: 'found by review of Kontiki',
  file: 'src/node/replica.js',
  edits: [
    {
      find: '        if (divergenceMs !== 0)\n            core.clocksDiverged(now, divergenceMs);\n',
      plant: '',
    },
  ],
};
