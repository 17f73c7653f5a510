import type { Mutant } from '../../mutant.ts';

/** Bugs in voting, election timers and leadership transfer. */
export const electionMutants: readonly Mutant[] = [
  {
    name: 'deaf-replica-deposes-leaders',
    description:
      'A replica that cannot hear the leader campaigns without a pre-vote, and the others adopt its term.',
    source: 'etcd 9241; dissertation 4.2.3 and 9.6',
    file: 'src/raft/election/election.js',
    edits: [
      { find: '    else if (state.options.preVote)\n        requestPreVotes(context);\n', plant: '' },
      {
        find: 'const mustWithholdVote = isHoldingOffVotes(state) || (state.options.checkQuorum && hasRecentLeader(state));',
        plant: 'const mustWithholdVote = false;',
      },
    ],
  },
  {
    name: 'hand-over-without-an-end',
    description: 'A leadership transfer never times out, so the leader refuses proposals forever.',
    source: 'openraft 1805; dissertation 3.10',
    file: 'src/raft/raft.js',
    edits: [
      {
        find: "        if (due(timers.leadershipTransfer))\n            endLeadershipTransfer(this.#context, 'timed-out');\n",
        plant: '        if (due(timers.leadershipTransfer))\n            timers.leadershipTransfer = null;\n',
      },
    ],
  },
  {
    name: 'leads-on-without-a-quorum',
    description: 'A leader does not step down when no quorum acknowledges its heartbeats.',
    source: 'consul 54; dissertation 6.2',
    file: 'src/raft/election/check-quorum.js',
    edits: [
      {
        find: "    becomeFollower(context, state.hardState.term, 'no quorum acknowledged its heartbeats');\n",
        plant: '    context.state.timers.quorum = null;\n',
      },
    ],
  },
  {
    name: 'learner-keeps-its-vote',
    description:
      'A replica that believes it is a learner refuses to vote, even if it has already been promoted.',
    source: 'etcd 10998',
    file: 'src/raft/election/election.js',
    edits: [
      {
        find: '    const { votedFor } = state.hardState;\n    const canVote',
        plant:
          '    if (!isVoter(currentConfiguration(state), state.self))\n        return;\n    const { votedFor } = state.hardState;\n    const canVote',
      },
    ],
  },
  {
    name: 'slow-votes-time-out',
    description: 'An election gets no extra time, so slow disks make every term end before its votes arrive.',
    source: 'Kontiki 0.9.0; paper 5.6',
    file: 'src/raft/election/election.js',
    edits: [
      { find: 'else if (isStoringVote(state))', plant: 'else if (ownVoteIsMissing(state))' },
      { find: 'else if (waitLonger(state))', plant: 'else if (false)' },
    ],
  },
  {
    name: 'failed-terms-keep-their-timeout',
    description:
      'The election timeout never doubles, so a fast candidate keeps abandoning the term of a slow voter.',
    source: 'Kontiki 0.9.0; paper 5.6',
    file: 'src/raft/election/slow-votes.js',
    edits: [{ find: 'const DOUBLINGS_MAX = 3;', plant: 'const DOUBLINGS_MAX = 0;' }],
  },
  {
    name: 'nobody-campaigns',
    description: 'A follower that knows a leader waits an extra minute before it campaigns.',
    source: 'paper 5.2',
    file: 'src/raft/election/election-timer.js',
    edits: [
      {
        find: 'state.timers.election = state.now + waitMs + currentHeadStartMs(state);',
        plant:
          'state.timers.election = state.now + waitMs + currentHeadStartMs(state) + (state.leader === null ? 0 : 60_000);',
      },
    ],
  },
  {
    name: 'pre-vote-heard-as-a-leader',
    description: 'Granting a pre-vote counts as contact with a leader, so the real vote is then refused.',
    source: 'hashicorp/raft 609',
    file: 'src/raft/election/election.js',
    edits: [
      {
        find: "    send(context, from, { kind: 'PreVoteResponse', term, granted });",
        plant:
          "    if (granted)\n        state.leaderHeardAt = state.now;\n    send(context, from, { kind: 'PreVoteResponse', term, granted });",
      },
    ],
  },
  {
    name: 'second-vote-after-restart',
    description: 'A restart discards the stored vote, so a replica can vote twice in one term.',
    source: 'liferaft 1.4.0; paper, figure 2',
    file: 'src/raft/start.js',
    edits: [
      {
        find: '    const hardState = hardStateAtStart(start.recovered, recovered.hardState);',
        plant:
          '    const hardState = { ...hardStateAtStart(start.recovered, recovered.hardState), votedFor: null };',
      },
    ],
  },
  {
    name: 'terms-that-never-meet',
    description:
      "A pre-vote refusal omits the voter's term, so the replica with the best log and the replica with the highest term refuse each other forever.",
    source: 'etcd 8243 and 8501; raft-rs 42',
    file: 'src/raft/election/election.js',
    edits: [
      {
        find: 'const term = granted ? message.term : state.hardState.term;',
        plant: 'const term = granted ? message.term : message.term - 1;',
      },
    ],
  },
  {
    name: 'vote-before-durable',
    description: 'A vote is sent to the candidate before it is durable.',
    source: 'sofa-jraft 1245; paper, figure 2',
    file: 'src/raft/log/durability-rules.js',
    edits: [{ find: '    return (term === hardState.term &&', plant: '    return (true ||' }],
  },
  {
    name: 'vote-for-a-shorter-log',
    description: "A replica votes without checking that the candidate's log is up to date.",
    source: 'paper 5.4.1',
    file: 'src/raft/election/election.js',
    edits: [
      { find: 'return isUpToDate(log, index, term) && isPastMissing(', plant: 'return isPastMissing(' },
    ],
  },
  {
    name: 'vote-for-everybody',
    description: 'A replica votes for every candidate of a term, not only the first.',
    source: 'liferaft 1.4.0; paper 5.2',
    file: 'src/raft/election/election.js',
    edits: [
      {
        find: 'const canVote = votedFor === null || sameMember(votedFor, from);',
        plant: 'const canVote = true;',
      },
    ],
  },
  {
    name: 'votes-counted-twice',
    description: 'A duplicated vote response counts as two votes.',
    source: 'liferaft 1.4.0',
    file: 'src/raft/election/election.js',
    edits: [
      {
        find: '    if (state.votes.some(({ member }) => sameMember(member, from)))\n        return;\n',
        plant: '',
      },
      {
        find: 'const won = isQuorum(currentConfiguration(state), (voter) => state.votes.some((vote) => vote.granted && sameMember(vote.member, voter)));',
        plant:
          'const won = state.votes.filter((vote) => vote.granted).length * 2 > currentConfiguration(state).voters.length;',
      },
    ],
  },
  {
    name: 'votes-of-another-term',
    description: 'Vote responses from an earlier term count towards the current election.',
    source: 'Xraft 33',
    file: 'src/raft/receive.js',
    edits: [
      {
        find: '            if (applyTermRule(context, from, message))\n                handleVoteResponse(',
        plant: '            if (true)\n                handleVoteResponse(',
      },
    ],
  },
  {
    name: 'group-never-wakes',
    description: 'A quiescent follower never wakes, so it does not campaign when its leader crashes.',
    source: 'written for the tests of quiescence',
    testOnly: true,
    file: 'src/raft/quiescence.js',
    edits: [
      {
        find: '    if (!state.rests)\n        return;',
        plant: "    if (!state.rests || state.role !== 'leader')\n        return;",
      },
    ],
  },
];
