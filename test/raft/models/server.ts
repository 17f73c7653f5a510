import type { Role } from '../../../src/raft/event.ts';
import type { RequestId } from '../../../src/raft/identity.ts';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { AbstractLog } from './abstract-log.ts';

/** The durable state that a server would recover if it crashed now. */
export interface Stable {
  readonly currentTerm: Term;
  readonly votedFor: string | null;
  readonly log: AbstractLog;
}

/**
 * The model's state for one server: the state of figure 2, plus what it learned from messages in its current
 * term.
 */
export interface Server {
  /** The server's id, for error messages. */
  readonly name: string;
  /** The server's identity as the string `id/incarnation`. The model refers to all members in this form. */
  readonly identity: string;
  stable: Stable;
  currentTerm: Term;
  votedFor: string | null;
  role: Role;
  log: AbstractLog;
  commitIndex: Index;

  /**
   * The members that granted this server a vote in this term (`votes`) or a pre-vote for the next
   * (`preVotes`).
   */
  readonly votes: Set<string>;
  readonly preVotes: Set<string>;
  /** On a leader, the highest index that each peer has acknowledged. */
  readonly matchIndex: Map<string, Index>;
  /** The leader of the current term, or null if no message from it has arrived. */
  leader: string | null;
  /** On a follower, the highest index up to which its log is known to match the leader's. */
  verifiedIndex: Index;
  /** The index of the first entry of this leader's term, or null if the server is not the leader. */
  termStart: Index | null;
  /** Whether the server is campaigning because the previous term's leader sent it a TimeoutNow. */
  byTransfer: boolean;
  /** On a leader, the peers to which it has sent a valid TimeoutNow in this term. */
  readonly transferTargets: Set<string>;
  /**
   * On a leader, the last heartbeat round that it sent. `answeredRounds` has the last round each peer
   * acknowledged.
   */
  lastRound: number;
  readonly answeredRounds: Map<string, number>;
  /** On a leader, each ReadIndex request received, with the last heartbeat round sent before it arrived. */
  readonly readRequests: Map<string, number>;
  /** The snapshots that the server has stored, by `snapshotKey`. */
  readonly snapshots: Set<string>;
}

/** The state and output of a core after one step, which the model checks against its rules. */
export interface Observed {
  readonly currentTerm: Term;
  readonly votedFor: string | null;
  readonly role: Role;
  readonly commitIndex: Index;
  readonly applyingIndex: Index;
  readonly log: AbstractLog;
  /** The list of configurations that the core tracks alongside its log. */
  readonly configurations: readonly { readonly index: Index; readonly id: string }[];
  readonly sent: readonly Envelope[];
}

export interface Step {
  /** The message that caused this step, or null if a timer, the storage or an operator caused it. */
  readonly received: Envelope | null;
  /** Whether the step was caused by a message addressed to another incarnation or cluster. */
  readonly misaddressed: boolean;
  readonly now: number;
  readonly observed: Observed;
  readonly stable: Stable;
  /** The snapshots stored since the previous step. */
  readonly stored: readonly SnapshotMeta[];
}

export function snapshotKey({ index, term, size, digest }: SnapshotMeta): string {
  return `${index}/${term} ${size} ${digest}`;
}

/** Returns a key that identifies one ReadIndex request from one server. */
export function readRequestKey(requester: string, { boot, sequence }: RequestId): string {
  return `${requester} ${boot}.${sequence}`;
}

export function newServer(
  name: string,
  identity: string,
  from: { readonly stable: Stable; readonly commitIndex: Index; readonly snapshots: readonly SnapshotMeta[] },
): Server {
  return {
    name,
    identity,
    ...from,
    currentTerm: from.stable.currentTerm,
    votedFor: from.stable.votedFor,
    role: 'follower',
    log: from.stable.log,
    votes: new Set(),
    preVotes: new Set(),
    matchIndex: new Map(),
    leader: null,
    verifiedIndex: 0,
    termStart: null,
    byTransfer: false,
    transferTargets: new Set(),
    lastRound: 0,
    answeredRounds: new Map(),
    readRequests: new Map(),
    snapshots: new Set(from.snapshots.map(snapshotKey)),
  };
}

/** Moves the server to a new term as a follower, and clears everything that it learned in the old term. */
export function enterTerm(server: Server, term: Term, votedFor: string | null): void {
  server.currentTerm = term;
  server.votedFor = votedFor;
  server.role = 'follower';
  server.votes.clear();
  server.preVotes.clear();
  server.matchIndex.clear();
  server.leader = null;
  server.verifiedIndex = 0;
  server.termStart = null;
  server.byTransfer = false;
  server.transferTargets.clear();
  server.lastRound = 0;
  server.answeredRounds.clear();
  server.readRequests.clear();
}
