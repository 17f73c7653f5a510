import type { DropReason } from './event.ts';
import type { ClusterId, RequestId } from './identity.ts';
import { sameMember } from './identity.ts';
import type {
  AppendEntries,
  Envelope,
  InstallSnapshot,
  JoinRequest,
  Message,
  ProvenFreshness,
  RaftMessage,
} from './message.ts';
import { bootOf } from './replication/boots.ts';
import type { RaftState } from './state.ts';

/**
 * Returns the reason to drop an envelope regardless of the current role and term, or null if it passes these
 * checks.
 */
export function dropReason(state: RaftState, envelope: Envelope): DropReason | null {
  const { from, to, message } = envelope;
  if (!isRaftMessage(message)) return 'unexpected-in-role';
  if (state.clusterId === null || envelope.clusterId !== state.clusterId) return 'wrong-cluster';
  if (envelope.group !== state.group) return 'wrong-group';
  if (to.id !== state.self.id || to.incarnation !== state.self.incarnation) return 'not-for-this-incarnation';
  if (sameMember(from, state.self) || !isCount(from.boot) || !isWellFormed(message, state.clusterId))
    return 'malformed';
  if (from.boot < (bootOf(state, from) ?? 0)) return 'stale-boot';
  return null;
}

/**
 * Returns whether this is a Raft protocol message, which carries a term. The other kinds (bootstrap, joining,
 * log repair, proposal forwarding and host heartbeats) are mostly handled by the code that embeds the core.
 */
export function isRaftMessage(message: Message): message is RaftMessage {
  switch (message.kind) {
    case 'BootstrapQuery':
    case 'BootstrapAnswer':
    case 'JoinRequest':
    case 'JoinAnswer':
    case 'RepairRequest':
    case 'RepairAnswer':
    case 'ProposeRequest':
    case 'ProposeAnswer':
    case 'HostWord':
      return false;
    default:
      return true;
  }
}

/**
 * Returns the reason to drop a JoinRequest, or null to handle it. Unlike other messages, a JoinRequest may
 * come from a sender that belongs to no cluster yet and does not know the receiver's incarnation (storage
 * id).
 */
export function joinDropReason(
  state: RaftState,
  envelope: Envelope,
  request: JoinRequest,
): DropReason | null {
  const { from, to } = envelope;
  if (state.clusterId === null) return 'wrong-cluster';
  if (envelope.group !== state.group) return 'wrong-group';
  const isForThisIncarnation = to.incarnation === null || to.incarnation === state.self.incarnation;
  if (to.id !== state.self.id || !isForThisIncarnation) return 'not-for-this-incarnation';
  return !sameMember(from, state.self) && isCount(from.boot) && isCount(request.lastLogIndex)
    ? null
    : 'malformed';
}

/** Returns whether a correct replica could have sent the terms, indexes and offsets in this message. */
function isWellFormed(message: RaftMessage, clusterId: ClusterId): boolean {
  if (!isCount(message.term)) return false;
  switch (message.kind) {
    case 'RequestPreVote':
    case 'RequestVote':
      return message.term > 0 && isLogPosition(message.lastLogIndex, message.lastLogTerm);
    case 'TimeoutNow':
      return message.term > 0;
    case 'ReadIndexRequest':
      return message.term > 0 && isRequestId(message.readId);
    case 'ReadIndexResponse':
      return message.term > 0 && isRequestId(message.readId) && isCount(message.index);
    case 'PreVoteResponse':
    case 'VoteResponse':
      return true;
    case 'AppendEntries':
      return message.term > 0 && isCount(message.leaderCommit) && isWellFormedAppend(message, clusterId);
    case 'AppendEntriesResponse':
      return message.accepted
        ? isCount(message.matchIndex) && isCount(message.verifiedIndex - message.matchIndex)
        : isCount(message.rejectedIndex) && isLogPosition(message.hintIndex, message.hintTerm);
    case 'Heartbeat':
      return (
        message.term > 0 &&
        message.round > 0 &&
        isCount(message.round) &&
        isCount(message.leaderCommit) &&
        (message.freshness === null || isWellFormedFreshness(message.freshness))
      );
    case 'HeartbeatResponse':
      return (
        isCount(message.round) &&
        isCount(message.matchIndex) &&
        isCount(message.verifiedIndex - message.matchIndex) &&
        isValidMs(message.promiseMs) &&
        isValidMs(message.stamp)
      );
    case 'InstallSnapshot':
      return message.term > 0 && isWellFormedChunk(message);
    case 'InstallSnapshotResponse':
      return (
        message.snapshotIndex > 0 &&
        message.snapshotTerm > 0 &&
        isLogPosition(message.snapshotIndex, message.snapshotTerm) &&
        isCount(message.offset)
      );
    default:
      return false;
  }
}

/**
 * Checks a snapshot chunk. A snapshot covers only committed entries, so its term cannot exceed the leader's
 * term, and the chunk must lie within the snapshot.
 */
function isWellFormedChunk({ term, snapshot, offset, data }: InstallSnapshot): boolean {
  return (
    snapshot.index > 0 &&
    isLogPosition(snapshot.index, snapshot.term) &&
    snapshot.term <= term &&
    isCount(snapshot.size) &&
    isCount(offset) &&
    offset + data.length <= snapshot.size &&
    // The only valid empty snapshot chunk is the one with which the leader asks how much of the snapshot the
    // follower has. The offset of that chunk is the snapshot size.
    (data.length > 0 || offset === snapshot.size)
  );
}

/**
 * Checks that the entries have consecutive indexes, and that their terms never decrease or exceed the
 * leader's term.
 */
function isWellFormedAppend(message: AppendEntries, clusterId: ClusterId): boolean {
  const { prevLogIndex, prevLogTerm, entries, term } = message;
  if (!isLogPosition(prevLogIndex, prevLogTerm)) return false;
  let index = prevLogIndex;
  let entryTerm = prevLogTerm;
  for (const entry of entries) {
    index += 1;
    if (entry.index !== index || !(entry.term >= entryTerm)) return false;
    if (entry.kind === 'configuration' && entry.clusterId !== clusterId) return false;
    entryTerm = entry.term;
  }
  return entryTerm <= term && Number.isSafeInteger(entryTerm);
}

function isWellFormedFreshness({ boot, stamp, index }: ProvenFreshness): boolean {
  return boot > 0 && isCount(boot) && isValidMs(stamp) && isCount(index);
}

function isRequestId({ boot, sequence }: RequestId): boolean {
  return isCount(boot) && isCount(sequence);
}

/**
 * Returns whether the index and term form a valid log position. They are 0 only together, before the first
 * entry.
 */
function isLogPosition(index: number, term: number): boolean {
  return isCount(index) && isCount(term) && (index === 0) === (term === 0);
}

/**
 * Returns whether a time value in a peer's message is a finite, non-negative number of milliseconds;
 * fractions are allowed. A follower that promised not to vote for an infinite time would give the leader a
 * lease that never expires.
 */
function isValidMs(value: number): boolean {
  return Number.isFinite(value) && value >= 0;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
