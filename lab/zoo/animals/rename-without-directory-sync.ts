import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'rename-without-directory-sync',
  description: 'A renamed file is taken for durable though its folder was not synced.',
  source: 'sofa-jraft 480 and 481',
  instrument: 'certify',
  file: 'src/storage/disk/format/record.js',
  edits: [
    {
      find: '    await disk.rename(tempPath, path);\n    await disk.syncDirectory(target.directory);',
      plant: '    await disk.rename(tempPath, path);',
    },
  ],
};
