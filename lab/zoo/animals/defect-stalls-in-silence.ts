import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'defect-stalls-in-silence',
  description: 'A state machine that throws is applied to no more, and nobody is told.',
  source: 'sofa-jraft 1246',
  file: 'src/node/applier.js',
  edits: [
    {
      find: '        const outcome = this.#applyFrom(entries, 0);\n',
      plant:
        '        let outcome;\n        try {\n            outcome = this.#applyFrom(entries, 0);\n        }\n        catch {\n            outcome = new Promise(() => { });\n        }\n',
    },
  ],
};
