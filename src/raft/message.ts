import type { ClusterId, GroupId, NodeId, ReplicaId, RequestId } from './identity.ts';
import type { Entry, Index, Term } from './log/entry.ts';
import type { CommandProposal, ProposalBound } from './log/proposal.ts';
import type { SnapshotMeta } from './log/snapshot.ts';
import type { Metadata } from './membership/configuration.ts';

/** A message between two replicas, with its sender, recipient, cluster and group. */
export interface Envelope {
  /** The sender's cluster id, or null if the sender has not bootstrapped or joined a cluster yet. */
  readonly clusterId: ClusterId | null;
  readonly group: GroupId;
  readonly from: ReplicaId;
  /**
   * The recipient. `incarnation`, the id of its storage, is null if the sender does not know it, which
   * happens only during bootstrap and joining.
   */
  readonly to: { readonly id: NodeId; readonly incarnation: string | null };
  readonly message: Message;
}

export type Message =
  | RaftMessage
  | JoinRequest
  | JoinAnswer
  | BootstrapQuery
  | BootstrapAnswer
  | RepairRequest
  | RepairAnswer
  | ProposeRequest
  | ProposeAnswer
  | HostWord;

/** A Raft protocol message. These messages are handled by the core, and each carries a term. */
export type RaftMessage =
  | RequestPreVote
  | PreVoteResponse
  | RequestVote
  | VoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | InstallSnapshotResponse
  | TimeoutNow
  | ReadIndexRequest
  | ReadIndexResponse;

/**
 * Asks whether the receiver would vote for the sender in `term`. Neither side persists anything (dissertation
 * 9.6).
 */
export interface RequestPreVote {
  readonly kind: 'RequestPreVote';
  /** The term in which the sender would campaign: its current term plus one. */
  readonly term: Term;
  readonly lastLogIndex: Index;
  readonly lastLogTerm: Term;
}

export interface PreVoteResponse {
  readonly kind: 'PreVoteResponse';
  /** The requested term if the pre-vote is granted, or the responder's current term if it is refused. */
  readonly term: Term;
  readonly granted: boolean;
}

/**
 * A candidate's request for a vote. It is sent only after the candidate's term and its vote for itself are
 * durable.
 */
export interface RequestVote {
  readonly kind: 'RequestVote';
  readonly term: Term;
  readonly lastLogIndex: Index;
  readonly lastLogTerm: Term;
  /**
   * Whether the leader of the previous term asked the sender to campaign. If so, voters grant the vote even
   * if they had recent contact with that leader.
   */
  readonly leadershipTransfer: boolean;
}

export interface VoteResponse {
  readonly kind: 'VoteResponse';
  /** The responder's term. A response that grants the vote is sent only after the vote is durable. */
  readonly term: Term;
  readonly granted: boolean;
}

export interface AppendEntries {
  readonly kind: 'AppendEntries';
  readonly term: Term;
  readonly prevLogIndex: Index;
  readonly prevLogTerm: Term;
  /** Consecutive entries starting at `prevLogIndex + 1`. May be empty, as in a probe. */
  readonly entries: readonly Entry[];
  readonly leaderCommit: Index;
}

export type AppendEntriesResponse = AppendAccepted | AppendRejected;

export interface AppendAccepted {
  readonly kind: 'AppendEntriesResponse';
  readonly accepted: true;
  readonly term: Term;
  /**
   * The follower's log matches the leader's and is durable up to this index. The leader counts it towards
   * commitment.
   */
  readonly matchIndex: Index;
  /**
   * The follower's log matches the leader's up to this index, but may not be durable yet. Used only for flow
   * control; at least `matchIndex`.
   */
  readonly verifiedIndex: Index;
}

/**
 * Rejects an AppendEntries because the consistency check failed or its term is stale. In the second case,
 * `term` is greater than the request's term.
 */
export interface AppendRejected {
  readonly kind: 'AppendEntriesResponse';
  readonly accepted: false;
  readonly term: Term;
  /**
   * The `prevLogIndex` of the rejected AppendEntries. The leader uses it to tell which of its requests this
   * response answers.
   */
  readonly rejectedIndex: Index;
  /**
   * The last index at which the follower's log may still match the leader's; `hintTerm` is the follower's
   * term there (as in etcd's reject hint).
   */
  readonly hintIndex: Index;
  readonly hintTerm: Term;
  /**
   * Set if the follower knows that its disk lost entries that it may have acknowledged, and is recovering
   * them (replication/damage.ts). The leader then does not mistake the shorter log for a data directory
   * restored from an old backup.
   */
  readonly incomplete?: true;
}

export interface Heartbeat {
  readonly kind: 'Heartbeat';
  readonly term: Term;
  /** The number of the heartbeat round, starting at 1 in each term. Responses echo it. */
  readonly round: number;
  /**
   * The commit index for the receiver: min(the leader's commitIndex, the receiver's matchIndex), so that it
   * never covers entries that the receiver is not known to have.
   */
  readonly leaderCommit: Index;
  /**
   * A timestamp from one of the receiver's heartbeat responses, with a commit index that covers every entry
   * reported as committed by that time. The pair lets the receiver bound the staleness of its local reads.
   * Null if the leader has no such pair.
   */
  readonly freshness: ProvenFreshness | null;
}

/**
 * A proof that lets a follower bound the staleness of its local reads. `stamp` is a timestamp that the
 * follower put in a heartbeat response. Every entry that had been reported as committed at that time is at or
 * below `index`. This holds because a quorum confirmed the leader in a heartbeat round that began after the
 * leader received that response.
 */
export interface ProvenFreshness {
  /**
   * The follower's boot number (restart count) when it took the timestamp `stamp`. The timestamp comes from a
   * monotonic clock, so it is meaningless after a restart.
   */
  readonly boot: number;
  readonly stamp: number;
  readonly index: Index;
}

export interface HeartbeatResponse {
  readonly kind: 'HeartbeatResponse';
  readonly term: Term;
  /** The round number of the heartbeat being acknowledged, or 0 if that heartbeat had a stale term. */
  readonly round: number;
  /** The index up to which the follower's log matches the leader's and is durable, as in AppendAccepted. */
  readonly matchIndex: Index;
  /**
   * The index up to which the follower's log matches the leader's, durable or not. It lets the leader detect
   * that an append sent before this round has not arrived.
   */
  readonly verifiedIndex: Index;
  /**
   * The vote hold-off: after sending this response, the follower will not vote for another candidate for this
   * many milliseconds on its own clock.
   */
  readonly promiseMs: number;
  /**
   * The time at which the follower sent this heartbeat response, on its own clock. The leader does not
   * interpret it, but echoes it in `Heartbeat.freshness` so that the follower can bound the staleness of its
   * reads.
   */
  readonly stamp: number;
  /**
   * Set if the follower's disk is nearly full. The follower accepts no entries until it sends a response
   * without this flag.
   */
  readonly nearlyFull?: true;
}

/**
 * One chunk of the leader's snapshot, for a follower that needs entries that the leader has already
 * compacted.
 */
export interface InstallSnapshot {
  readonly kind: 'InstallSnapshot';
  readonly term: Term;
  readonly snapshot: SnapshotMeta;
  /**
   * The offset of `data` in the snapshot. An offset of `snapshot.size` with no data only queries the
   * follower's progress.
   */
  readonly offset: number;
  readonly data: Uint8Array;
}

/**
 * Reports how much of a snapshot the follower has written. It is used only for flow control and does not
 * imply durability. Once the snapshot is durable and installed, the follower sends an ordinary accepted
 * AppendEntriesResponse.
 */
export interface InstallSnapshotResponse {
  readonly kind: 'InstallSnapshotResponse';
  readonly term: Term;
  /**
   * The index of the snapshot that this response is about, which identifies it together with `snapshotTerm`.
   * The leader ignores responses about any snapshot other than the one it is sending.
   */
  readonly snapshotIndex: Index;
  readonly snapshotTerm: Term;
  /**
   * The next byte offset of the snapshot that the follower needs; all earlier bytes are written. It equals
   * the snapshot size while the follower verifies and installs the snapshot.
   */
  readonly offset: number;
}

/**
 * Asks a voter that has the leader's entire log to campaign immediately, for a leadership transfer
 * (dissertation 3.10). It can arrive long after the leader has abandoned the transfer.
 */
export interface TimeoutNow {
  readonly kind: 'TimeoutNow';
  readonly term: Term;
}

/**
 * A follower's or learner's request to the leader for the index that it must apply before serving a
 * linearizable read (dissertation 6.4).
 */
export interface ReadIndexRequest {
  readonly kind: 'ReadIndexRequest';
  readonly term: Term;
  /**
   * The id of the requester's latest pending read. The response also covers all its earlier reads. Ids are
   * never reused.
   */
  readonly readId: RequestId;
  /**
   * Whether the leader may confirm the read from its lease, without first exchanging heartbeats with a
   * quorum.
   */
  readonly lease: boolean;
}

/**
 * The response to a ReadIndexRequest. `index` is the responder's commit index, and covers every entry that was
 * committed before the requested reads began.
 */
export interface ReadIndexResponse {
  readonly kind: 'ReadIndexResponse';
  readonly term: Term;
  readonly readId: RequestId;
  readonly index: Index;
}

/**
 * Announces the sender's identity and address, and asks to be admitted. A replica sends it if it belongs to
 * no cluster yet, if its disk was wiped, or if it has no contact with a leader and may have been removed or
 * changed its address. It has no effect on terms or votes.
 */
export interface JoinRequest {
  readonly kind: 'JoinRequest';
  readonly address: string;
  readonly metadata: Metadata;
  /** The last index of the sender's log, or 0 if the log is empty. A damaged log reports at least 1. */
  readonly lastLogIndex: Index;
}

export interface JoinAnswer {
  readonly kind: 'JoinAnswer';
  readonly answer: JoinOutcome;
  /**
   * The requester's boot number (restart count), copied from its join request. The answer does not apply to
   * any other run of the same member.
   */
  readonly boot: number;
  /**
   * The leader to ask instead, or to expect heartbeats from. Null if the responder knows no leader. With `retired`, it may
   * name the requester's successor instead. That successor has the requester's own id.
   */
  readonly leader: { readonly id: NodeId; readonly address: string } | null;
}

export type JoinOutcome =
  /**
   * The responder to a join request is not the leader. The requester should send the request to the leader
   * instead.
   */
  | 'ask-leader'
  /** The node that asked to join is already a member, and the leader will contact it. */
  | 'listed'
  /**
   * The requester is a member that lost its storage. Its old identity (incarnation) has gone silent, and a
   * membership change is now replacing that with the new one.
   */
  | 'replacing'
  /**
   * The join request was recorded. An operator must add the node or, if it is a member that lost its storage,
   * approve it as the replacement of its old identity.
   */
  | 'waiting-for-operator'
  /**
   * The join request was recorded but cannot be decided yet, typically because another membership change must
   * finish first.
   */
  | 'waiting-for-change'
  /**
   * The join request is refused: a member with the same node id, but another storage or process run, is still
   * in contact with the leader.
   */
  | 'member-is-alive'
  /**
   * The join request is refused permanently: the requester's storage (incarnation) has been replaced by a
   * newer one of the same node.
   */
  | 'retired'
  /**
   * The join request is refused permanently: the requester's data directory was copied or rolled back. The
   * leader has previously seen a higher boot number (restart count) or a longer log from it.
   */
  | 'boot-went-back'
  /** The join request is refused: the requester belongs to another cluster. */
  | 'other-cluster';

/**
 * Sent before a cluster is created, by the first of the configured initial members to the others, to check
 * that they have no Raft state yet.
 */
export interface BootstrapQuery {
  readonly kind: 'BootstrapQuery';
  /** The sender's complete list of the cluster's initial members, in its configured order. */
  readonly members: readonly BootstrapMember[];
}

/** An initial member of a cluster that has not been bootstrapped yet, as configured by the operator. */
export interface BootstrapMember {
  readonly id: NodeId;
  /** The address at which the member's transport can be reached. */
  readonly address: string;
}

export interface BootstrapAnswer {
  readonly kind: 'BootstrapAnswer';
  /**
   * Whether the responder has no cluster id, entries or term, and so has never been part of a cluster. The
   * responder's incarnation (storage id) is not a field here, because the envelope carries it.
   */
  readonly empty: boolean;
  /**
   * The responder's list of the cluster's initial members, if it differs from the requester's. Null if the
   * lists are equal or the responder has none.
   */
  readonly otherMembers: readonly BootstrapMember[] | null;
}

/**
 * Asks a peer for entries that the requester's disk has lost. The requester must know the index and term of
 * an anchor: an entry after the gap, or the gap's last entry.
 *
 * The exchange is independent of terms and leadership, and acknowledges nothing. A peer whose log contains
 * the anchor has the same entries before it as the requester had (Log Matching, paper 5.3).
 */
export interface RepairRequest {
  readonly kind: 'RepairRequest';
  readonly requestId: RequestId;
  /**
   * The first index of the lost log entries that the requester asks for. The range extends to `to`,
   * inclusive.
   */
  readonly from: Index;
  readonly to: Index;
  /**
   * The index and term of an entry in the requester's log, at or after the last requested index. A peer whose
   * log has this entry also has the same earlier entries (Log Matching), so it can supply the lost ones.
   */
  readonly anchor: { readonly index: Index; readonly term: Term };
  /** The maximum bytes of entries in one response. A response can always hold at least one entry. */
  readonly bytesMax: number;
}

export type RepairAnswer = RepairEntries | RepairRefused;

export interface RepairEntries {
  readonly kind: 'RepairAnswer';
  readonly requestId: RequestId;
  readonly held: true;
  /**
   * One or more consecutive entries, ending with the last requested one. They are durable on the responder.
   */
  readonly entries: readonly Entry[];
}

export interface RepairRefused {
  readonly kind: 'RepairAnswer';
  readonly requestId: RequestId;
  readonly held: false;
  readonly reason: RepairRefusal;
}

export type RepairRefusal =
  /** The responder has compacted the requested entries into a snapshot. */
  | 'compacted'
  /**
   * The responder cannot supply the requested entries. Either its log lacks the anchor (the entry whose index
   * and term the requester gave to prove that the logs match), or it has lost those entries too.
   */
  | 'not-held';

/**
 * Forwards proposals to the leader from a replica that has forwarding enabled. The sender retransmits the
 * request until it gets a response. The leader proposes it at most once, and gives duplicates the same
 * response.
 */
export interface ProposeRequest {
  readonly kind: 'ProposeRequest';
  /**
   * The id of this request to forward proposals. A sender issues a new request only after its earlier ones
   * have finished.
   */
  readonly requestId: RequestId;
  /**
   * The term in which the sender believes the receiver to be the leader. The forwarded proposals are never
   * appended in any other term.
   */
  readonly leaderTerm: Term;
  /**
   * The proposals to append. An empty list only asks for the outcome of an earlier request with the same
   * `requestId`.
   */
  readonly proposals: readonly CommandProposal[];
}

export type ProposeAnswer = ProposalsAppended | ProposalsRefused;

/** The forwarded proposals were appended to the leader's log as consecutive entries, starting at `first`. */
export interface ProposalsAppended {
  readonly kind: 'ProposeAnswer';
  readonly requestId: RequestId;
  readonly accepted: true;
  readonly first: { readonly index: Index; readonly term: Term };
}

/**
 * None of the forwarded proposals was appended. Unless the reason is `not-received`, none ever will be, even
 * if a duplicate of the request arrives later.
 */
export interface ProposalsRefused {
  readonly kind: 'ProposeAnswer';
  readonly requestId: RequestId;
  readonly accepted: false;
  readonly reason: ProposeRefusal;
}

export type ProposeRefusal =
  /** The responder is no longer the leader in the term for which the proposals were forwarded. */
  | 'not-leader'
  /** The leader takes no proposals for now, as during a leadership transfer. The sender offers them again. */
  | 'transferring-leadership'
  | ProposalBound
  /**
   * The sender asked for the outcome of its forwarded proposals, but the leader has not received those
   * proposals yet.
   */
  | 'not-received';

/**
 * A host heartbeat, exchanged between two processes that each host several Raft groups. It reports which
 * groups are quiescent, that is, idle with their own heartbeats suspended (host/quiescence-coordinator.ts).
 * It is not addressed to any group, and only the hosts interpret its body.
 */
export interface HostWord {
  readonly kind: 'HostWord';
  /**
   * The sequence number of this heartbeat between two processes that host Raft groups. The heartbeat
   * supersedes all those with lower numbers that the sender has sent since it last started.
   */
  readonly sequence: number;
  readonly body: Uint8Array;
}
