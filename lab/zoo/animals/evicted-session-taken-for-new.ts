import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'evicted-session-taken-for-new',
  description: 'A retry in a session that was evicted runs as if it were the first attempt.',
  source: 'dissertation 6.3',
  file: 'src/node/sessions/session-table.js',
  edits: [
    {
      find: '        if (session === undefined)\n            return gone(id);\n        this.#touch(session);',
      plant:
        "        if (session === undefined)\n            return { kind: 'execute', command, keep: () => { } };\n        this.#touch(session);",
    },
  ],
};
