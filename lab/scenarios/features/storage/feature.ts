import type { Feature } from '../contract.ts';
import { generateBusyStorage } from './generate.ts';

/** Scenarios that reach the rare paths of the storage. They use only the settings of other features. */
export const storageFeature: Feature = {
  name: 'storage',
  generateAlone: generateBusyStorage,
  situations: {
    'src/storage/disk/log/batch.js': {
      'several groups of a batch are compressed at once': [
        'this.packing = Promise.all(',
        'this.packing !== null',
      ],
    },
    'src/storage/disk/snapshots/snapshot-room.js': {
      'a snapshot has no room on the disk': 'function noRoom(',
    },
    'src/storage/disk/format/block.js': {
      'a compressed block is read': 'return compressor.decompress(',
    },
    'src/storage/disk/backends/files.js': {
      'a commit preallocates zeros': 'segment.zeroedTo = end + ahead;',
      'a segment is deleted during a read': ['segment.isDropped = true;', 'segment.reads.size > 0'],
    },
  },
};
