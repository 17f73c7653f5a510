import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Term } from '../../../../src/raft/log/entry.ts';
import type { Envelope, RequestVote } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { LogPosition } from '../../../../src/storage/contract.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { isLessUpToDate } from '../log-terms.ts';
import { identityKey, isQuorum } from '../raft/quorums.ts';
import { ShadowStateChecker } from '../shadow-state.ts';
import { ROUNDING_MS } from './read-confirmed.ts';

/** The messages that the replica on one disk has sent and received, across its restarts. */
class Voter {
  state: RaftState | null = null;
  /** For each candidate and term: the end of the candidate's log, or null if it was up to date when it asked. */
  readonly requests = new Map<string, LogPosition | null>();
  readonly preVotes = new Map<Term, Set<string>>();
  /** The terms for which a leader has asked this replica to campaign. */
  readonly transfers = new Set<Term>();
  /** When the first heartbeat since the last response arrived. A promise in the next response begins no earlier. */
  heardAtMs: number | null = null;
  promise = { term: 0, untilMs: 0 };
}

/**
 * Checks the grounds of each vote and vote request. Most votes without them do no harm that a run would show.
 *
 * - A vote goes to a candidate that asked for it, and whose log is at least as up to date as the voter's.
 * - A candidate does not overstate its log. It has received TimeoutNow if it claims a leadership transfer, and
 *   otherwise the pre-votes of a quorum, if PreVote is on.
 * - A replica that has promised a leader not to vote keeps that promise, also across a restart.
 */
export class VoteJustified extends ShadowStateChecker implements Checker {
  readonly name = 'vote-justified';
  readonly property =
    'A replica votes only for an up-to-date candidate, and not while it has promised not to (paper 5.4.1, dissertation 6.4.1).';
  readonly watches = ['sent', 'received', 'step'] as const;
  hasExamined = false;
  readonly #isTimed: boolean;
  readonly #voters = new Map<NodeId, Voter>();

  /** @param isTimed - Whether promises are checked. No clock may then run faster than the observer's. */
  constructor(isTimed: boolean) {
    super();
    this.#isTimed = isTimed;
  }

  observe(world: WorldObservation): string | null {
    const { replica, atMs } = world;
    if (world.kind === 'wiped' || world.kind === 'rolled-back') this.#voters.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation: seen } = world;
    const voter = this.#voters.getOrInsertComputed(replica, () => new Voter());
    if (seen.kind === 'step') voter.state = seen.state;
    if (seen.kind === 'received') this.#onReceived(replica, voter, seen.envelope, atMs);
    return seen.kind === 'sent' ? this.#onSent(replica, voter, seen.envelope, atMs) : null;
  }

  #onReceived(replica: NodeId, voter: Voter, { from, message }: Envelope, atMs: number): void {
    if (message.kind === 'Heartbeat') voter.heardAtMs ??= atMs;
    else if (message.kind === 'TimeoutNow') voter.transfers.add(message.term + 1);
    else if (message.kind === 'PreVoteResponse' && message.granted)
      voter.preVotes.set(
        message.term,
        (voter.preVotes.get(message.term) ?? new Set<string>()).add(identityKey(from)),
      );
    else if (message.kind === 'RequestVote') {
      const key = `${identityKey(from)} ${message.term}`;
      const last = lastOf(message);
      const isBehind = voter.requests.get(key) !== null && isLessUpToDate(last, this.#lastOn(replica));
      voter.requests.set(key, isBehind ? last : null);
      // The leader of the previous term gave up its lease for the transfer, and older leases had expired before.
      if (message.leadershipTransfer && message.term > voter.promise.term) voter.promise.untilMs = 0;
    }
  }

  #onSent(replica: NodeId, voter: Voter, { from, to, message }: Envelope, atMs: number): string | null {
    if (message.kind === 'HeartbeatResponse') {
      const untilMs = (voter.heardAtMs ?? 0) + message.promiseMs - ROUNDING_MS;
      if (this.#isTimed && untilMs > voter.promise.untilMs) voter.promise = { term: message.term, untilMs };
      voter.heardAtMs = null;
      return null;
    }
    let fault: string | null = null;
    if (message.kind === 'RequestVote')
      fault = this.#checkCampaign(replica, voter, identityKey(from), message);
    else if (message.kind === 'VoteResponse' && message.granted) {
      const last = voter.requests.get(`${to.id}/${to.incarnation} ${message.term}`);
      if (last === undefined) fault = 'that candidate had not asked';
      // The voter's log can change while the vote waits for the disk, so it must have been ahead at both moments.
      else if (last !== null && isLessUpToDate(last, this.#lastOn(replica)))
        fault = `its own log is ahead of the candidate's, which ends with entry ${last.index} of term ${last.term}`;
    } else return null;
    this.hasExamined = true;
    const { term, untilMs } = voter.promise;
    if (message.term > term && atMs < untilMs)
      fault ??= `it had promised the leader of term ${term} not to vote for another ${Math.ceil(untilMs - atMs)} ms`;
    const action = message.kind === 'RequestVote' ? 'campaigned' : `voted for ${to.id}`;
    return fault === null ? null : `${replica} ${action} in term ${message.term}, but ${fault}`;
  }

  #checkCampaign(replica: NodeId, voter: Voter, self: string, request: RequestVote): string | null {
    if (isLessUpToDate(this.#lastOn(replica), lastOf(request)))
      return `its log does not reach entry ${request.lastLogIndex} of term ${request.lastLogTerm}, as it claimed`;
    if (request.leadershipTransfer) {
      voter.promise.untilMs = 0;
      return voter.transfers.has(request.term) ? null : 'no leader had begun the transfer that it claimed';
    }
    const { state } = voter;
    if (state === null || !state.options.preVote) return null;
    const granted = new Set([self, ...(voter.preVotes.get(request.term) ?? [])]);
    if (
      state.configurations.some(
        ({ configuration }) => configuration.voters.length > 0 && isQuorum(configuration, granted),
      )
    )
      return null;
    return `only ${[...granted].join(', ')} had granted a pre-vote`;
  }

  #lastOn(replica: NodeId): LogPosition {
    return this.shadows.of(replica)?.issued.last ?? { index: 0, term: 0 };
  }
}

function lastOf({ lastLogIndex, lastLogTerm }: RequestVote): LogPosition {
  return { index: lastLogIndex, term: lastLogTerm };
}
