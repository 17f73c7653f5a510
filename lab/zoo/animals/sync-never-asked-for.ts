import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'sync-never-asked-for',
  description:
    'Blocks are acknowledged once they are written, and nobody asks for a sync: the next power cut takes them.',
  source: 'Redis with appendfsync no; many an embedded log',
  instrument: 'processes',
  file: 'src/storage/disk/backends/files.js',
  edits: [{ find: 'const syncing = segment.file.sync();', plant: 'const syncing = Promise.resolve();' }],
};
