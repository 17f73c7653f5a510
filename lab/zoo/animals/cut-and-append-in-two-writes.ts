import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'cut-and-append-in-two-writes',
  description: 'What is replaced is deleted first, and what replaces it is written afterwards.',
  source: 'async-raft 9540c904',
  instrument: 'certify',
  file: 'src/storage/disk/log/group-log.js',
  edits: [
    {
      find: '    write(request) {',
      plant:
        '    async write(request) {\n        if (request.cutFrom !== undefined && request.entries.length > 0) {\n            const { writeId, entries } = request;\n            await this.write({ ...request, entries: [] });\n            return this.write({ writeId, entries });\n        }',
    },
  ],
};
