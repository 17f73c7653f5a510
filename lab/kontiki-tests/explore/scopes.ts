import { termAt } from '../../../src/raft/log/log.ts';
import { isJoint, isVoter } from '../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../src/raft/membership/membership.ts';
import type { ReplicaView, Scope } from './scope.ts';

const voters = ['n1', 'n2', 'n3'];
/** Basic Raft: every timeout starts an election, and a leader that has lost its quorum does not step down. */
const basic = { preVote: false, checkQuorum: false };
/** n1 leads term 2, and every replica knows that its no-op, entry 2, is committed. */
const n1Leads = ['timeout n1', 'settle', 'heartbeat n1', 'settle'];

const leads = ({ role }: ReplicaView): boolean => role === 'leader';
const termOf = ({ hardState }: ReplicaView): number => hardState.term;
const hasCommittedInItsTerm = (one: ReplicaView): boolean =>
  leads(one) && one.commitIndex >= one.termStartIndex;
const isInJoint = (one: ReplicaView): boolean => isJoint(currentConfiguration(one));

const elections: Scope = {
  name: 'elections',
  description: 'Candidates compete for the same term, while votes wait for slow disks and a replica crashes.',
  voters,
  options: basic,
  slowDisks: voters,
  preparation: [],
  actors: { timeout: ['n1', 'n3'] },
  lost: ['Heartbeat', 'AppendEntries'],
  budgets: { timeouts: 2, crashes: 1, duplicates: 1, messages: 24 },
  milestones: {
    'two candidates compete for one term': ({ n1, n3 }) =>
      n1.role === 'candidate' && n3.role === 'candidate' && termOf(n1) === termOf(n3),
    'a voter restarts with its vote': ({ n2 }) =>
      n2.self.boot > 1 && n2.hardState.votedFor !== null && n2.lastSequence === 0,
    'two replicas lead different terms': ({ n1, n3 }) => leads(n1) && leads(n3),
  },
  mutants: [
    'vote-for-everybody',
    'vote-before-durable',
    'second-vote-after-restart',
    'votes-of-another-term',
  ],
};

const preVote: Scope = {
  name: 'pre-vote',
  description: 'With the default options, PreVote and CheckQuorum, followers try to replace a leader.',
  voters,
  options: {},
  preparation: [...n1Leads, 'propose n1', 'settle n1 n2', 'lose'],
  lost: ['Heartbeat', 'AppendEntries'],
  budgets: { timeouts: 3, messages: 24 },
  milestones: {
    'two followers ask for pre-votes at once': ({ n2, n3 }) =>
      n2.role === 'pre-candidate' && n3.role === 'pre-candidate',
    'the leader steps down without a quorum': ({ n1 }) => !leads(n1) && termOf(n1) === 2,
    'another leader is elected': ({ n2 }) => leads(n2),
  },
  mutants: ['vote-for-a-shorter-log'],
};

const failover: Scope = {
  name: 'failover',
  description: 'Followers get a false report that the leader is gone, while it serves a read.',
  voters,
  options: {},
  preparation: n1Leads,
  actors: { read: ['n1'] },
  lost: ['Heartbeat term=3', '->n1 AppendEntries'],
  budgets: { suspicions: 2, reads: 1, messages: 24 },
  milestones: {
    'a pre-vote is refused': ({ n2, n3 }) => [...n2.votes, ...n3.votes].some(({ granted }) => !granted),
    'the old leader still leads when another is elected': ({ n1, n2, n3 }) =>
      leads(n1) && (leads(n2) || leads(n3)),
    'the leader serves the read during a pre-vote': ({ n1, n2, n3 }) =>
      n1.readsGranted > 0 && [n2, n3].some(({ role }) => role === 'pre-candidate'),
  },
  mutants: ['read-without-a-round'],
};

const replication: Scope = {
  name: 'replication',
  description:
    'A leader replicates commands to a follower, while their disks are slow and the follower crashes.',
  voters,
  options: basic,
  slowDisks: ['n1', 'n2'],
  preparation: n1Leads,
  actors: { crash: ['n2'] },
  lost: ['->n3'],
  budgets: { commands: 2, heartbeats: 1, crashes: 1, messages: 24 },
  milestones: {
    "a follower stores an entry before the leader's disk does": ({ n1, n2 }) =>
      n2.durable.index > n1.durable.index,
    'both commands are committed after the crash': ({ n1 }) =>
      n1.commitIndex === 4 && n1.progress[0]?.boot === 2,
    'the follower applies a command': ({ n2 }) => n2.appliedIndex > 2,
  },
  mutants: [
    'received-counts-as-durable',
    'old-append-truncates',
    'late-answer-lowers-the-match',
    'commit-goes-back',
    'committed-position-not-committed',
  ],
};

/**
 * Figure 8 (c) of the paper, with three servers. n1 leads term 4, and n3 can still win term 5:
 *
 *     n1   1 2 4
 *     n2   1
 *     n3   1 3
 */
const figure8: Scope = {
  name: 'figure-8',
  description:
    'Figure 8 of the Raft paper: an entry of an old term reaches a majority, and can still be overwritten.',
  voters,
  // One entry per message, so that a follower can receive the old entry without the leader's no-op.
  options: { ...basic, messageBytesMax: 1 },
  preparation: [
    ...['timeout n1', 'deliver n1->n2', 'deliver n2->n1', 'deliver n1->n3 RequestVote', 'lose'],
    ...['timeout n3', 'deliver n3->n2', 'deliver n2->n3', 'deliver n3->n1 RequestVote', 'lose'],
    ...['timeout n1', 'deliver n1->n2', 'deliver n2->n1', 'deliver n1->n3 RequestVote', 'lose n3->n1'],
  ],
  actors: { timeout: ['n3'] },
  lost: ['Heartbeat'],
  budgets: { timeouts: 1, messages: 24 },
  milestones: {
    'the leader knows that a majority holds entry 2/2, and does not commit it': ({ n1 }) =>
      n1.progress[0]?.matchIndex === 2 && n1.commitIndex < 2,
    'entry 2/2 is committed together with the no-op of term 4': ({ n1 }) => hasCommittedInItsTerm(n1),
    'entry 2/2 is overwritten after it was on a majority': ({ n1, n2 }) =>
      n1.progress[0]?.matchIndex === 2 && termAt(n2.log, 2) === 3,
  },
  mutants: ['commit-of-an-old-term', 'previous-entry-not-compared'],
};

const joint: Scope = {
  name: 'joint',
  description:
    'The voters change from n1, n2, n3 to n3, n4, whose majorities can be disjoint, during an election.',
  voters,
  learners: ['n4'],
  options: basic,
  change: { remove: ['n1', 'n2'], promote: ['n4'] },
  preparation: n1Leads,
  lost: ['Heartbeat', 'rejected'],
  budgets: { changes: 1, aborts: 1, timeouts: 1, messages: 24 },
  milestones: {
    'the leader completes the change and steps down': ({ n1 }) => n1.removed,
    'a new leader is elected in the joint configuration': ({ n3 }) => leads(n3) && isInJoint(n3),
    'a new leader commits the new configuration': ({ n3 }) =>
      leads(n3) &&
      !isInJoint(n3) &&
      (n3.configurations.at(-1)?.index ?? 0) > n3.termStartIndex &&
      n3.commitIndex === n3.log.lastIndex,
    'an aborted change returns to the old voters': ({ n1 }) =>
      leads(n1) && n1.commitIndex === 4 && isVoter(currentConfiguration(n1), n1.self),
    'the joint configuration is rolled back': ({ n1 }) => termOf(n1) === 3 && termAt(n1.log, 3) === 3,
  },
  mutants: [
    'change-without-joint',
    'half-of-a-joint',
    'half-is-a-majority',
    'votes-counted-twice',
    'removed-leader-stays',
  ],
};

const snapshot: Scope = {
  name: 'snapshot',
  description: 'A follower installs a snapshot in two chunks on a slow disk, and can crash at any point.',
  voters,
  options: { ...basic, snapshotChunkBytes: 300 },
  slowDisks: ['n3'],
  // n3 misses entry 3, which n1 then compacts. A heartbeat and a probe reveal that n3 needs the snapshot.
  preparation: [
    ...n1Leads,
    ...['propose n1', 'settle n1 n2', 'snapshot n1', 'lose'],
    ...[
      'heartbeat n1',
      'settle n1 n2',
      'deliver n1->n3',
      'deliver n3->n1',
      'deliver n1->n3',
      'deliver n3->n1',
    ],
  ],
  actors: { crash: ['n3'] },
  budgets: { commands: 1, crashes: 1, duplicates: 1, messages: 24 },
  milestones: {
    'the follower installs the snapshot': ({ n3 }) => n3.appliedIndex === 3,
    'the follower restarts from the snapshot before it has compacted its log': ({ n3 }) =>
      n3.self.boot === 2 && n3.snapshot !== null && n3.leader === null && n3.writes.length > 0,
    'the follower stores an entry after the snapshot, without a restart': ({ n3 }) =>
      n3.durable.index === 4 && n3.self.boot === 1,
  },
  mutants: ['late-snapshot-sets-back', 'restored-and-never-sent-more'],
};

const oneRoundWithN2 = ['heartbeat n1', 'deliver n1->n2 Heartbeat', 'deliver n2->n1', 'lose n1->n3'];

const wipedVoter: Scope = {
  name: 'wiped-voter',
  description: 'A voter loses its disk with a committed entry on it, and is readmitted during an election.',
  voters,
  options: basic,
  // Only n1 and n3 hold entry 3, which is still on its way to n2. After five heartbeats the leader regards
  // the old n3 as gone, and adds the new one as a learner.
  preparation: [
    ...n1Leads,
    ...['propose n1', 'settle n1 n3', 'wipe n3'],
    ...Array.from({ length: 5 }, () => oneRoundWithN2).flat(),
    ...['join n3', 'settle n1 n3', 'lose n1->n2 AppendEntries term=2 prev=3/2 entries=none'],
  ],
  lost: ['Heartbeat', 'JoinRequest', 'rejected'],
  budgets: { timeouts: 1, crashes: 1, messages: 24 },
  milestones: {
    'a replica without the committed entry campaigns': ({ n2 }) =>
      n2.role === 'candidate' && n2.log.lastIndex < 3,
    'the wiped replica is readmitted as a voter': ({ n1, n3 }) =>
      n1.change === null && leads(n1) && isVoter(currentConfiguration(n1), n3.self),
    'a new leader is elected in the joint configuration': ({ n2 }) => leads(n2) && isInJoint(n2),
  },
  mutants: ['emptied-member-votes-again'],
};

const reads: Scope = {
  name: 'reads',
  description: 'A linearizable read is requested on any replica while a new leader replaces the old one.',
  voters,
  options: basic,
  // Entry 3 is committed, and n2 holds it without knowing that.
  preparation: [...n1Leads, 'propose n1', 'settle', 'timeout n2'],
  lost: ['n2->n1 Append'],
  budgets: { reads: 1, messages: 24 },
  milestones: {
    'the old leader grants a read': ({ n1 }) => leads(n1) && n1.readsGranted > 0,
    'a read waits on a deposed leader after the new one has committed': ({ n1, n2 }) =>
      leads(n1) && n1.reads.length > 0 && hasCommittedInItsTerm(n2),
    'the new leader grants a read': ({ n2 }) => leads(n2) && n2.readsGranted > 0,
    'a follower is granted a read': ({ n3 }) => n3.readsGranted > 0,
  },
  mutants: ['read-before-the-own-term', 'read-without-a-round'],
};

const followerReads: Scope = {
  name: 'follower-reads',
  description:
    "A follower's requests confirm its reads, while it crashes and a new leader replaces the old one.",
  voters,
  options: basic,
  preparation: [...n1Leads, 'propose n1', 'settle', 'timeout n2'],
  actors: { read: ['n1', 'n3'], propose: ['n1'], crash: ['n3'] },
  // Without heartbeats, only a request can confirm a read. n1 never learns that it is deposed.
  lost: ['Heartbeat', 'n2->n1', 'n1->n2', 'rejected'],
  budgets: { reads: 2, commands: 1, crashes: 1, messages: 24 },
  milestones: {
    "the old leader grants a follower's read": ({ n3 }) => termOf(n3) === 2 && n3.readsGranted > 0,
    'two requests are in flight': ({ n3 }) => n3.asked?.earlier.length === 1,
    'a read is granted after the crash and the election': ({ n3 }) =>
      n3.self.boot === 2 && n3.commitIndex > 3 && termOf(n3) === 3 && n3.readsGranted > 0,
    'a read waits on a deposed leader after the new one has committed': ({ n1, n2 }) =>
      leads(n1) && n1.reads.length > 0 && hasCommittedInItsTerm(n2),
  },
  mutants: [
    'request-before-the-own-term',
    'request-covers-later-reads',
    'request-of-an-earlier-boot',
    'request-confirms-other-reads',
  ],
};

export const scopes: readonly Scope[] = [
  elections,
  preVote,
  failover,
  replication,
  figure8,
  joint,
  snapshot,
  wipedVoter,
  reads,
  followerReads,
];
