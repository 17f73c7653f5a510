import type { Mutant } from '../../mutant.ts';

/** Bugs in counting a ReadIndex request toward the quorum of its reads. Each breaks one part of the safety argument. */
export const readRequestMutants: readonly Mutant[] = [
  {
    name: 'request-before-the-own-term',
    description: "A new leader grants a follower's read before it has committed an entry of its own term.",
    source: 'src/raft/reads/read-index.ts, step 1',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: 'state.commitIndex < state.termStartIndex',
        plant: 'state.commitIndex < state.termStartIndex && state.reads.some(({ asker }) => asker === null)',
      },
    ],
  },
  {
    name: 'request-of-another-term',
    description: 'A ReadIndex request confirms the leader whatever its term.',
    source: 'src/raft/reads/read-index.ts, condition a',
    testOnly: true,
    file: 'src/raft/receive.js',
    edits: [
      {
        find: "case 'ReadIndexRequest':\n            if (applyTermRule(context, from, message))",
        plant: "case 'ReadIndexRequest':",
      },
    ],
  },
  {
    name: 'request-covers-later-reads',
    description: 'A ReadIndex response also grants the reads that began after its request was sent.',
    source: 'src/raft/reads/read-index.ts, condition b',
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: 'const { readId, index } = message;',
        plant: 'const { index } = message, readId = { ...message.readId, sequence: state.lastSequence };',
      },
    ],
  },
  {
    name: 'request-of-an-earlier-boot',
    description: 'A response to a ReadIndex request from before a restart grants the reads of the new boot.',
    source: 'src/raft/reads/read-index.ts, condition b',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [{ find: ' || readId.boot !== state.self.boot', plant: '' }],
  },
  {
    name: 'request-confirms-other-reads',
    description: "A follower's ReadIndex request also confirms the other reads that the leader holds.",
    source: 'src/raft/reads/read-index.ts, condition c',
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: 'if (proven || isConfirmedWithRequester(state, read))',
        plant: 'if (proven || state.reads.some((one) => isConfirmedWithRequester(state, one)))',
      },
    ],
  },
  {
    name: 'request-renews-the-lease',
    description: 'A ReadIndex request counts as a promise not to vote.',
    source: 'src/raft/reads/read-index.ts, condition c',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: '    state.reads.push({ readId, asker: from,',
        plant:
          '    if (state.options.clockDriftMaxRatio !== null) progressOf(state, from).promisedUntil = state.now + state.options.electionTimeoutMinMs / 2;\n    state.reads.push({ readId, asker: from,',
      },
    ],
  },
  {
    name: 'request-of-a-learner-counts',
    description: "A learner's ReadIndex request counts in place of a voter's.",
    source: 'src/raft/reads/read-index.ts, condition d',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: '    return isQuorum(currentConfiguration(state), (voter) => {',
        plant:
          '    const { learners, voters } = currentConfiguration(state);\n    if (learners.some((one) => sameMember(one, asker))) asker = voters.find((one) => !sameMember(one, state.self)) ?? asker;\n    return isQuorum(currentConfiguration(state), (voter) => {',
      },
    ],
  },
  {
    name: 'request-of-another-incarnation',
    description: 'The ReadIndex request of a wiped server counts for the voter that had its id.',
    source: 'src/raft/reads/read-index.ts, condition d',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [{ find: 'sameMember(voter, asker)', plant: 'voter.id === asker.id' }],
  },
  {
    name: 'request-in-half-of-a-joint',
    description: 'The leader and a requester need to be a majority only of the incoming voters.',
    source: 'src/raft/reads/read-index.ts, condition d',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [
      {
        find: 'isQuorum(currentConfiguration(state),',
        plant: 'isQuorum({ ...currentConfiguration(state), outgoing: [] },',
      },
    ],
  },
  {
    name: 'request-with-an-earlier-round',
    description: "The other voters of a requester's quorum count with a round from before the request.",
    source: 'src/raft/reads/read-index.ts, step 2',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [{ find: '?? 0) >= round', plant: '?? 0) >= round - 1' }],
  },
  {
    name: 'request-leases-earlier-reads',
    description: 'A request for a lease read allows the lease for the earlier reads that it covers.',
    source: 'src/raft/reads/read-index.ts, step 2',
    testOnly: true,
    file: 'src/raft/reads/read-index.js',
    edits: [{ find: 'covered.every(({ lease }) => lease)', plant: 'last.lease' }],
  },
];
