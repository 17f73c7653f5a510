import type { Mutant } from '../../mutant.ts';

/** Bugs that show only during a deploy. */
export const deployMutants: readonly Mutant[] = [
  {
    name: 'activation-drops-time',
    description: 'An activation restarts the count of elapsed time, so pending delays are late.',
    source: 'docs/reference/state-machines.md: what timers guarantee',
    file: 'src/node/time/time-keeper.js',
    edits: [{ find: '!isOfActivation(entry)', plant: 'true' }],
  },
  {
    name: 'old-follower-refuses-a-query',
    description: "A client passes on a follower's `unknown-query`, although the leader has the query.",
    source: 'docs/reference/definitions.md: a new query',
    // About 2% of the scenarios of a general campaign have new clients.
    testOnly: true,
    file: 'src/client/unknown-query.js',
    edits: [{ find: 'leader === null || leader === link', plant: 'true' }],
  },
];
