import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'retry-applied-twice',
  description: 'The result of a command is kept, and its retry is applied nevertheless.',
  source: 'fluree 1839; curvine 676; dissertation 6.3',
  file: 'src/node/sessions/session-table.js',
  edits: [
    {
      find: 'return this.#repeat(known);',
      plant: "return { kind: 'execute', command, keep: () => { } };",
    },
  ],
};
