import type { Mutant } from '../../mutant.ts';

/** Bugs in taking, transferring and restoring snapshots. */
export const snapshotMutants: readonly Mutant[] = [
  {
    name: 'late-snapshot-sets-back',
    description: 'A delayed snapshot replaces a newer state.',
    source: 'hashicorp/raft, installSnapshot; async-raft eed681d5',
    file: 'src/raft/replication/snapshot-receive.js',
    edits: [
      {
        find: '    if (snapshot.index <= state.settledIndex) {\n',
        plant: '    if (snapshot.index < state.log.floorIndex) {\n',
      },
      {
        find: '    if (index <= state.settledIndex) {\n        assertNoCommittedConflict(state, snapshot);\n        return;\n    }\n',
        plant: '',
      },
      {
        find: '    return snapshot.index <= settledIndex;',
        plant: '    return snapshot.index <= 0 && settledIndex >= 0;',
      },
      { find: '    if (index > state.appliedIndex) {\n', plant: '    {\n' },
    ],
  },
  {
    name: 'membership-of-tomorrow',
    description: 'A snapshot records the latest configuration in the log, not the one in force at its index.',
    source: 'openraft 1808; async-raft 133',
    file: 'src/raft/membership/membership.js',
    edits: [
      { find: '        if (one.index > index)\n            break;\n        found', plant: '        found' },
    ],
  },
  {
    name: 'restored-and-never-sent-more',
    description: 'A leader sends no more entries to a follower that has installed a snapshot.',
    source: 'dgraph 2707; nebula 1769',
    file: 'src/raft/replication/snapshot-transfer.js',
    edits: [
      {
        find: '    becomeReplicate(context.state, progress, verifiedIndex);\n    progress.recoveringAt',
        plant: '    progress.recoveringAt',
      },
    ],
  },
  {
    name: 'snapshot-of-tomorrow',
    description: 'The same bug as membership-of-tomorrow, under a second name.',
    source: 'openraft 1808; async-raft 133; canonical/raft 250',
    file: 'src/raft/membership/membership.js',
    edits: [
      {
        find: '        if (one.index > index)\n            break;\n        found = one.configuration;',
        plant: '        found = one.configuration;',
      },
    ],
  },
  {
    name: 'snapshot-without-a-key',
    description: 'A state machine loses one of its keys when it is restored from a snapshot.',
    source: 'a common mistake in state machines',
    file: 'lab/worlds/workload/kv-snapshot.js',
    edits: [
      {
        find: '    return { appliedIndex, high, low, values };',
        plant: '    return { appliedIndex, high, low, values: values.slice(1) };',
      },
    ],
  },
  {
    name: 'slice-skips-an-entry',
    description: 'A replica that yields in the middle of a batch continues one entry too late.',
    source: 'a common mistake',
    file: 'src/node/apply/applier.js',
    edits: [
      {
        find: 'this.#applyWhen(entries, position, (resume) => this.#slices.later(resume))',
        plant: 'this.#applyWhen(entries, position + 1, (resume) => this.#slices.later(resume))',
      },
    ],
  },
  {
    name: 'snapshot-of-another-group',
    description: 'All groups that share a storage use the same snapshot store.',
    source: 'written for the tests of multi-group hosts',
    testOnly: true,
    file: 'src/host/group-instance.js',
    edits: [{ find: '.snapshots(this.#record.log);', plant: ".snapshots('default');" }],
  },
];
