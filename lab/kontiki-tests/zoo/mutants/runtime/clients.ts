import type { Mutant } from '../../mutant.ts';

/** Bugs in `kontiki/client` and in the replicas' side of its protocol. */
export const clientMutants: readonly Mutant[] = [
  {
    name: 'local-read-goes-backwards',
    description:
      "A replica answers a client's local read from an earlier state than the client has already seen.",
    source: 'dissertation 6.4.1',
    file: 'src/node/reads/read-queue.js',
    edits: [{ find: 'if (appliedIndex < appliedIndexMin) {', plant: 'if (false) {' }],
  },
  {
    name: 'long-query-is-resent',
    description: 'A client resends a long query to the next leader while the former one may be running it.',
    source: 'release 0.2.0 of Kontiki',
    file: 'src/client/read-call.js',
    edits: [{ find: "link.notice.longQueries === 'none'", plant: 'true' }],
  },
];
