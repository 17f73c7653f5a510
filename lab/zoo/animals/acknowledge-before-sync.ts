import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'acknowledge-before-sync',
  description: 'A block is acknowledged while its sync is still under way.',
  source: 'NATS 2.12.1; fsyncgate',
  instrument: 'certify',
  file: 'src/storage/disk/backends/files.js',
  edits: [
    {
      find: '        await syncing;\n        return locations;',
      plant: '        void syncing;\n        return locations;',
    },
  ],
};
