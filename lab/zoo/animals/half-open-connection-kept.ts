import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'half-open-connection-kept',
  description:
    'A connection whose other side is gone without a word is kept for good, and all that is sent goes there.',
  source: 'a machine that lost its power; TCP, which finds out after a quarter of an hour',
  instrument: 'processes',
  file: 'src/transport/tcp/keep-alive.js',
  edits: [
    {
      find: '        if (this.#unanswered >= SILENT_TICKS_MAX) {',
      plant: '        if (false) {',
    },
  ],
};
