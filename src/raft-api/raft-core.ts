import type { Role } from '../raft/event.ts';
import { type Incarnation, type NodeId, sameMember } from '../raft/identity.ts';
import { InvariantViolation } from '../raft/invariant-violation.ts';
import type { Index, Term } from '../raft/log/entry.ts';
import { plainConfiguration } from '../raft/log/entry-codec.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import { logIsEmpty } from '../raft/membership/bootstrap.ts';
import { type Configuration, emptyConfiguration } from '../raft/membership/configuration.ts';
import { currentConfiguration } from '../raft/membership/membership.ts';
import type { RefusedMembership } from '../raft/membership/membership-change.ts';
import type { Envelope } from '../raft/message.ts';
import { anInteger, formatValue, validateOptions } from '../raft/option-validation.ts';
import type { RandomSource } from '../raft/options.ts';
import { peersInContact } from '../raft/quiescence.ts';
import { type ProposeResult, Raft, type TransferRefusal } from '../raft/raft.ts';
import {
  aChange,
  anEnvelope,
  anId,
  aSnapshot,
  aTime,
  type CoreMembershipChange,
  coreOptions,
  type RaftCoreOptions,
  raftOptionsOf,
  someCommands,
} from './arguments.ts';
import { CoreMisused, refuseProblems } from './core-misused.ts';
import { EffectQueue } from './effect-queue.ts';
import type {
  ApplyTask,
  CoreEffect,
  CoreTask,
  LoadSnapshotTask,
  LoadTask,
  RestoreTask,
  StoreSnapshotTask,
  WriteTask,
} from './effects.ts';
import { type CoreEntry, type CoreHardState, nextHardState, outlineLog } from './stored-state.ts';

export interface CoreStatus {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly lastIndex: Index;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  /** The latest configuration in the log, which may not be committed yet. */
  readonly configuration: Configuration;
  /** The number of effects that still need a call of `complete`. */
  readonly pendingEffects: number;
}

/** What the leader knows of another member. */
export interface CoreProgress {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** The member's log is known to be durable and equal to the leader's up to this index. */
  readonly matchIndex: Index;
  /** The next entry to send. */
  readonly nextIndex: Index;
  /** Whether the leader is searching for the end of their common log, sending entries, or sending a snapshot. */
  readonly mode: 'probe' | 'replicate' | 'snapshot';
  /** Whether the member has answered a heartbeat that was sent within `electionTimeoutMinMs` of the last input. */
  readonly isInContact: boolean;
}

/**
 * One replica's Raft algorithm, without I/O. The same inputs give the same effects.
 *
 * Every input takes `now`, the time in milliseconds on a monotonic clock. After any inputs, call `takeEffects` until it
 * returns none, and arrange to call `tick` at `deadline`. docs/guide/raft-core.md lists what the caller must guarantee.
 *
 * A call with an invalid argument or out of order throws `CoreMisused`, and changes nothing. After any other error,
 * such as `InvariantViolation`, the core has stopped, and every further input throws that error again.
 */
export class RaftCore {
  readonly #raft: Raft;
  readonly #effects: EffectQueue;
  #stopped: { readonly error: unknown } | null = null;

  constructor(options: RaftCoreOptions) {
    refuseProblems(validateOptions(options, coreOptions));
    const { clusterId, now, stored = {}, bootstrap: voters = [] } = options;
    const hardState = nextHardState(stored, clusterId, options);
    this.#raft = startRaft(options, hardState);
    this.#effects = new EffectQueue(this.#raft, hardState, stored.appliedIndex ?? 0);
    // Only one replica writes entry 1, because entries with the same index and term must be equal (paper 5.3).
    if (voters[0] !== undefined && sameMember(voters[0], options) && logIsEmpty(this.#raft.state))
      this.#raft.bootstrap(now, clusterId, plainConfiguration({ ...emptyConfiguration, id: '1.1', voters }));
  }

  /** The time at which `tick` is next due, or null if no timer is set. Any other call can change it. */
  get deadline(): number | null {
    return this.#raft.deadline;
  }

  status(): CoreStatus {
    const { state } = this.#raft;
    return {
      role: state.role,
      term: state.hardState.term,
      leader: state.leader?.id ?? null,
      lastIndex: state.log.lastIndex,
      commitIndex: state.commitIndex,
      appliedIndex: state.appliedIndex,
      configuration: plainConfiguration(currentConfiguration(state)),
      pendingEffects: this.#effects.pendingCount,
    };
  }

  /** Returns the progress of every other member on a leader, and an empty list on other replicas. */
  progress(): CoreProgress[] {
    const { state } = this.#raft;
    const inContact = peersInContact(state);
    return state.progress
      .filter(({ departing }) => departing === null)
      .map((peer) => {
        const { member, matchIndex, nextIndex, mode } = peer;
        const { id, incarnation } = member;
        return { id, incarnation, matchIndex, nextIndex, mode, isInContact: inContact.includes(peer) };
      });
  }

  /** Runs the timers that are due. An early call does no harm. */
  tick(now: number): void {
    this.#input(now, () => this.#raft.tick(now));
  }

  /**
   * Handles a message from another core.
   *
   * @throws InvariantViolation if the leader reports that this replica's storage has gone back in time.
   */
  receive(now: number, envelope: Envelope): void {
    this.#input(now, () => {
      refuseProblems(anEnvelope('envelope', envelope, null));
      this.#stopIfRolledBack(envelope);
      this.#raft.receive(now, envelope);
    });
  }

  /**
   * Appends all of the commands on a leader, or none. A command is committed once an `apply` effect has an entry with
   * its index and term. If that index is applied with another term, the command was dropped.
   */
  propose(now: number, commands: readonly Uint8Array[]): ProposeResult {
    return this.#input(now, () => {
      refuseProblems(someCommands('commands', commands, null));
      return this.#raft.propose(
        now,
        commands.map((payload) => ({ kind: 'command', payload })),
      );
    });
  }

  /**
   * Starts a linearizable read on any member (dissertation 6.4), and returns the id of its `read-ready` effect. The
   * read waits through elections and partitions until it is cancelled.
   */
  read(now: number): number {
    return this.#input(now, () => {
      const readId = this.#raft.requestRead(now, false);
      if (readId === null) throw new InvariantViolation('the core has stopped');
      this.#effects.awaitRead(readId.sequence);
      return readId.sequence;
    });
  }

  /** Forgets a read whose caller has given up. */
  cancelRead(now: number, readId: number): void {
    this.#input(now, () => {
      refuseProblems(anInteger(1)('readId', readId, null));
      this.#raft.cancelRead(now, { boot: this.#raft.state.self.boot, sequence: readId });
      this.#effects.cancelRead(readId);
    });
  }

  /**
   * Starts a membership change on a leader. New voters catch up as learners, and joint consensus follows
   * (dissertation 4.3). A `membership-ended` effect reports the outcome.
   */
  changeMembership(
    now: number,
    change: CoreMembershipChange,
  ): { readonly accepted: true; readonly changeId: number } | RefusedMembership {
    return this.#input(now, () => {
      refuseProblems(aChange('change', change, null));
      const result = this.#raft.proposeMembership(now, change, null);
      return result.accepted ? { accepted: true, changeId: result.changeId.sequence } : result;
    });
  }

  /**
   * Starts a leadership transfer on a leader (dissertation 3.10). It refuses commands until the
   * `leadership-transfer-ended` effect, which follows within `electionTimeoutMaxMs`.
   *
   * @param to - Default: the most up-to-date voter that is in contact.
   */
  transferLeadership(
    now: number,
    to?: NodeId,
  ):
    | { readonly accepted: true; readonly to: NodeId }
    | { readonly accepted: false; readonly reason: TransferRefusal; readonly why: string } {
    return this.#input(now, () => {
      if (to !== undefined) refuseProblems(anId('to', to, null));
      const result = this.#raft.transferLeadership(now, to ?? null);
      return result.accepted ? { accepted: true, to: result.to } : result;
    });
  }

  /**
   * Reports that a peer's process seems to be gone, for example because it refuses connections. If a quorum reports
   * its leader, it elects another without waiting for an election timeout. A false report is safe.
   */
  peerLost(now: number, id: NodeId): void {
    this.#input(now, () => {
      refuseProblems(anId('id', id, null));
      this.#raft.peerLost(now, id);
    });
  }

  /**
   * Reports a durable snapshot, so that later writes remove the entries that it covers.
   *
   * @param snapshot - The `position` of a completed `apply` effect, with the size and SHA-256 of the state after it.
   * @param keepEntries - How many of those entries to keep for followers that lag.
   */
  compact(now: number, snapshot: SnapshotMeta, keepEntries = 0): void {
    this.#input(now, () => {
      refuseProblems([
        ...aSnapshot('snapshot', snapshot, null),
        ...anInteger(0)('keepEntries', keepEntries, null),
      ]);
      this.#checkPosition(snapshot);
      this.#raft.snapshotTaken(now, { ...snapshot }, snapshot.index + 1 - keepEntries);
    });
  }

  /** Returns the effects since the last call. The proposals since then share their writes and messages. */
  takeEffects(): CoreEffect[] {
    return this.#guarded(() => this.#effects.take());
  }

  /** Reports that an effect has been performed. Pass the object that `takeEffects` returned. */
  complete(now: number, effect: WriteTask | ApplyTask | RestoreTask): void;
  complete(now: number, effect: LoadTask, entries: readonly CoreEntry[] | null): void;
  complete(now: number, effect: LoadSnapshotTask, data: Uint8Array | null): void;
  complete(now: number, effect: StoreSnapshotTask, isStored: boolean): void;
  complete(now: number, effect: CoreTask, result?: unknown): void {
    this.#input(now, () => this.#effects.complete(now, effect, result));
  }

  #checkPosition({ index, term, configuration }: SnapshotMeta): void {
    const { appliedIndex, settledIndex, log } = this.#raft.state;
    if (index > appliedIndex)
      throw new CoreMisused(
        `snapshot: it covers entry ${index}, but only ${appliedIndex} is applied. Complete the apply effect first`,
      );
    // The core ignores a snapshot that one from the leader has overtaken.
    if (index < log.floorIndex) return;
    // After a restart with `stored.appliedIndex`, the log may not have the applied entries yet.
    if (index > settledIndex) return;
    if (term !== this.#raft.termAt(index) || configuration.id !== this.#raft.configurationAt(index).id)
      throw new CoreMisused(
        `snapshot: its term or configuration is not that of entry ${index}. Use the position of the apply effect`,
      );
  }

  /** See raft/replication/rollback-detection.ts. */
  #stopIfRolledBack({ clusterId, from, to, message }: Envelope): void {
    if (message.kind !== 'JoinAnswer' || message.answer !== 'boot-went-back') return;
    const { self, clusterId: ownCluster } = this.#raft.state;
    const isForThisBoot =
      to.id === self.id && to.incarnation === self.incarnation && message.boot === self.boot;
    if (clusterId !== ownCluster || !isForThisBoot) return;
    throw new InvariantViolation(
      `${from.id} reports that the storage of ${self.id} has lost completed writes. ` +
        'Start this replica empty with a new incarnation, and replace the member',
    );
  }

  #input<Result>(now: number, step: () => Result): Result {
    refuseProblems(aTime('now', now, null));
    return this.#guarded(step);
  }

  #guarded<Result>(step: () => Result): Result {
    if (this.#stopped !== null) throw this.#stopped.error;
    try {
      return step();
    } catch (error) {
      if (!(error instanceof CoreMisused)) this.#stopped = { error };
      throw error;
    }
  }
}

function startRaft({ now, random, raft, stored = {} }: RaftCoreOptions, hardState: CoreHardState): Raft {
  const { clusterId, term, votedFor, ...self } = hardState;
  const { snapshot = null } = stored;
  const recovered = { ...outlineLog(stored), hardState: { term, votedFor } };
  const appliedIndex = Math.max(stored.appliedIndex ?? 0, snapshot?.index ?? 0);
  const start = { self, clusterId, now, recovered, snapshot, appliedIndex };
  try {
    return new Raft({ ...start, group: 'default', options: raftOptionsOf(raft) }, integersFrom(random));
  } catch (error) {
    throw error instanceof InvariantViolation ? new CoreMisused(`stored: ${error.message}`) : error;
  }
}

function integersFrom(random: () => number): RandomSource {
  return {
    integer(from, to) {
      const value = random();
      if (value >= 0 && value < 1) return from + Math.floor(value * (to - from));
      throw new RangeError(`random: expected a result from 0 to less than 1, found ${formatValue(value)}`);
    },
  };
}
