import type { Mutant } from '../../mutant.ts';

const source = 'written for the tests of fast failover';

/** Bugs in the reaction to a report that the leader's process is gone. */
export const failoverMutants: readonly Mutant[] = [
  {
    name: 'failover-takes-back-a-promise',
    description:
      'A follower without leases promises the leader not to vote, but votes when it is reported gone.',
    source: 'a prototype of fast failover; dissertation 6.4.1',
    file: 'src/raft/replication/responses.js',
    edits: [{ find: '    if (failsOverFast(state.options))\n        return 0;\n', plant: '' }],
  },
  {
    name: 'failover-despite-leases',
    description: 'A follower with leases acts on a report that the leader is gone.',
    source: 'dissertation 6.4.1',
    file: 'src/raft/election/failover.js',
    edits: [{ find: '!failsOverFast(state.options) ||', plant: '!state.options.fastFailover ||' }],
  },
  {
    name: 'failover-on-one-report',
    description: 'A follower whose leader is reported gone campaigns as if the leader had asked it to.',
    source: 'dissertation 4.2.3 and 9.6',
    file: 'src/raft/election/failover.js',
    edits: [
      {
        find: 'import { repeatRefusedPreVotes,',
        plant: 'import { campaignByTransfer, repeatRefusedPreVotes,',
      },
      { find: "requestPreVotes(context, 'the conn", plant: "campaignByTransfer(context, 'the conn" },
    ],
  },
  {
    name: 'failover-forgets-an-earlier-promise',
    description: 'A report lets a replica vote just after a restart, although it may have promised not to.',
    source: 'dissertation 6.4.1',
    testOnly: true,
    file: 'src/raft/election/failover.js',
    edits: [
      {
        find: '    if (!failsOverFast(state.options) ||',
        plant: '    state.silentUntil = state.now;\n    if (!failsOverFast(state.options) ||',
      },
    ],
  },
  {
    name: 'failover-refusal-sticks',
    description: 'A pre-vote that was refused before the voter had its own report stays refused.',
    source: 'a prototype of fast failover',
    testOnly: true,
    file: 'src/raft/election/election.js',
    edits: [{ find: '    state.votes = state.votes.filter(({ granted }) => granted);\n', plant: '' }],
  },
  {
    name: 'failover-misses-hosted-groups',
    description: 'A host does not pass the report of a lost peer on to its groups.',
    source,
    testOnly: true,
    file: 'src/host/shared-endpoint.js',
    edits: [{ find: 'this.#groups.get(group)?.peerLost?.(peer);', plant: ';' }],
  },
  {
    name: 'failover-waits-for-the-backoff',
    description: 'The TCP transport waits for its reconnect backoff before it checks whether a peer is gone.',
    source,
    testOnly: true,
    file: 'src/transport/tcp/link.js',
    edits: [
      { find: 'this.#isSuspected && wasReady;', plant: 'false;' },
      { find: 'if (!this.#closed && !this.#data)', plant: 'if (false)' },
    ],
  },
];
