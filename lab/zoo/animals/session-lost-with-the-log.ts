import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'session-lost-with-the-log',
  description: 'A snapshot does not hold what clients were answered, so a retry is refused.',
  source: 'dissertation 6.3',
  file: 'src/node/sessions/snapshot-head.js',
  edits: [
    {
      find: 'yield* inPieces(encodeHead(content));',
      plant: 'yield* inPieces(encodeHead({ ...content, sessions: [] }));',
    },
  ],
};
