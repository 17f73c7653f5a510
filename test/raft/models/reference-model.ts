import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { AbstractLog } from './abstract-log.ts';
import {
  configurationAt,
  isUpToDate,
  lastIndex,
  latestConfigurations,
  replacedBy,
  termAt,
  withFloor,
} from './abstract-log.ts';
import { isRemovedVoter, mayCampaign, mustStepDown } from './membership-rules.ts';
import { decides, formatMembers, identityKey } from './naive-quorum.ts';
import {
  appended,
  appendedByLeader,
  checkInForce,
  commitByCounting,
  differenceOf,
  followCommit,
} from './replication-rules.ts';
import { diverge } from './rules.ts';
import { checkSent } from './sending-rules.ts';
import { enterTerm, type Observed, readRequestKey, type Server, type Step, snapshotKey } from './server.ts';

/**
 * A reference model of Raft: figure 2 of the paper, plus chapters 4 (membership) and 5 (snapshots) and
 * section 9.6 (pre-vote) of the dissertation. The model takes no actions of its own. It is given what a core
 * did in one step, checks that a rule allows each change, and updates its own state to match. If a change is
 * not allowed, it throws an error that names the broken rule.
 *
 * The model checks only what a server may do. It knows nothing about timers, flow control or when to act.
 */
export class ReferenceModel {
  readonly preVote: boolean;
  /**
   * The vote hold-off of each member identity: which leader it supports, and until when. Entries are never
   * removed, because a hold-off still applies after the server restarts.
   */
  readonly holdOffs = new Map<string, { readonly to: string; readonly until: number }>();
  /** Every snapshot that any server has taken, by `snapshotKey`. */
  readonly #snapshots = new Map<string, SnapshotMeta>();

  constructor(options: { readonly preVote: boolean }) {
    this.preVote = options.preVote;
  }

  /**
   * Checks one step of a core and applies it to `server`.
   *
   * @throws Divergence if the step breaks a rule.
   */
  step(server: Server, step: Step): void {
    const { observed } = step;
    const ledBefore = server.role === 'leader';
    server.stable = step.stable;
    if (step.misaddressed) checkUntouched(server, observed);
    this.#storeSnapshots(server, step);
    this.#changeTerm(server, step);
    this.#changeVote(server, step);
    recordMessage(server, step.received);
    this.#changeRole(server, observed);
    const expected = this.#changeLog(server, step);
    if (observed.applyingIndex > server.commitIndex) {
      diverge(
        'apply',
        server,
        `applies entries up to ${observed.applyingIndex}, but its commit index is ${server.commitIndex}`,
      );
    }
    if (server.role === 'leader' && observed.role !== 'leader') server.termStart = null;
    server.role = observed.role;
    if (mustStepDown(server)) diverge('leave', server, 'is still the leader');
    const wasLeader = ledBefore || server.role === 'leader';
    for (const envelope of observed.sent) {
      checkSent(this, server, { envelope, step, wasLeader, log: expected });
    }
  }

  /**
   * Records newly stored snapshots, and checks those that this server took itself (dissertation 5.1). A
   * snapshot received from a leader was already checked on the server that took it.
   */
  #storeSnapshots(server: Server, { stored }: Step): void {
    for (const meta of stored) {
      const key = snapshotKey(meta);
      if (!this.#snapshots.has(key)) {
        const { index, term, configuration } = meta;
        const inForce = index <= server.log.floor.index ? null : configurationAt(server.log, index);
        if (index > server.commitIndex || termAt(server.log, index) !== term) {
          diverge('snapshot', server, `took a snapshot of ${index}/${term}, which it has not committed`);
        }
        if (inForce !== null && inForce.id !== configuration.id) {
          diverge('snapshot', server, `took a snapshot of ${index} with configuration ${configuration.id}`);
        }
        this.#snapshots.set(key, meta);
      }
      server.snapshots.add(key);
    }
  }

  #changeTerm(server: Server, { received, now, observed }: Step): void {
    const { currentTerm } = observed;
    if (currentTerm === server.currentTerm) return;
    const moved = `went from term ${server.currentTerm} to ${currentTerm}`;
    if (currentTerm < server.currentTerm) diverge('currentTerm', server, moved);
    const request = received?.message;
    if (
      request?.kind === 'TimeoutNow' &&
      currentTerm === request.term + 1 &&
      request.term >= server.currentTerm
    ) {
      campaignByTransfer(server, request.term, observed);
      return;
    }
    if (
      request !== undefined &&
      'term' in request &&
      request.term === currentTerm &&
      carriesRealTerm(request)
    ) {
      if (request.kind === 'RequestVote' && !request.leadershipTransfer)
        this.#checkHoldOff(server, identityKey(received?.from ?? missing()), now);
      enterTerm(server, currentTerm, null);
      return;
    }
    if (observed.votedFor !== server.identity) diverge('currentTerm', server, moved);
    if (currentTerm !== server.currentTerm + 1) diverge('campaign', server, moved);
    if (server.role === 'leader') diverge('campaign', server, 'campaigns while it is the leader');
    if (!mayCampaign(server)) diverge('campaign', server, 'campaigns but is not a voter');
    if (this.preVote) this.#checkPreVotes(server, received);
    this.#checkHoldOff(server, server.identity, now);
    enterTerm(server, currentTerm, server.identity);
    server.role = 'candidate';
  }

  #checkPreVotes(server: Server, heard: Envelope | null): void {
    const { configuration } = latestConfigurations(server.log).latest;
    const granted = new Set([...server.preVotes, server.identity]);
    const response = heard?.message;
    if (response?.kind === 'PreVoteResponse' && response.granted && response.term === server.currentTerm + 1)
      granted.add(identityKey(heard?.from ?? missing()));
    if (!decides(granted, configuration))
      diverge('preVote', server, `campaigns with pre-votes only from ${formatMembers(granted)}`);
  }

  #changeVote(server: Server, { received, now, observed }: Step): void {
    const { votedFor } = observed;
    if (votedFor === server.votedFor) return;
    const moved = `voted for ${server.votedFor} and then for ${votedFor} in term ${server.currentTerm}`;
    if (server.votedFor !== null || votedFor === null) diverge('oneVote', server, moved);
    const request = received?.message;
    if (received === null || request?.kind !== 'RequestVote' || identityKey(received.from) !== votedFor)
      diverge('oneVote', server, moved);
    else if (request.term !== server.currentTerm)
      diverge('oneVote', server, `${moved}, for a request in term ${request.term}`);
    else if (!isUpToDate(server.log, request.lastLogIndex, request.lastLogTerm)) {
      diverge(
        'upToDate',
        server,
        `voted for a log that ends at ${request.lastLogIndex}/${request.lastLogTerm}`,
      );
    }
    if (request?.kind === 'RequestVote' && !request.leadershipTransfer)
      this.#checkHoldOff(server, votedFor ?? '', now);
    server.votedFor = votedFor;
  }

  #checkHoldOff(server: Server, candidate: string, now: number): void {
    const holdOff = this.holdOffs.get(server.identity);
    if (holdOff === undefined || now >= holdOff.until || holdOff.to === candidate) return;
    // The hold-off no longer applies: that leader stepped down when it committed its own removal.
    if (isRemovedVoter(server, holdOff.to)) return;
    diverge(
      'promise',
      server,
      `supports ${candidate} at ${now}, but its vote hold-off for ${holdOff.to} lasts until ${holdOff.until}`,
    );
  }

  #changeRole(server: Server, observed: Observed): void {
    if (observed.role === server.role) return;
    switch (observed.role) {
      case 'candidate':
        diverge(
          'campaign',
          server,
          `became a candidate in term ${server.currentTerm} without starting a campaign`,
        );
        break;
      case 'pre-candidate':
        if (server.role === 'leader' || !mayCampaign(server))
          diverge('campaign', server, 'requests pre-votes');
        server.role = 'pre-candidate';
        server.preVotes.clear();
        break;
      case 'leader':
        win(server);
        break;
      case 'follower':
        // Any server may become a follower at any time. For a leader, `step` changes the role later, after
        // checking what the server still did as leader.
        if (server.role !== 'leader') server.role = 'follower';
    }
  }

  /**
   * Checks and applies the step's changes to the log. Returns the log from which the step's messages were
   * built.
   */
  #changeLog(server: Server, step: Step): AbstractLog {
    const { received, observed } = step;
    const message = received?.message;
    let { log } = server;
    if (server.role === 'leader') commitByCounting(server, observed);
    else if (message?.kind === 'AppendEntries' && message.term === server.currentTerm) {
      log = appended(server, message, observed);
    }
    server.log = log;
    if (server.role === 'leader') log = appendedByLeader(server, observed);
    const whole = log;
    log = this.#withFloor(server, log, observed);
    const difference = differenceOf(log, observed.log);
    if (difference !== null)
      diverge(server.role === 'leader' ? 'appendOnly' : 'otherwise', server, difference);
    server.log = log;
    checkInForce(server, observed);
    if (server.role !== 'leader') followCommit(server, step);
    return termAt(whole, log.floor.index) === log.floor.term ? whole : log;
  }

  #withFloor(server: Server, log: AbstractLog, { log: { floor } }: Observed): AbstractLog {
    if (floor.index === log.floor.index && floor.term === log.floor.term) return log;
    const description = `moved its floor to ${floor.index}/${floor.term}`;
    if (floor.index <= log.floor.index) diverge('compact', server, description);
    const held = [...server.snapshots].map((key) => this.#snapshots.get(key) ?? missing());
    if (!held.some((meta) => meta.index >= floor.index))
      diverge('compact', server, `${description} without a snapshot`);
    const whole = held.find((meta) => meta.index === floor.index && meta.term === floor.term);
    if (termAt(log, floor.index) === floor.term) {
      if (whole === undefined && floor.index > server.commitIndex) diverge('compact', server, description);
      if (floor.index > server.commitIndex) server.commitIndex = floor.index;
      if (server.verifiedIndex < floor.index && whole !== undefined) server.verifiedIndex = floor.index;
      return withFloor(log, floor.index);
    }
    if (whole === undefined || server.role === 'leader') diverge('install', server, description);
    if (floor.index > server.commitIndex) server.commitIndex = floor.index;
    if (server.verifiedIndex < floor.index) server.verifiedIndex = floor.index;
    return replacedBy(whole ?? missing());
  }
}

/**
 * Checks a campaign started by TimeoutNow (dissertation 3.10). It needs no pre-votes and ignores the vote
 * hold-off for the leader that requested it.
 */
function campaignByTransfer(server: Server, term: Term, { votedFor }: Observed): void {
  const description = `campaigns in term ${term + 1} after a TimeoutNow`;
  if (term === server.currentTerm && server.role === 'leader')
    diverge('campaign', server, `${description}, but is the leader`);
  if (votedFor !== server.identity) diverge('campaign', server, `${description}, but voted for ${votedFor}`);
  if (!mayCampaign(server)) diverge('campaign', server, `${description}, but is not a voter`);
  enterTerm(server, term + 1, server.identity);
  server.role = 'candidate';
  server.byTransfer = true;
}

/**
 * Checks that a message addressed to another incarnation or cluster left the term, vote and log unchanged.
 */
function checkUntouched(server: Server, { currentTerm, votedFor, log }: Observed): void {
  const untouched = currentTerm === server.currentTerm && votedFor === server.votedFor;
  if (untouched && lastIndex(log) === lastIndex(server.log)) return;
  diverge(
    'identity',
    server,
    `acted on a message addressed to another incarnation or cluster, in term ${currentTerm}`,
  );
}

/**
 * Records what the server learns from a message. Except for pre-votes, only messages of the current term
 * count.
 */
function recordMessage(server: Server, heard: Envelope | null): void {
  if (heard === null) return;
  const from = identityKey(heard.from);
  const { message } = heard;
  if (message.kind === 'PreVoteResponse') {
    if (message.granted && message.term === server.currentTerm + 1) server.preVotes.add(from);
    return;
  }
  if (!('term' in message) || message.term !== server.currentTerm) return;
  switch (message.kind) {
    case 'VoteResponse':
      if (message.granted) server.votes.add(from);
      break;
    case 'AppendEntriesResponse':
      if (message.accepted) recordMatch(server, from, message.matchIndex);
      break;
    case 'HeartbeatResponse':
      recordMatch(server, from, message.matchIndex);
      server.answeredRounds.set(from, Math.max(message.round, server.answeredRounds.get(from) ?? 0));
      break;
    case 'AppendEntries':
    case 'Heartbeat':
    case 'TimeoutNow':
      server.leader = from;
      break;
    case 'ReadIndexRequest': {
      const key = readRequestKey(from, message.readId);
      if (!server.readRequests.has(key)) server.readRequests.set(key, server.lastRound);
      break;
    }
    case 'InstallSnapshot':
      server.leader = from;
      // The entries up to the snapshot index are committed, so both logs contain them (paper 5.4.3).
      if (message.snapshot.index <= server.commitIndex && message.snapshot.index > server.verifiedIndex)
        server.verifiedIndex = message.snapshot.index;
      break;
    default:
  }
}

function recordMatch(server: Server, from: string, matchIndex: Index): void {
  if (server.role !== 'leader') return;
  const known = server.matchIndex.get(from) ?? 0;
  if (matchIndex > known) server.matchIndex.set(from, matchIndex);
}

/**
 * Checks an election win: it needs the votes of a majority of each voter set (paper 5.2, dissertation 4.3).
 * The candidate's vote for itself counts only once it is durable.
 */
function win(server: Server): void {
  if (server.role !== 'candidate')
    diverge('win', server, `became leader directly from the role ${server.role}`);
  const { configuration } = latestConfigurations(server.log).latest;
  const { stable } = server;
  const voted = stable.currentTerm === server.currentTerm && stable.votedFor === server.identity;
  const votes = new Set(server.votes);
  if (voted) votes.add(server.identity);
  if (!decides(votes, configuration)) {
    diverge(
      'win',
      server,
      `became leader of term ${server.currentTerm} with votes only from ${formatMembers(votes)}`,
    );
  }
  server.role = 'leader';
  server.termStart = lastIndex(server.log) + 1;
}

/** Returns false for pre-vote requests and grants, whose term is one that no server has entered yet. */
function carriesRealTerm(message: Envelope['message']): boolean {
  if (message.kind === 'RequestPreVote') return false;
  return message.kind !== 'PreVoteResponse' || !message.granted;
}

function missing(): never {
  throw new Error('internal error: the reference model lacks a value that it should have recorded');
}
