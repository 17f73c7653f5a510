import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'read-before-it-is-applied',
  description: 'A read is answered once leadership is proven, whatever is applied by then.',
  source: 'hashicorp/raft 603; dissertation 6.4',
  file: 'src/node/requests/read-queue.js',
  edits: [
    {
      find: '        if (appliedIndex >= this.#lowestGranted) {',
      plant: '        if (this.#granted.size > 0) {',
    },
    {
      find: 'filter(({ index }) => index !== null && index <= appliedIndex)',
      plant: 'filter(({ index }) => index !== null)',
    },
  ],
};
