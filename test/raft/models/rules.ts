/**
 * The rules of the paper (figures 2 and 13, section 5) and of the dissertation (chapters 4 and 6, section
 * 9.6), one sentence each. A `Divergence` names the rule that the core broke.
 */
export const rules = {
  currentTerm:
    '5.1: the term never decreases, and increases only to a received term, or by one for a campaign',
  carryTerm: '5.1: every message carries the current term of its sender',
  campaign: '5.2: only a voter that is not the leader campaigns, in the next term, and it votes for itself',
  preVote: '9.6: a campaign starts only after a quorum has granted pre-votes',
  grantPreVote:
    '9.6: a pre-vote is granted only for a later term and an up-to-date log, and not during a vote hold-off',
  oneVote: '5.2: a server votes at most once per term, and only for a candidate that requested the vote',
  upToDate: '5.4.1: a server votes only for a candidate whose log is at least as up to date as its own',
  promise:
    '4.2.3: a server supports no other candidate during the vote hold-off that it reported to a leader',
  votePersisted: 'figure 2: a vote is durable before it is sent or counted',
  win: '5.2: a candidate wins only with the votes of a quorum of the voters in its configuration',
  noop: '6.4: a leader begins its term with a no-op entry',
  appendOnly: '5.3: a leader appends only entries of its own term, and never changes earlier entries',
  consistency: '5.3: a follower accepts entries only if its log contains the preceding entry',
  conflict:
    '5.3: a follower deletes only a conflicting entry and those after it, and appends the missing entries',
  otherwise: "figure 2: a follower's log changes only through the leader's entries and snapshots",
  commitForward: 'figure 2: the commit index never decreases',
  commitQuorum: '5.3: an entry is committed only once it is durable on a quorum of the current configuration',
  commitOwnTerm: '5.4.2: a leader commits by counting replicas only for entries of its own term',
  commitFollow:
    "5.3: a follower commits only up to the leader's commit index, and only entries verified to match",
  apply: 'figure 2: only committed entries are applied',
  sendOwnLog: '5.3: a leader sends entries from its own log, with the index and term of the preceding entry',
  sendCommit: 'figure 2: a leader never sends a commit index above its own',
  heartbeatCommit: "5.3: a heartbeat never carries a commit index above the receiver's matchIndex",
  askForVotes:
    '5.2: a candidate requests votes with its own last index and term, after its own vote is durable',
  acknowledge: 'figure 2: acknowledged entries are durable and match the log of the current leader',
  inForce: '4.1: the latest configuration in the log is in effect, whether or not it is committed',
  ownTermFirst:
    '4.1 (Ongaro 2015): a leader changes the membership only after committing an entry of its own term',
  oneChange: '4.3: no change starts before the previous one is committed, except to abort that one',
  jointPath: '4.3: every change of the voters goes through a joint configuration',
  retired: 'identity: a replaced incarnation never becomes a member again',
  leave: '4.2.2: a leader steps down once a configuration in which it is not a voter is committed',
  snapshot:
    '5.1: a snapshot covers only applied entries, and has the configuration in effect at its last index',
  compact: '5.1: only entries covered by a durable snapshot are compacted',
  install: "5.3 (figure 5.3): a snapshot replaces the log only if the log lacks the snapshot's last entry",
  sendSnapshot: '5.3 (figure 5.3): a leader sends only a snapshot that it has stored',
  transfer: '3.10: a leader transfers leadership only to a voter that has its entire log',
  waive:
    '3.10: only a candidate that received TimeoutNow from the previous leader overrides the vote hold-off',
  askLeader: '6.4: a non-leader sends ReadIndex requests only to its current leader',
  readIndex:
    '6.4: a leader answers a ReadIndex request with its commit index, after an entry of its term is committed and each member of a quorum has sent the request or acknowledged a heartbeat round sent after it',
  identity: 'identity: a message addressed to another incarnation or cluster changes nothing',
} as const;

export type Rule = keyof typeof rules;

export class Divergence extends Error {
  readonly rule: Rule;

  constructor(rule: Rule, serverName: string, description: string) {
    super(`rule "${rules[rule]}": ${serverName} ${description}`);
    this.name = 'Divergence';
    this.rule = rule;
  }
}

export function diverge(rule: Rule, { name }: { readonly name: string }, description: string): never {
  throw new Divergence(rule, name, description);
}
