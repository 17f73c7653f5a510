import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'deleted-before-its-floor',
  description: 'What a snapshot made useless is deleted before the disk knows that the log begins later.',
  source: 'found by review of Kontiki',
  instrument: 'certify',
  file: 'src/storage/disk/file-storage-instance.js',
  edits: [
    {
      find: '        const { directory, platform } = this.#settings;\n        await writeFloor(',
      plant:
        '        const { directory, platform } = this.#settings;\n        for (const { shard } of this.#shards)\n            await shard.backend.dropBelow(group, floor.lowestNumber);\n        await writeFloor(',
    },
  ],
};
