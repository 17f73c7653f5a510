import type { Mutant } from '../../mutant.ts';

/** Bugs in membership changes, joint consensus and member identity. */
export const membershipMutants: readonly Mutant[] = [
  {
    name: 'change-called-done-too-early',
    description: 'A membership change is reported as complete after its first step.',
    source: 'found by review of Kontiki',
    file: 'src/node/membership/membership-requests.js',
    edits: [
      {
        find: '            this.#reportProgress(this.#running.get(keyOf(event.changeId)), event.progress);\n',
        plant: "            this.#onEnded(event.changeId, 'completed', 'soon');\n",
      },
    ],
  },
  {
    name: 'change-refused-and-made',
    description: 'A membership change takes effect but is reported as refused.',
    source: 'found by review of Kontiki',
    file: 'src/node/membership/membership-requests.js',
    edits: [
      {
        find: '            pending?.succeed(configuration);\n',
        plant: "            pending?.fail(new MembershipRefused('retired', 'never comes back'));\n",
      },
    ],
  },
  {
    name: 'change-without-joint',
    description: 'Several voters change in one step, without a joint configuration.',
    source: 'Ongaro, raft-dev 2015; dissertation 4.1, figure 4.2',
    file: 'src/raft/membership/membership-plan.js',
    edits: [
      {
        find: '        needsJoint: !sameMembers(configuration.voters, target.voters),',
        plant: '        needsJoint: false,',
      },
    ],
  },
  {
    name: 'emptied-member-votes-again',
    description: 'A replica whose disk was wiped is treated as the same member as before.',
    source: 'RethinkDB 2.2.3; etcd 20269',
    file: 'src/raft/identity.js',
    edits: [{ find: 'a.id === b.id && a.incarnation === b.incarnation', plant: 'a.id === b.id' }],
  },
  {
    name: 'half-of-a-joint',
    description: 'Quorums of a joint configuration consider only the incoming voters.',
    source: 'async-raft 6c0ccaf3; dissertation 4.3',
    file: 'src/raft/membership/quorum.js',
    edits: [{ find: '    return incoming < outgoing ? incoming : outgoing;', plant: '    return incoming;' }],
  },
  {
    name: 'heard-after-a-pause',
    description: 'A leader regards every member as in contact, including members that have crashed.',
    source: 'found by review of Kontiki',
    file: 'src/raft/replication/presence.js',
    edits: [
      {
        find: 'return contactAt !== null && state.now - contactAt < state.options.electionTimeoutMinMs;',
        plant: 'return true;',
      },
    ],
  },
  {
    name: 'learners-count',
    description: 'Learners count towards quorums.',
    source: 'async-raft beb0302b and d882e743',
    file: 'src/raft/membership/quorum.js',
    edits: [
      {
        find: 'majorityValue(configuration.voters, reached)',
        plant: 'majorityValue([...configuration.voters, ...configuration.learners], reached)',
      },
    ],
  },
  {
    name: 'moved-member-never-corrected',
    description: 'A leader ignores the new address that a member announces, and keeps using the old one.',
    source: 'found by review of Kontiki',
    file: 'src/raft/membership/newcomers.js',
    edits: [{ find: '        moveMember(context, from, request.address);\n', plant: '        ;\n' }],
  },
  {
    name: 'newcomer-called-removed',
    description:
      'A replica that is no longer listed concludes that it was removed, without confirmation from a leader.',
    source: 'found by review of Kontiki',
    file: 'src/node/membership/joining.js',
    edits: [
      {
        find: "(message.answer === 'waiting-for-operator' && wasRemoved(this.#state) && !this.#wasJustAdded())",
        plant: '(wasRemoved(this.#state))',
      },
    ],
  },
  {
    name: 'removed-leader-stays',
    description: 'A leader does not step down after it has been removed from the voters.',
    source: 'etcd 11038; raft-rs 584',
    file: 'src/raft/membership/active-change.js',
    edits: [
      {
        find: '    if (isVoter(configuration, state.self))\n        return;\n    sendHeartbeats',
        plant: '    return;\n    sendHeartbeats',
      },
    ],
  },
];
