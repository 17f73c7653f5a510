import { dropReason, isRaftMessage, joinDropReason } from './admission.ts';
import type { Context } from './context.ts';
import { drop, send } from './context.ts';
import {
  handlePreVoteResponse,
  handleRequestPreVote,
  handleRequestVote,
  handleVoteResponse,
} from './election/election.ts';
import { handleTimeoutNow } from './election/leadership-transfer.ts';
import { becomeFollower } from './election/roles.ts';
import type { ReplicaId } from './identity.ts';
import { handleJoinRequest } from './membership/newcomers.ts';
import type { Envelope, JoinOutcome, RaftMessage } from './message.ts';
import { handleReadIndexRequest, handleReadIndexResponse } from './reads/read-index.ts';
import {
  handleAppendEntries,
  handleHeartbeat,
  refuseStaleAppend,
  refuseStaleHeartbeat,
} from './replication/append-entries.ts';
import { recordBoot } from './replication/boots.ts';
import { handleHeartbeatResponse } from './replication/heartbeats.ts';
import { handleAppendEntriesResponse } from './replication/replication.ts';
import { isBootRolledBack, sendRollbackNotice } from './replication/rollback-detection.ts';
import { handleInstallSnapshot, refuseStaleSnapshot } from './replication/snapshot-receive.ts';
import { handleInstallSnapshotResponse } from './replication/snapshot-transfer.ts';

/** Validates a message from a peer, and either drops it with a reason or passes it to its handler. */
export function receive(context: Context, envelope: Envelope, heldAs?: JoinOutcome): void {
  const { state } = context;
  const { from, message } = envelope;
  if (message.kind === 'JoinRequest') {
    const reason = joinDropReason(state, envelope, message);
    if (reason === null) handleJoinRequest(context, envelope, message, heldAs);
    else drop(context, from.id, reason);
    return;
  }
  const reason = dropReason(state, envelope);
  if (reason !== null) {
    drop(context, from.id, reason);
    const isStale = reason === 'stale-boot' && isRaftMessage(message);
    if (isStale && isBootRolledBack(state, from, message)) sendRollbackNotice(context, from);
  } else if (isRaftMessage(message)) {
    recordBoot(state, from, message);
    dispatch(context, from, message);
  }
}

/**
 * Passes a message to its handler after applying the term rule (paper 5.1: adopt a higher term, refuse a
 * lower one), with two exceptions. Pre-votes refer to a term that has not started, so they skip the rule. A
 * vote request's term is not adopted if this replica has promised a leader not to vote yet.
 */
function dispatch(context: Context, from: ReplicaId, message: RaftMessage): void {
  switch (message.kind) {
    case 'RequestPreVote':
      handleRequestPreVote(context, from, message);
      break;
    case 'PreVoteResponse':
      handlePreVoteResponse(context, from, message);
      break;
    case 'RequestVote':
      if (!isStale(context, from, message)) handleRequestVote(context, from, message);
      break;
    case 'VoteResponse':
      if (applyTermRule(context, from, message)) handleVoteResponse(context, from, message);
      break;
    case 'AppendEntries':
      if (applyTermRule(context, from, message)) handleAppendEntries(context, from, message);
      break;
    case 'AppendEntriesResponse':
      if (applyTermRule(context, from, message)) handleAppendEntriesResponse(context, from, message);
      break;
    case 'Heartbeat':
      if (applyTermRule(context, from, message)) handleHeartbeat(context, from, message);
      break;
    case 'HeartbeatResponse':
      if (applyTermRule(context, from, message)) handleHeartbeatResponse(context, from, message);
      break;
    case 'InstallSnapshot':
      if (applyTermRule(context, from, message)) handleInstallSnapshot(context, from, message);
      break;
    case 'InstallSnapshotResponse':
      if (applyTermRule(context, from, message)) handleInstallSnapshotResponse(context, from, message);
      break;
    case 'TimeoutNow':
      if (applyTermRule(context, from, message)) handleTimeoutNow(context, from);
      break;
    case 'ReadIndexRequest':
      if (applyTermRule(context, from, message)) handleReadIndexRequest(context, from, message);
      break;
    case 'ReadIndexResponse':
      if (applyTermRule(context, from, message)) handleReadIndexResponse(context, from, message);
      break;
  }
}

/**
 * Applies the term rule (paper 5.1): a replica that sees a higher term becomes a follower in it. Returns
 * false if the message's term is stale.
 */
function applyTermRule(context: Context, from: ReplicaId, message: RaftMessage): boolean {
  if (isStale(context, from, message)) return false;
  if (message.term > context.state.hardState.term) {
    becomeFollower(context, message.term, `${from.id} is in a later term`);
  }
  return true;
}

/**
 * Returns whether the message has a stale term. Stale vote requests and leader messages are answered with the
 * current term, so that their sender catches up. Other stale messages are dropped.
 */
function isStale(context: Context, from: ReplicaId, message: RaftMessage): boolean {
  const { term } = context.state.hardState;
  if (message.term >= term) return false;
  if (message.kind === 'RequestVote') send(context, from, { kind: 'VoteResponse', term, granted: false });
  else if (message.kind === 'AppendEntries') refuseStaleAppend(context, from, message);
  else if (message.kind === 'Heartbeat') refuseStaleHeartbeat(context, from);
  else if (message.kind === 'InstallSnapshot') refuseStaleSnapshot(context, from, message);
  else drop(context, from.id, 'stale-term');
  return true;
}
