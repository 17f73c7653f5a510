import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'two-processes-on-one-directory',
  description:
    'Nothing keeps a second process from a directory that is in use: both write, and each is right.',
  source: 'a program that its supervisor starts twice',
  instrument: 'processes',
  file: 'src/platform/node-lock.js',
  edits: [
    {
      find: 'export async function lock(directory, { unchanged = false } = {}) {',
      plant:
        'export async function lock(directory, { unchanged = false } = {}) {\n    return { release: async () => {} };',
    },
  ],
};
