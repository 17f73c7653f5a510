import type { Mutant } from '../../mutant.ts';

/** Bugs of hosts: in keeping groups apart, in removing and recreating them, and in quiescence. */
export const hostMutants: readonly Mutant[] = [
  {
    name: 'unreadable-snapshot-fails-all-groups',
    description: 'A group that cannot read its snapshots makes all groups of its host reopen the storage.',
    source: 'found by review of Kontiki',
    file: 'src/host/group-storage.js',
    edits: [{ find: 'await instance.registry.probe();', plant: 'instance.fail(error);' }],
  },
  {
    name: 'closed-group-disconnects-the-others',
    description: 'Closing a group makes its host forget the peers that the other groups still need.',
    source: 'docs/reference/groups.md',
    file: 'src/host/shared-endpoint.js',
    edits: [
      {
        find: 'if (this.#peers.set(group, []))',
        plant: 'this.#transport.setPeers([]);\nif (this.#peers.set(group, []))',
      },
    ],
  },
  {
    name: 'closing-leader-cannot-be-reopened',
    description: 'A host refuses to open a group whose closed node is still transferring its leadership.',
    source: 'found by fuzzing Kontiki',
    file: 'src/node/raft-node.js',
    edits: [{ find: 'hostingOf(this.#options)?.onClosing();', plant: '' }],
  },
  {
    name: 'removed-group-keeps-its-files',
    description: 'A host keeps the snapshots of a removed group for ever.',
    source: 'found by review of Kontiki',
    file: 'src/storage/disk/file-storage-instance.js',
    edits: [{ find: 'await this.#removeSnapshots(group);', plant: '' }],
  },
  {
    name: 'removed-groups-pile-up',
    description: 'A host keeps the term, vote and compaction point of every group that it has removed.',
    source: 'found by review of Kontiki',
    file: 'src/storage/disk/file-storage-instance.js',
    edits: [{ find: 'blocksGone.then(erase);', plant: '' }],
  },
  {
    name: 'hosted-session-expires-early',
    description:
      'A hosted leader records idle time after the command that ended it, so the session expires early.',
    source: 'found by review of Kontiki',
    file: 'src/node/sessions/session-stamps.js',
    edits: [{ find: '0 : this.#recordUpTo(this.#estimate());', plant: '0 : this.#estimate();' }],
  },
  {
    name: 'interrupted-removal-is-not-resumed',
    description: 'A host that restarts does not finish deleting the groups that it had removed.',
    source: 'docs/reference/groups.md',
    file: 'src/host/shared-storage.js',
    edits: [{ find: '(record) => !isDone(record)', plant: '() => false' }],
  },
  {
    name: 'recreated-group-gets-its-old-log',
    description: 'A removal leaves the log of the group in use, so a new group of that name starts with it.',
    source: 'docs/reference/groups.md',
    file: 'src/host/shared-storage.js',
    edits: [{ find: '...(live === null ? [] : [live]), ', plant: '' }],
  },
  {
    name: 'recreated-group-gets-its-old-identity',
    description:
      'A replica that was removed from its host returns with an empty log and its old incarnation.',
    source: 'docs/internals/identity.md',
    file: 'src/host/group-storage.js',
    edits: [
      {
        find: '...fields,',
        plant: '...fields, incarnation: null,',
      },
    ],
  },
  {
    name: 'idle-session-keeps-group-awake',
    description: 'The leader of a hosted group keeps appending timestamps for as long as a session is open.',
    source: 'found by review of Kontiki',
    file: 'src/node/sessions/session-stamps.js',
    edits: [{ find: 'if (!this.#defers || ', plant: 'if (true || ' }],
  },
  {
    name: 'overdue-group-loses-its-work',
    description:
      'A replica on a busy host forgets the entries and reads that it has postponed for its heartbeats.',
    source: 'docs/reference/groups.md',
    file: 'src/node/runtime/replica.js',
    edits: [{ find: 'this.#postponed.push(effect);', plant: ';' }],
  },
  {
    name: 'idle-leader-never-quiesces',
    description: 'The leader of an idle group keeps sending its own heartbeats.',
    source: 'docs/internals/decisions/0020',
    file: 'src/host/quiescence-coordinator.js',
    edits: [{ find: 'replica.rest();', plant: ';' }],
  },
  {
    name: 'quiescent-follower-never-wakes',
    description:
      "A quiescent follower does not notice that its leader's host has stopped sending heartbeats.",
    source: 'docs/internals/decisions/0020',
    file: 'src/host/quiescence-coordinator.js',
    edits: [{ find: ' || this.#isAnyHostLate(intervalMs)', plant: '' }],
  },
  {
    name: 'reopened-group-leaks-a-timer',
    description: 'A host starts one more timer for its heartbeats each time a group is opened.',
    source: 'docs/reference/groups.md',
    file: 'src/host/quiescence-coordinator.js',
    edits: [
      {
        find: 'new Timer(clock)',
        plant:
          '{ start(ms, run) { this.last = clock.setTimer(ms, run); }, stop() { if (this.last) clock.clearTimer(this.last); } }',
      },
    ],
  },
  {
    name: 'sole-voter-steps-down-after-waking',
    description: 'The only voter of a group waits for acknowledgements when it wakes, and then steps down.',
    source: 'found by fuzzing Kontiki',
    file: 'src/raft/quiescence.js',
    edits: [
      { find: 'updateQuorumTimer(state);', plant: 'timers.quorum = now + options.electionTimeoutMinMs;' },
    ],
  },
];
