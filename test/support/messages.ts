import type { Index, Term } from '../../src/raft/log/entry.ts';
import type {
  AppendAccepted,
  AppendEntries,
  AppendRejected,
  HeartbeatResponse,
  RequestVote,
} from '../../src/raft/message.ts';

// These functions build Raft messages. A test names only the fields that matter to it.

type Position = readonly [index: Index, term: Term];
type Fields<Message, Needed extends keyof Message> = Pick<Message, Needed> & Partial<Message>;

/** `prev` is the position before the entries. By default the message has no entries and commits nothing. */
export function appendEntries({
  prev: [prevLogIndex, prevLogTerm],
  ...fields
}: Fields<AppendEntries, 'term'> & { prev: Position }): AppendEntries {
  return { kind: 'AppendEntries', prevLogIndex, prevLogTerm, entries: [], leaderCommit: 0, ...fields };
}

/** By default the follower has verified exactly the entries that it has stored. */
export function appendAccepted(fields: Fields<AppendAccepted, 'term' | 'matchIndex'>): AppendAccepted {
  return { kind: 'AppendEntriesResponse', accepted: true, verifiedIndex: fields.matchIndex, ...fields };
}

export function appendRejected({
  hint: [hintIndex, hintTerm],
  ...fields
}: Fields<AppendRejected, 'term' | 'rejectedIndex'> & { hint: Position }): AppendRejected {
  return { kind: 'AppendEntriesResponse', accepted: false, hintIndex, hintTerm, ...fields };
}

/** `lastLog` is the position of the candidate's last entry. */
export function requestVote({
  lastLog: [lastLogIndex, lastLogTerm],
  ...fields
}: Fields<RequestVote, 'term'> & { lastLog: Position }): RequestVote {
  return { kind: 'RequestVote', lastLogIndex, lastLogTerm, leadershipTransfer: false, ...fields };
}

/** By default the follower has verified exactly what it has stored, and holds off its vote for 500 ms. */
export function heartbeatResponse(
  fields: Fields<HeartbeatResponse, 'term' | 'round' | 'matchIndex'>,
): HeartbeatResponse {
  return { kind: 'HeartbeatResponse', verifiedIndex: fields.matchIndex, promiseMs: 500, stamp: 0, ...fields };
}
