import type { Mutant } from '../../mutant.ts';

const common = { source: 'docs/reference/groups.md', testOnly: true } as const;

/** Bugs in moving groups between hosts. The scenarios of `generatePlacement` detect them, which are too small a share of the fuzzer's for `npm run zoo`. */
export const placementMutants: readonly Mutant[] = [
  {
    ...common,
    name: 'outdated-proof-deletes-a-copy',
    description:
      'A host deletes a copy on a delayed request, although another operator has made it a member since.',
    file: 'src/host/placed-groups.js',
    edits: [
      { find: 'indexOfConfiguration(configuration) > indexOfConfiguration(committed)', plant: 'false' },
    ],
  },
  {
    ...common,
    name: 'uncommitted-removal-deletes-a-copy',
    description: "An operation deletes a copy as soon as the leader's latest configuration does not list it.",
    file: 'src/client/hosts/layout.js',
    edits: [{ find: 'leader?.isCommitted === true && !leader.isChanging', plant: 'leader !== null' }],
  },
  {
    ...common,
    name: 'moved-group-is-bootstrapped-again',
    description: 'A host that restarts bootstraps an initial group that has moved to other hosts.',
    file: 'src/host/placed-groups.js',
    edits: [
      { find: '!instance.registry.wasRemoved(group)', plant: 'true' },
      // The announcements of the group's new hosts are a second defense, which would hide the bug.
      { find: 'if (initial !== undefined) {', plant: 'if (false) {' },
    ],
  },
  {
    ...common,
    name: 'interrupted-move-leaves-its-learner',
    description: 'An operation mistakes the learner of an interrupted move for one that is meant to stay.',
    file: 'src/client/hosts/layout.js',
    edits: [{ find: 'return metadata?.[REPLACES] !== undefined;', plant: 'return false;' }],
  },
  {
    ...common,
    name: 'readmitted-learner-loses-its-mark',
    description:
      'The learner of an unfinished move stays for ever if it is readmitted after losing its disk.',
    source: 'found by simulating Kontiki',
    file: 'src/raft/membership/newcomers.js',
    edits: [{ find: 'sameIdMembers[0]?.metadata?.[REPLACES]', plant: 'undefined' }],
  },
  {
    ...common,
    name: 'move-ignores-other-operators',
    description:
      'The steps of an operation change a group without checking that it is still as they planned.',
    file: 'src/host/host-operations.js',
    edits: [{ find: '        expected,\n', plant: '' }],
  },
  {
    ...common,
    name: 'drain-ignores-other-drains',
    description: 'A drain counts a voter whose host another operator has been told to stop.',
    file: 'src/client/hosts/leader-plan.js',
    edits: [{ find: 'health.hasHealthyQuorum(host, ...stopping)', plant: 'health.hasHealthyQuorum(host)' }],
  },
  {
    ...common,
    name: 'drained-host-is-refilled',
    description: 'A drain of the replicas leaves no mark on its host, which then gets new ones.',
    file: 'src/client/hosts/drain.js',
    edits: [{ find: 'marks !== undefined && !isBlocked', plant: 'false' }],
  },
  {
    ...common,
    name: 'placement-ignores-zones',
    description: 'Placement leaves several voters of a group in one zone although another zone has none.',
    file: 'src/client/hosts/member-plan.js',
    edits: [{ find: 'this.#layout.up.get(host)?.zone', plant: 'undefined' }],
  },
];
