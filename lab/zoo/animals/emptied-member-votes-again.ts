import type { Mutant } from '../mutant.ts';

export const mutant: Mutant = {
  name: 'emptied-member-votes-again',
  description: 'A member whose disk was emptied counts as the one that it was.',
  source: 'RethinkDB 2.2.3; etcd 20269',
  file: 'src/raft/identity.js',
  edits: [{ find: 'a.id === b.id && a.incarnation === b.incarnation', plant: 'a.id === b.id' }],
};
