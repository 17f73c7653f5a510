import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'sync-tried-again',
  description: 'A sync that failed is tried again, and what was lost with the first is taken for durable.',
  source: 'fsyncgate; sofa-jraft 1241',
  file: 'src/storage/disk/backends/files.js',
  edits: [
    {
      find: 'const syncing = segment.file.sync();',
      plant: 'const syncing = segment.file.sync().catch(() => segment.file.sync());',
    },
  ],
};
