import type { Mutant } from '../../mutant.ts';

/** Bugs in client sessions, which make a retried command take effect only once. */
export const sessionMutants: readonly Mutant[] = [
  {
    name: 'evicted-session-taken-for-new',
    description: 'A retry in an evicted session is executed as if it were the first attempt.',
    source: 'dissertation 6.3',
    file: 'src/node/sessions/session-table.js',
    edits: [
      {
        find: '        if (session === undefined)\n            return gone(id);\n        this.#touch(session);',
        plant:
          "        if (session === undefined)\n            return { kind: 'execute', command, keep: () => { } };\n        this.#touch(session);",
      },
    ],
  },
  {
    name: 'retry-applied-twice',
    description: 'A retried command is executed again, although its result is stored.',
    source: 'fluree 1839; curvine 676; dissertation 6.3',
    file: 'src/node/sessions/session-table.js',
    edits: [
      { find: 'return this.#repeat(known);', plant: "return { kind: 'execute', command, keep: () => { } };" },
    ],
  },
  {
    name: 'session-lost-with-the-log',
    description:
      'A snapshot omits the session table, so a restored replica refuses commands that the others execute.',
    source: 'dissertation 6.3',
    file: 'src/node/snapshots/snapshot-head.js',
    edits: [
      {
        find: 'yield* inPieces(encodeHead(content));',
        plant: 'yield* inPieces(encodeHead({ ...content, sessions: [] }));',
      },
    ],
  },
  {
    name: 'snapshot-without-session-results',
    description:
      'A snapshot keeps the sessions but omits their results, so a restored replica executes a retry again.',
    source: 'dissertation 6.3',
    testOnly: true,
    file: 'src/node/snapshots/snapshot-head.js',
    edits: [
      {
        find: 'encodeHead(content));',
        plant:
          'encodeHead({ ...content, sessions: content.sessions.map((session) => ({ ...session, results: [] })) }));',
      },
    ],
  },
];
