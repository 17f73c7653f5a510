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
import { decides, list } from './naive-quorum.ts';
import { diverge, type Rule } from './rules.ts';
import type { Server, Step } from './server.ts';
import { questionKey, snapshotKey } from './server.ts';

interface Sent {
  readonly envelope: Envelope;
  readonly step: Step;
  /** Whether the server was the leader before or after the step. */
  readonly wasLeader: boolean;
  /** The log from which the message was built, before any compaction in the same step. */
  readonly log: AbstractLog;
}

/** The vote hold-off of each member identity: which leader it supports, and until when. */
export interface Promises {
  readonly promises: Map<string, { readonly to: string; readonly until: number }>;
}

/** Checks that a server in this state after a step was allowed to send the message during that step. */
export function checkSent(model: Promises, server: Server, sent: Sent): void {
  const { message, to } = sent.envelope;
  if (!('term' in message)) return;
  checkTerm(server, message, sent.step);
  const what = `sent ${message.kind} to ${to.id}`;
  const require = (holds: boolean, rule: Rule, why: string): void => {
    if (!holds) diverge(rule, server, `${what}: ${why}`);
  };
  switch (message.kind) {
    case 'PreVoteResponse': {
      const asked = sent.step.heard?.message;
      if (!message.granted || asked?.kind !== 'RequestPreVote') return;
      const free = sent.step.now >= (model.promises.get(server.pair)?.until ?? 0);
      const upToDate = isUpToDate(server.log, asked.lastLogIndex, asked.lastLogTerm);
      require(server.role !== 'leader' && free && upToDate, 'grantPreVote', 'granted');
      return;
    }
    case 'RequestVote': {
      const isEnd =
        message.lastLogIndex === lastIndex(sent.log) && message.lastLogTerm === lastTerm(sent.log);
      require(server.role === 'candidate' ||
        server.role === 'leader', 'askForVotes', `its role is ${server.role}`);
      require(isEnd, 'askForVotes', `its log does not end at ${message.lastLogIndex}/${message.lastLogTerm}`);
      require(isVoteStable(server, server.pair), 'votePersisted', 'its own vote is not durable');
      require(!message.leadershipTransfer || server.byTransfer, 'waive', 'it did not receive a TimeoutNow');
      return;
    }
    case 'VoteResponse':
      if (message.granted)
        require(isVoteStable(server, nameOf(to)), 'votePersisted', 'the granted vote is not durable');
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
      const known = server.matchIndex.get(nameOf(to)) ?? 0;
      require(message.leaderCommit <=
        known, 'heartbeatCommit', `commit index ${message.leaderCommit} is above matchIndex ${known}`);
      server.lastRound = message.round;
      return;
    }
    case 'AppendEntriesResponse':
      if (message.accepted) checkAcknowledgement(server, nameOf(to), message, require);
      return;
    case 'HeartbeatResponse':
      if (message.round === 0) return;
      checkAcknowledgement(server, nameOf(to), message, require);
      notePromise(model, server, nameOf(to), sent.step.now + message.promiseMs);
      return;
    case 'InstallSnapshot':
      require(sent.wasLeader, 'sendSnapshot', 'it is not the leader');
      require(server.snapshots.has(
        snapshotKey(message.snapshot),
      ), 'sendSnapshot', 'it has not stored that snapshot');
      return;
    case 'TimeoutNow': {
      const { configuration } = latestConfigurations(sent.log).latest;
      const target = nameOf(to);
      const again = server.handedOverTo.has(target);
      const holds = (server.matchIndex.get(target) ?? 0) >= lastIndex(sent.log);
      const isListed = [...configuration.voters, ...configuration.outgoing].some(
        (one) => nameOf(one) === target,
      );
      require(sent.wasLeader, 'transfer', 'it is not the leader');
      require(again ||
        (holds &&
          isListed), 'transfer', `the target is behind or not a voter (matchIndex ${server.matchIndex.get(target)})`);
      server.handedOverTo.add(target);
      return;
    }
    case 'ReadIndexRequest':
      require(server.role !== 'leader' &&
        server.leader === nameOf(to), 'askLeader', 'the receiver is not its current leader');
      return;
    case 'ReadIndexResponse': {
      const { configuration } = latestConfigurations(sent.log).latest;
      const since = server.questions.get(questionKey(nameOf(to), message.readId)) ?? Number.POSITIVE_INFINITY;
      const confirming = new Set([server.pair]);
      for (const [name, round] of server.answeredRounds) if (round > since) confirming.add(name);
      const { index } = message;
      require(sent.wasLeader, 'readIndex', 'it is not the leader');
      require(index ===
        server.commitIndex, 'readIndex', `the index is ${index}, but its commit index is ${server.commitIndex}`);
      require(index >= (server.termStart ?? 0), 'readIndex', 'no entry of its term is committed');
      require(decides(confirming, configuration), 'readIndex', `confirmed only by ${list(confirming)}`);
      return;
    }
    default:
  }
}

function checkTerm(server: Server, message: RaftMessage, { heard }: Step): void {
  const asked = heard?.message;
  let term = server.currentTerm;
  if (message.kind === 'RequestPreVote') term += 1;
  if (message.kind === 'PreVoteResponse' && message.granted && asked?.kind === 'RequestPreVote') {
    term = asked.term;
  }
  if (message.term === term && term >= server.currentTerm) return;
  diverge('carryTerm', server, `sent ${message.kind} with term ${message.term}, expected ${term}`);
}

function checkAcknowledgement(
  server: Server,
  to: string,
  { matchIndex, verifiedIndex }: { readonly matchIndex: number; readonly verifiedIndex: number },
  require: (holds: boolean, rule: Rule, why: string) => void,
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

function notePromise({ promises }: Promises, server: Server, to: string, until: number): void {
  const known = promises.get(server.pair);
  if (known === undefined || known.until < until || known.to !== to) promises.set(server.pair, { to, until });
}

function nameOf({ id, incarnation }: Envelope['to']): string {
  return `${id}/${incarnation}`;
}
