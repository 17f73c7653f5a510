import type { Envelope, RaftMessage } from '../../../src/raft/message.ts';
import type { AbstractLog } from './abstract-log.ts';
import {
  entryAt,
  isUpToDate,
  lastIndex,
  lastTerm,
  latestConfigurations,
  sameEntry,
  stablePrefix,
  termAt,
} from './abstract-log.ts';
import { decides, formatMembers } from './naive-quorum.ts';
import { diverge, type Rule } from './rules.ts';
import type { Server, Step } from './server.ts';
import { readRequestKey, snapshotKey } from './server.ts';

interface Sent {
  readonly envelope: Envelope;
  readonly step: Step;
  /** Whether the server was the leader before or after the step. */
  readonly wasLeader: boolean;
  /** The log from which the message was built, before any compaction in the same step. */
  readonly log: AbstractLog;
}

/** The vote hold-off of each member identity: which leader it supports, and until when. */
export interface HoldOffs {
  readonly holdOffs: Map<string, { readonly to: string; readonly until: number }>;
}

/** Checks that a server in this state after a step was allowed to send the message during that step. */
export function checkSent(model: HoldOffs, server: Server, sent: Sent): void {
  const { message, to } = sent.envelope;
  if (!('term' in message)) return;
  checkTerm(server, message, sent.step);
  const description = `sent ${message.kind} to ${to.id}`;
  const require = (holds: boolean, rule: Rule, reason: string): void => {
    if (!holds) diverge(rule, server, `${description}: ${reason}`);
  };
  switch (message.kind) {
    case 'PreVoteResponse': {
      const request = sent.step.received?.message;
      if (!message.granted || request?.kind !== 'RequestPreVote') return;
      const free = sent.step.now >= (model.holdOffs.get(server.identity)?.until ?? 0);
      const upToDate = isUpToDate(server.log, request.lastLogIndex, request.lastLogTerm);
      require(server.role !== 'leader' && free && upToDate, 'grantPreVote', 'granted');
      return;
    }
    case 'RequestVote': {
      const isEnd =
        message.lastLogIndex === lastIndex(sent.log) && message.lastLogTerm === lastTerm(sent.log);
      require(server.role === 'candidate' ||
        server.role === 'leader', 'askForVotes', `its role is ${server.role}`);
      require(isEnd, 'askForVotes', `its log does not end at ${message.lastLogIndex}/${message.lastLogTerm}`);
      require(isVoteStable(server, server.identity), 'votePersisted', 'its own vote is not durable');
      require(!message.leadershipTransfer || server.byTransfer, 'waive', 'it did not receive a TimeoutNow');
      return;
    }
    case 'VoteResponse':
      if (message.granted)
        require(isVoteStable(server, identityOf(to)), 'votePersisted', 'the granted vote is not durable');
      return;
    case 'AppendEntries': {
      require(sent.wasLeader, 'sendOwnLog', 'it is not the leader');
      const { prevLogIndex, prevLogTerm, entries } = message;
      require(termAt(sent.log, prevLogIndex) ===
        prevLogTerm, 'sendOwnLog', `its log has no entry ${prevLogIndex}/${prevLogTerm}`);
      const own = entries.every((entry) => {
        const held = entryAt(sent.log, entry.index);
        return held !== undefined && sameEntry(held, entry);
      });
      require(own, 'sendOwnLog', 'the entries are not in its log');
      require(message.leaderCommit <=
        server.commitIndex, 'sendCommit', `it has not reached commit index ${message.leaderCommit}`);
      return;
    }
    case 'Heartbeat': {
      require(sent.wasLeader, 'sendOwnLog', 'it is not the leader');
      require(message.leaderCommit <=
        server.commitIndex, 'sendCommit', `it has not reached commit index ${message.leaderCommit}`);
      const known = server.matchIndex.get(identityOf(to)) ?? 0;
      require(message.leaderCommit <=
        known, 'heartbeatCommit', `commit index ${message.leaderCommit} is above matchIndex ${known}`);
      server.lastRound = message.round;
      return;
    }
    case 'AppendEntriesResponse':
      if (message.accepted) checkAcknowledgement(server, identityOf(to), message, require);
      return;
    case 'HeartbeatResponse':
      if (message.round === 0) return;
      checkAcknowledgement(server, identityOf(to), message, require);
      recordHoldOff(model, server, identityOf(to), sent.step.now + message.promiseMs);
      return;
    case 'InstallSnapshot':
      require(sent.wasLeader, 'sendSnapshot', 'it is not the leader');
      require(server.snapshots.has(
        snapshotKey(message.snapshot),
      ), 'sendSnapshot', 'it has not stored that snapshot');
      return;
    case 'TimeoutNow': {
      const { configuration } = latestConfigurations(sent.log).latest;
      const target = identityOf(to);
      const again = server.transferTargets.has(target);
      const holds = (server.matchIndex.get(target) ?? 0) >= lastIndex(sent.log);
      const isListed = [...configuration.voters, ...configuration.outgoing].some(
        (one) => identityOf(one) === target,
      );
      require(sent.wasLeader, 'transfer', 'it is not the leader');
      require(again ||
        (holds &&
          isListed), 'transfer', `the target is behind or not a voter (matchIndex ${server.matchIndex.get(target)})`);
      server.transferTargets.add(target);
      return;
    }
    case 'ReadIndexRequest':
      require(server.role !== 'leader' &&
        server.leader === identityOf(to), 'askLeader', 'the receiver is not its current leader');
      return;
    case 'ReadIndexResponse': {
      const { configuration } = latestConfigurations(sent.log).latest;
      const since =
        server.readRequests.get(readRequestKey(identityOf(to), message.readId)) ?? Number.POSITIVE_INFINITY;
      const confirming = new Set([server.identity]);
      if (Number.isFinite(since)) confirming.add(identityOf(to));
      for (const [name, round] of server.answeredRounds) if (round > since) confirming.add(name);
      const { index } = message;
      require(sent.wasLeader, 'readIndex', 'it is not the leader');
      require(index ===
        server.commitIndex, 'readIndex', `the index is ${index}, but its commit index is ${server.commitIndex}`);
      require(index >= (server.termStart ?? 0), 'readIndex', 'no entry of its term is committed');
      require(decides(
        confirming,
        configuration,
      ), 'readIndex', `confirmed only by ${formatMembers(confirming)}`);
      return;
    }
    default:
  }
}

function checkTerm(server: Server, message: RaftMessage, { received }: Step): void {
  const request = received?.message;
  let term = server.currentTerm;
  if (message.kind === 'RequestPreVote') term += 1;
  if (message.kind === 'PreVoteResponse' && message.granted && request?.kind === 'RequestPreVote') {
    term = request.term;
  }
  if (message.term === term && term >= server.currentTerm) return;
  diverge('carryTerm', server, `sent ${message.kind} with term ${message.term}, expected ${term}`);
}

function checkAcknowledgement(
  server: Server,
  to: string,
  { matchIndex, verifiedIndex }: { readonly matchIndex: number; readonly verifiedIndex: number },
  require: (holds: boolean, rule: Rule, reason: string) => void,
): void {
  const { stable, log } = server;
  require(server.role !== 'leader' &&
    server.leader === to, 'acknowledge', 'the receiver is not its current leader');
  require(stable.currentTerm ===
    server.currentTerm, 'acknowledge', `its term on disk is ${stable.currentTerm}`);
  const durable = stablePrefix(log, stable.log);
  require(matchIndex <=
    durable, 'acknowledge', `matchIndex ${matchIndex} is above its durable index ${durable}`);
  const equal = server.verifiedIndex;
  require(matchIndex <=
    equal, 'acknowledge', `matchIndex ${matchIndex} is above its verified index ${equal}`);
  require(verifiedIndex <=
    equal, 'acknowledge', `verifiedIndex ${verifiedIndex} is above its actual verified index ${equal}`);
}

function isVoteStable({ stable, currentTerm }: Server, candidate: string): boolean {
  return stable.currentTerm === currentTerm && stable.votedFor === candidate;
}

function recordHoldOff({ holdOffs }: HoldOffs, server: Server, to: string, until: number): void {
  const known = holdOffs.get(server.identity);
  if (known === undefined || known.until < until || known.to !== to)
    holdOffs.set(server.identity, { to, until });
}

function identityOf({ id, incarnation }: Envelope['to']): string {
  return `${id}/${incarnation}`;
}
