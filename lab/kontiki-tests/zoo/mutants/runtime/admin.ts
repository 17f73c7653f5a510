import type { Mutant } from '../../mutant.ts';

/** Bugs in the admin API. Only a workload with `calls.admin` reaches them. */
export const adminMutants: readonly Mutant[] = [
  {
    name: 'admin-backup-is-stale',
    description: 'A linearizable backup is taken without first catching up with the leader.',
    source: 'dissertation 6.4',
    file: 'src/node/admin/group-operations.js',
    edits: [{ find: 'await catchUp(target.parts, call)', plant: '0' }],
  },
  {
    name: 'admin-right-of-any-certificate',
    description: 'Any trusted certificate is accepted for admin calls.',
    source: 'a common mistake',
    file: 'src/node/admin/admin-service.js',
    edits: [{ find: 'adminProblem === null ?', plant: 'true ?' }],
  },
  {
    name: 'admin-retry-forgets-its-success',
    description: 'A retried membership change is refused, because its first attempt has already made it.',
    source: 'dissertation 6.3',
    file: 'src/node/admin/membership-operations.js',
    edits: [{ find: 'hasTakenEffect(change, before, now)', plant: 'false' }],
  },
  {
    name: 'admin-lost-answer-means-no-effect',
    description: 'A change whose answer was lost is treated as if it had never been sent.',
    source: 'dissertation 6.3',
    file: 'src/client/admin/group-caller.js',
    edits: [{ find: 'return isSent;', plant: 'return false;' }],
  },
  {
    name: 'admin-accepts-mixed-endpoints',
    description: 'An admin client whose endpoints lead to different clusters changes one of them.',
    source: 'found by review of Kontiki',
    file: 'src/client/admin/targets.js',
    edits: [{ find: 'targets.length < 2 || allowUnrelatedHosts', plant: 'true' }],
  },
];
