import { describe, expect, test } from 'vitest';
import { snapshotOf, storeSnapshot } from '../../lab/kontiki-tests/explore/fake-disk.ts';
import type { Entry } from '../../src/raft/log/entry.ts';
import type { Configuration } from '../../src/raft/membership/configuration.ts';
import { isJoint } from '../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../src/raft/membership/membership.ts';
import type { Envelope, Message } from '../../src/raft/message.ts';
import type { RaftOptions } from '../../src/raft/options.ts';
import type { Progress } from '../../src/raft/replication/progress.ts';
import type { RaftState } from '../../src/raft/state.ts';
import { thrownBy } from '../support/failures.ts';
import { appendEntries, requestVote } from '../support/messages.ts';
import { Cluster } from './cluster.ts';
import { Lockstep } from './models/lockstep.ts';
import { Divergence, type Rule, rules } from './models/rules.ts';
import type { Observed } from './models/server.ts';
import { clusterId, command, group, memberOf, replica } from './sample-log.ts';

/**
 * A lockstep cluster with helpers for injecting bugs. It has three voters and two servers that may join, and
 * its leader a has committed `x` and `y`.
 */
class Sabotage {
  readonly lockstep: Lockstep;
  readonly cluster: Cluster;

  constructor(options: Partial<RaftOptions> = {}) {
    this.cluster = new Cluster([...'abcde'], {
      initialVoters: [...'abc'],
      options: { fastFailover: false, ...options },
    });
    this.lockstep = new Lockstep(this.cluster);
    this.lockstep.elect('a');
    this.cluster.propose('a', 'x', 'y');
    this.lockstep.settle();
  }

  /** Returns the live state of a core, so that a test can corrupt it in ways that no input could. */
  state(id: string): RaftState {
    return this.cluster.core(id).state;
  }

  drain(id: string): void {
    this.cluster.drain(this.cluster.replica(id));
  }

  deliver(id: string, from: string, message: Message, incarnation = `${id}-incarnation`): void {
    const sender = this.cluster.replica(from).disk.boot;
    this.cluster.deliver({
      clusterId,
      group,
      from: replica(from, sender),
      to: { id, incarnation },
      message,
    });
  }

  /**
   * Delivers a RequestVote from `from` to `id`. By default the candidate claims a log as long as the
   * receiver's.
   */
  askForVote(id: string, from: string, term: number, lastLogIndex = this.state(id).log.lastIndex): void {
    const lastLogTerm = lastLogIndex === 0 ? 0 : this.state(id).hardState.term;
    this.deliver(id, from, requestVote({ term, lastLog: [lastLogIndex, lastLogTerm] }));
  }

  falsify(id: string, change: (observed: Observed) => Partial<Observed> | null): void {
    this.lockstep.tamper = (observed, target) => {
      const overrides = target.id === id ? change(observed) : null;
      return overrides === null ? observed : { ...observed, ...overrides };
    };
  }

  /** Makes the model see `change(message)` in place of each message of this kind that the core sends. */
  falsifyMessages<Kind extends Message['kind']>(
    id: string,
    kind: Kind,
    change: (message: Extract<Message, { kind: Kind }>) => Message,
  ): void {
    this.falsify(id, ({ sent }) => ({
      sent: sent.map((envelope) => ({
        ...envelope,
        message:
          envelope.message.kind === kind
            ? change(envelope.message as Extract<Message, { kind: Kind }>)
            : envelope.message,
      })),
    }));
  }

  /** Delivers only the in-flight messages of one kind from `from` to `to`. */
  deliverOnly(from: string, to: string, kind: Message['kind']): void {
    for (const envelope of [...this.cluster.network]) {
      const { from: sender, to: receiver, message } = envelope;
      if (sender.id === from && receiver.id === to && message.kind === kind) this.cluster.deliver(envelope);
    }
  }

  /**
   * Makes the logs diverge: a appends an entry that no other server receives, and then b is elected without
   * a.
   */
  forkLogs(): void {
    const others = ({ from, to }: Envelope): boolean => from.id !== 'a' && to.id !== 'a';
    this.cluster.propose('a', 'only here');
    this.lockstep.settle(() => false);
    this.lockstep.elect('b', others);
  }

  change(id: string, change: Parameters<ReturnType<Cluster['core']>['proposeMembership']>[1]): void {
    const result = this.cluster.core(id).proposeMembership(this.cluster.now, change, null);
    if (!result.accepted) throw new Error(result.why);
    this.drain(id);
  }

  run(ms: number, passes: (envelope: Envelope) => boolean = () => true): void {
    for (const end = this.cluster.now + ms; this.cluster.now < end;) {
      this.cluster.run(20, passes);
      this.lockstep.settle(passes);
    }
  }

  configuration(id: string): Configuration {
    return currentConfiguration(this.state(id));
  }

  /** Overwrites fields of the core's latest configuration, so that it no longer matches the log. */
  overrideConfiguration(id: string, change: Partial<Configuration>): void {
    const { configurations } = this.state(id);
    const latest = configurations.at(-1);
    if (latest === undefined) throw new Error(`${id} has no configuration`);
    configurations.splice(-1, 1, { ...latest, configuration: { ...latest.configuration, ...change } });
  }
}

const withoutVoteHoldOff = { checkQuorum: false, preVote: false };

const bugs: readonly {
  readonly rule: Rule;
  readonly name: string;
  readonly options?: Partial<RaftOptions>;
  readonly plant: (s: Sabotage) => void;
}[] = [
  {
    rule: 'currentTerm',
    name: 'a term increase without a message or a campaign',
    plant: (s) => {
      s.state('b').hardState = { term: 9, votedFor: null };
      s.drain('b');
    },
  },
  {
    rule: 'currentTerm',
    name: 'a term that decreases',
    plant: (s) => {
      s.falsify('b', ({ currentTerm }) => ({ currentTerm: currentTerm - 1 }));
      s.run(200);
    },
  },
  {
    rule: 'carryTerm',
    name: 'a heartbeat that carries the previous term',
    plant: (s) => {
      s.falsifyMessages('a', 'Heartbeat', (message) => ({ ...message, term: message.term - 1 }));
      s.run(200);
    },
  },
  {
    rule: 'campaign',
    name: 'a non-voter that campaigns',
    plant: (s) => {
      const { configurations, timers } = s.state('d');
      configurations.push({
        index: 0,
        configuration: { id: '1.1', voters: [memberOf('d')], outgoing: [], learners: [], retired: [] },
      });
      timers.election = s.cluster.now;
      s.cluster.core('d').tick(s.cluster.now);
      s.drain('d');
    },
  },
  {
    rule: 'preVote',
    name: 'a campaign without pre-votes',
    plant: (s) => {
      s.falsify('b', ({ role, currentTerm }) =>
        role === 'pre-candidate'
          ? { role: 'candidate', currentTerm: currentTerm + 1, votedFor: 'b/b-incarnation', sent: [] }
          : null,
      );
      s.cluster.fireTimer('b');
    },
  },
  {
    rule: 'grantPreVote',
    name: 'a pre-vote granted while in contact with a leader',
    plant: (s) => {
      const { hardState, log } = s.state('b');
      s.run(200);
      s.state('b').leaderHeardAt = null;
      const end = { lastLogIndex: log.lastIndex, lastLogTerm: hardState.term };
      s.deliver('b', 'c', { kind: 'RequestPreVote', term: hardState.term + 1, ...end });
    },
  },
  {
    rule: 'oneVote',
    name: 'a second vote in one term',
    options: withoutVoteHoldOff,
    plant: (s) => {
      const { term } = s.state('b').hardState;
      s.state('b').hardState = { term, votedFor: null };
      s.state('b').durable.hardState = { term, votedFor: null };
      s.askForVote('b', 'c', term);
    },
  },
  {
    rule: 'upToDate',
    name: 'a vote for a candidate whose log is behind',
    options: withoutVoteHoldOff,
    plant: (s) => {
      const { term } = s.state('b').hardState;
      s.falsify('b', () => ({ currentTerm: term + 1, votedFor: 'c/c-incarnation' }));
      s.askForVote('b', 'c', term + 1, 0);
    },
  },
  {
    rule: 'promise',
    name: 'a vote during the hold-off after a heartbeat',
    plant: (s) => {
      s.run(200);
      s.state('b').leaderHeardAt = null;
      s.askForVote('b', 'c', s.state('b').hardState.term + 1);
    },
  },
  {
    rule: 'votePersisted',
    name: 'a vote sent before it is durable',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.askForVote('b', 'c', s.state('b').hardState.term + 1);
      s.state('b').durable.hardState = s.state('b').hardState;
      s.drain('b');
    },
  },
  {
    rule: 'win',
    name: 'a vote that is counted but was never received',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.cluster.fireTimer('b');
      s.state('b').votes.push({ member: memberOf('c'), granted: true });
      s.cluster.persist('b');
    },
  },
  {
    rule: 'win',
    name: 'a vote from a non-voter that is counted',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.cluster.fireTimer('b');
      const voters = [memberOf('b'), memberOf('c'), memberOf('d')];
      s.overrideConfiguration('b', { voters });
      s.cluster.persist('b');
      s.deliver('b', 'd', { kind: 'VoteResponse', term: s.state('b').hardState.term, granted: true });
    },
  },
  {
    rule: 'noop',
    name: 'a leader whose first entry is a command',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.falsify('b', ({ role, log, currentTerm }) =>
        role === 'leader' ? { log: withLast(log, command(log.entries.length, currentTerm)) } : null,
      );
      s.lockstep.elect('b');
    },
  },
  {
    rule: 'appendOnly',
    name: 'a leader that deletes an entry from its log',
    plant: (s) => {
      s.falsify('a', ({ log }) => ({ log: { ...log, entries: log.entries.slice(0, -1) } }));
      s.run(200);
    },
  },
  {
    rule: 'consistency',
    name: 'entries accepted although the previous entry does not match',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.forkLogs();
      const { term } = s.state('b').hardState;
      const { lastIndex } = s.state('a').log;
      const [run] = s.state('a').log.runs.slice(-1);
      if (run === undefined) throw new Error('the log is empty');
      s.state('a').log.runs.push({ term, firstIndex: lastIndex });
      s.deliver(
        'a',
        'b',
        appendEntries({ term, prev: [lastIndex, term], entries: [command(lastIndex + 1, term)] }),
      );
    },
  },
  {
    rule: 'conflict',
    name: 'a conflicting entry that is replaced while the entry after it is kept',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.cluster.propose('a', 'only here');
      s.forkLogs();
      const { entries } = s.cluster.replica('a').disk;
      const end = entries.slice(-1);
      s.falsify('a', ({ log, currentTerm }) =>
        log.entries.at(-1)?.term === currentTerm && log.entries.length < entries.length
          ? { log: { ...log, entries: [...log.entries, ...end] } }
          : null,
      );
      s.run(300);
    },
  },
  {
    rule: 'otherwise',
    name: "a follower's log that changes without a message",
    plant: (s) => {
      s.falsify('b', ({ log }) => ({ log: { ...log, entries: log.entries.slice(0, -1) } }));
      s.cluster.fireTimer('b');
    },
  },
  {
    rule: 'commitForward',
    name: 'a commit index that decreases',
    plant: (s) => {
      s.run(200);
      s.falsify('b', ({ commitIndex }) => ({ commitIndex: commitIndex - 1, applyingIndex: 0 }));
      s.run(200);
    },
  },
  {
    rule: 'commitQuorum',
    name: 'an entry committed while it is on only one of three disks',
    plant: (s) => {
      s.cluster.propose('a', 'z');
      const { progress, log } = s.state('a');
      for (const one of progress) setMatchIndex(one, log.lastIndex);
      s.cluster.persist('a');
    },
  },
  {
    rule: 'commitQuorum',
    name: 'a joint configuration that commits with only the new voters',
    plant: (s) => {
      const carriesJointEntry = ({ to, message }: Envelope): boolean =>
        'bc'.includes(to.id) && message.kind === 'AppendEntries' && message.entries.some(isJointEntry);
      s.change('a', { add: [memberOf('d'), memberOf('e')], remove: ['b', 'c'] });
      for (let turn = 0; turn < 100 && !isJoint(s.configuration('a')); turn += 1) {
        s.cluster.fireTimer('a');
        s.lockstep.settle((envelope) => !carriesJointEntry(envelope) && !isJoint(s.configuration('a')));
      }
      s.overrideConfiguration('a', { outgoing: [] });
      s.run(500, (envelope) => !carriesJointEntry(envelope));
    },
  },
  {
    rule: 'commitOwnTerm',
    name: 'an entry from an older term committed by counting replicas (figure 8)',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.cluster.propose('a', 'on all disks, and not committed');
      s.lockstep.settle(({ to }) => to.id !== 'a');
      s.lockstep.elect(
        'b',
        ({ message }) => message.kind.endsWith('Vote') || message.kind === 'VoteResponse',
      );
      s.state('b').termStartIndex = 0;
      s.cluster.run(150);
      s.cluster.settle();
    },
  },
  {
    rule: 'commitFollow',
    name: "a follower that applies the leader's commit index to its own stale entries",
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.forkLogs();
      const { term } = s.state('b').hardState;
      const { lastIndex } = s.state('a').log;
      s.deliver('a', 'b', { kind: 'Heartbeat', term, round: 1, leaderCommit: 0, freshness: null });
      s.state('a').verifiedIndex = lastIndex;
      s.deliver('a', 'b', { kind: 'Heartbeat', term, round: 2, leaderCommit: lastIndex, freshness: null });
    },
  },
  {
    rule: 'apply',
    name: 'an entry applied before it is committed',
    plant: (s) => {
      s.falsify('b', ({ commitIndex }) => ({ applyingIndex: commitIndex + 1 }));
      s.run(200);
    },
  },
  {
    rule: 'sendOwnLog',
    name: 'an AppendEntries with the wrong prevLogTerm',
    plant: (s) => {
      s.falsifyMessages('a', 'AppendEntries', (message) => ({
        ...message,
        prevLogTerm: message.prevLogTerm - 1,
      }));
      s.cluster.propose('a', 'z');
    },
  },
  {
    rule: 'sendCommit',
    name: 'an AppendEntries with a commit index that the leader has not reached',
    plant: (s) => {
      s.falsifyMessages('a', 'AppendEntries', (message) => ({
        ...message,
        leaderCommit: message.leaderCommit + 1,
      }));
      s.cluster.propose('a', 'z');
    },
  },
  {
    rule: 'heartbeatCommit',
    name: "a heartbeat whose commit index is beyond the receiver's matchIndex",
    plant: (s) => {
      const { progress, commitIndex } = s.state('a');
      const { lastIndex } = s.state('a').log;
      s.cluster.crash('c');
      s.cluster.propose('a', 'z');
      s.lockstep.settle();
      expect(s.state('a').commitIndex).toBeGreaterThan(commitIndex);
      const silent = progress.find(({ member }) => member.id === 'c');
      if (silent !== undefined) setMatchIndex(silent, lastIndex + 1);
      s.run(200);
    },
  },
  {
    rule: 'askForVotes',
    name: 'a candidate that claims a longer log than it has',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.falsifyMessages('b', 'RequestVote', (message) => ({
        ...message,
        lastLogIndex: message.lastLogIndex + 1,
      }));
      s.lockstep.elect('b');
    },
  },
  {
    rule: 'acknowledge',
    name: 'an entry acknowledged before it is durable',
    plant: (s) => {
      s.cluster.propose('a', 'z');
      s.cluster.settle();
      s.state('b').durable.index = s.state('b').log.lastIndex;
      s.drain('b');
    },
  },
  {
    rule: 'inForce',
    name: 'a follower that does not use a configuration as soon as it is appended',
    plant: (s) => {
      s.change('a', { update: [{ id: 'c', address: 'elsewhere:1' }] });
      s.cluster.onStep = ((onStep) => (target) => {
        if (target.id === 'b' && s.state('b').configurations.length > 1) s.state('b').configurations.pop();
        onStep(target);
      })(s.cluster.onStep);
      s.lockstep.settle();
    },
  },
  {
    rule: 'ownTermFirst',
    name: "a membership change before an entry of the leader's term is committed (Ongaro 2015)",
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.lockstep.elect(
        'b',
        ({ message }) => message.kind.endsWith('Vote') || message.kind === 'VoteResponse',
      );
      s.state('b').termStartIndex = 0;
      s.change('b', { add: [memberOf('d')] });
    },
  },
  {
    rule: 'oneChange',
    name: 'a membership change while the previous one is uncommitted',
    plant: (s) => {
      s.change('a', { update: [{ id: 'c', address: 'elsewhere:1' }] });
      const { configurations } = s.state('a');
      const latest = configurations.at(-1);
      if (latest === undefined) throw new Error('no configuration');
      s.state('a').change = null;
      configurations.splice(-1, 1, { ...latest, index: 1 });
      s.change('a', { demote: ['c'] });
    },
  },
  {
    rule: 'jointPath',
    name: 'a change of voters that skips the joint configuration',
    plant: (s) => {
      s.change('a', { add: [memberOf('d')] });
      const { change } = s.state('a');
      if (change === null) throw new Error('no membership change is in progress');
      Object.assign(change.plan, { needsJoint: false });
      s.run(1000);
    },
  },
  {
    rule: 'retired',
    name: 'a replaced incarnation that is added again',
    plant: (s) => {
      const again = { ...memberOf('d'), incarnation: 'd-incarnation-2' };
      s.change('a', { add: [{ ...again, role: 'learner' }] });
      s.run(300);
      s.change('a', { replace: [{ id: 'd', by: memberOf('d') }] });
      s.run(300);
      expect(s.configuration('a').retired).toHaveLength(1);
      s.overrideConfiguration('a', { retired: [] });
      s.change('a', { replace: [{ id: 'd', by: again }] });
    },
  },
  {
    rule: 'leave',
    name: 'a leader that keeps leading after its removal is committed',
    plant: (s) => {
      s.falsify('a', ({ role }) => (role === 'follower' ? { role: 'leader' } : null));
      s.change('a', { remove: ['a'] });
      s.run(1000);
    },
  },
  {
    rule: 'snapshot',
    name: 'a snapshot of uncommitted entries',
    plant: (s) => {
      s.cluster.propose('a', 'z');
      const { index, term, configuration } = {
        ...s.cluster.snapshotOf('a', 1).meta,
        index: s.state('a').log.lastIndex,
      };
      storeSnapshot(s.cluster.replica('a').disk, snapshotOf([], { index, term, configuration }));
      s.drain('a');
    },
  },
  {
    rule: 'compact',
    name: 'a log compacted without a stored snapshot',
    plant: (s) => {
      const { applied } = s.cluster.replica('a');
      const { meta } = s.cluster.snapshotOf('a', applied.length);
      s.cluster.core('a').snapshotTaken(s.cluster.now, meta, meta.index + 1);
      s.drain('a');
    },
  },
  {
    rule: 'install',
    name: 'a log replaced by a floor that matches no stored snapshot',
    plant: (s) => {
      s.falsify('b', ({ log }) => ({ log: { floor: { ...log.floor, term: 9 }, entries: [] } }));
      s.cluster.compact('b');
    },
  },
  {
    rule: 'sendSnapshot',
    name: 'a snapshot sent with the wrong digest',
    plant: (s) => {
      s.cluster.compact('a');
      s.lockstep.settle();
      s.falsifyMessages('a', 'InstallSnapshot', (message) => ({
        ...message,
        snapshot: { ...message.snapshot, digest: 'another' },
      }));
      s.change('a', { add: [memberOf('d')] });
      s.run(1000);
    },
  },
  {
    rule: 'identity',
    name: 'a vote for a request addressed to an earlier incarnation',
    options: withoutVoteHoldOff,
    plant: (s) => {
      const { term } = s.state('b').hardState;
      s.falsify('b', () => ({ currentTerm: term + 1, votedFor: 'c/c-incarnation' }));
      const { lastIndex } = s.state('b').log;
      const end = { lastLogIndex: lastIndex, lastLogTerm: term };
      s.deliver(
        'b',
        'c',
        { kind: 'RequestVote', term: term + 1, ...end, leadershipTransfer: false },
        'b-incarnation-0',
      );
    },
  },
  {
    rule: 'transfer',
    name: 'a TimeoutNow sent to a peer that lacks an entry',
    plant: (s) => {
      s.cluster.propose('a', 'z');
      const progress = s.state('a').progress.find(({ member }) => member.id === 'b');
      if (progress !== undefined) setMatchIndex(progress, s.state('a').log.lastIndex);
      s.cluster.transfer('a', 'b');
    },
  },
  {
    rule: 'waive',
    name: 'an ordinary campaign that sets leadershipTransfer',
    options: withoutVoteHoldOff,
    plant: (s) => {
      s.falsifyMessages('b', 'RequestVote', (message) => ({ ...message, leadershipTransfer: true }));
      s.lockstep.elect('b');
    },
  },
  {
    rule: 'promise',
    name: 'a campaign during the vote hold-off, without a TimeoutNow',
    options: { preVote: false },
    plant: (s) => {
      s.run(200);
      const { state } = s.cluster.core('b');
      state.timers.election = s.cluster.now;
      s.cluster.core('b').tick(s.cluster.now);
      s.drain('b');
    },
  },
  {
    rule: 'upToDate',
    name: 'a vote for a transfer target whose log is behind',
    plant: (s) => {
      const { hardState } = s.state('b');
      s.falsify('b', () => ({ currentTerm: hardState.term + 1, votedFor: 'c/c-incarnation' }));
      s.deliver(
        'b',
        'c',
        requestVote({ term: hardState.term + 1, lastLog: [1, 1], leadershipTransfer: true }),
      );
    },
  },
  {
    rule: 'askLeader',
    name: 'a ReadIndex request sent to a server that is not the leader',
    plant: (s) => {
      s.state('b').leader = memberOf('c');
      s.cluster.read('b');
    },
  },
  {
    rule: 'readIndex',
    name: 'a ReadIndex response confirmed by a heartbeat round sent before the request',
    plant: (s) => {
      s.cluster.core('a').proposeMembership(s.cluster.now, { demote: ['b'] }, null);
      s.drain('a');
      s.lockstep.settle();
      s.cluster.read('a');
      s.cluster.read('b');
      s.deliverOnly('b', 'a', 'ReadIndexRequest');
      for (const read of s.state('a').reads) read.round = 1;
      s.drain('a');
    },
  },
  {
    rule: 'readIndex',
    name: 'a ReadIndex response whose index is not the commit index',
    plant: (s) => {
      s.falsifyMessages('a', 'ReadIndexResponse', (message) => ({ ...message, index: message.index - 1 }));
      s.cluster.read('b');
      s.lockstep.settle();
    },
  },
  {
    rule: 'readIndex',
    name: "a ReadIndex response before an entry of the leader's term is committed",
    plant: (s) => {
      s.cluster.crash('a');
      s.lockstep.elect('b', ({ message }) => message.kind.includes('Vote'));
      s.cluster.fireTimer('b');
      s.lockstep.settle(({ message }) => message.kind.includes('Heartbeat'));
      const readId = s.cluster.read('c');
      const { hardState, commitIndex, self } = s.state('b');
      const message = {
        kind: 'ReadIndexResponse',
        term: hardState.term,
        readId,
        index: commitIndex,
      } as const;
      s.falsify('b', ({ sent }) => ({
        sent: [...sent, { clusterId, group, from: self, to: s.state('c').self, message }],
      }));
      s.deliverOnly('c', 'b', 'ReadIndexRequest');
    },
  },
];

/** Makes the leader assume that the peer's log matches its own up to `matchIndex`. */
function setMatchIndex(progress: Progress, matchIndex: number): void {
  Object.assign(progress, { matchIndex, nextIndex: matchIndex + 1, inflight: [], inflightBytes: 0 });
}

function isJointEntry(entry: Entry): boolean {
  return entry.kind === 'configuration' && isJoint(entry.configuration);
}

function withLast(log: Observed['log'], entry: Entry): Observed['log'] {
  return { ...log, entries: [...log.entries.slice(0, -1), { ...entry, index: log.entries.length }] };
}

describe('the reference model of Raft, which checks each step of the core, reports which rule an injected bug breaks', () => {
  test.each(bugs)('$rule: $name', ({ rule, options, plant }) => {
    const sabotage = new Sabotage(options);
    const caught = thrownBy(() => plant(sabotage));
    expect(caught).toBeInstanceOf(Divergence);
    if (!(caught instanceof Divergence)) return;
    expect(caught.rule, caught.message).toBe(rule);
    expect(caught.message).toMatch(/^rule "[^"]+": [a-e] /);
  });

  test('every rule is covered by at least one injected bug', () => {
    expect([...new Set(bugs.map(({ rule }) => rule))].sort()).toEqual(Object.keys(rules).sort());
  });

  test('no rule is broken by elections, membership changes, compaction and reads when no bug is injected', () => {
    for (const options of [{}, withoutVoteHoldOff]) {
      const story = new Sabotage(options);
      story.change('a', { add: [memberOf('d')] });
      story.run(1000);
      story.cluster.compact('a');
      story.change('a', { remove: ['a'], add: [memberOf('e')] });
      story.run(3000);
      story.lockstep.elect('b');
      story.cluster.read('c');
      story.cluster.transfer('b', 'c');
      story.run(1000);
      story.cluster.read('b');
      story.lockstep.elect('b');
      story.cluster.propose('b', 'after all that');
      story.run(500);
      for (const id of 'bcde')
        expect(story.cluster.replica(id).applied.at(-1), id).toMatchObject({ kind: 'command' });
    }
  });
});
