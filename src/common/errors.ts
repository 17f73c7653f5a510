import { keepNames, recognizeAcrossCopies } from '../platform/copies.ts';
import { hideCredentials } from '../platform/hidden-credentials.ts';
import { messageOf } from '../platform/thrown-value.ts';
import type { TransferRefusal } from '../raft/election/leadership-transfer.ts';
import type { MemberId, NodeId } from '../raft/identity.ts';
import type { ProposalBound } from '../raft/log/proposal.ts';
import type { Metadata } from '../raft/membership/configuration.ts';
import type { MembershipRefusal } from '../raft/membership/membership-change.ts';
import type { Quarantine } from '../storage/contract.ts';
import type {
  InterruptionReason,
  OutcomeUnknownReason,
  ProposalDroppedReason,
  ReadFailedReason,
  ReasonOptions,
} from './error-reasons.ts';

/**
 * The base class of the errors that a node or client throws. `code` is a stable identifier, whereas the
 * message may change between releases. If `outcomeKnown` is false, the operation may have taken effect, or
 * may still do so.
 */
export abstract class KontikiError extends Error {
  abstract readonly code: string;
  abstract readonly outcomeKnown: boolean;
  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = new.target.name;
  }
}
recognizeAcrossCopies(KontikiError);

/** The base class of the errors that take their `reason` as an option, and so can be created without one. */
export abstract class ErrorWithReason<Reason extends string> extends KontikiError {
  /** Identifies the cause. See docs/reference/errors.md for how to handle each one. */
  readonly reason: Reason | 'unspecified';
  constructor(message: string, options?: ReasonOptions<Reason | 'unspecified'>) {
    super(message, options);
    this.reason = options?.reason ?? 'unspecified';
  }
}

/** The leader's id, address and metadata, as listed in the cluster configuration. */
export interface LeaderAddress {
  readonly id: NodeId;
  /** The address of the leader's transport, such as `10.0.0.1:7001`. */
  readonly address: string;
  /** The leader's `metadata` option, for example the URL of its HTTP server. Absent if it has none. */
  readonly metadata?: Metadata;
}

/** This replica is not the leader. Nothing was proposed, so it is safe to retry on `leader`. */
export class NotLeader extends KontikiError {
  readonly code = 'KONTIKI_NOT_LEADER';
  readonly outcomeKnown = true;
  /** The current leader, or null if no leader is known. */
  readonly leader: LeaderAddress | null;
  constructor(leader: LeaderAddress | null) {
    super(
      leader
        ? `not the leader: the leader is ${leader.id} at ${leader.address}`
        : 'not the leader, and no leader is known: use waitForLeader() to wait for one',
    );
    this.leader = leader;
  }
}

/**
 * The command will never be applied: it was never appended to the log, or a conflicting entry was committed
 * instead. It is safe to retry, and `reason` shows whether a retry can succeed.
 */
export class ProposalDropped extends ErrorWithReason<ProposalDroppedReason> {
  readonly code = 'KONTIKI_PROPOSAL_DROPPED';
  readonly outcomeKnown = true;
}

/**
 * The default codec cannot encode this value, because decoding would produce a different value or fail.
 * Nothing was proposed.
 */
export class ValueRefused extends KontikiError {
  readonly code = 'KONTIKI_VALUE_REFUSED';
  readonly outcomeKnown = true;
  /**
   * The path to the part of the value that cannot be encoded, such as `.items[3].at`. Empty if the top-level
   * value itself cannot be encoded.
   */
  readonly part: string;
  constructor(part: string, what: string, instead: string) {
    super(
      `value${part} ${what}, and would not survive encoding and decoding. ${instead}, or use a custom codec`,
    );
    this.part = part;
  }
}

/**
 * Throw this error from the state machine's `apply` to refuse one command without stopping the replica. Every
 * replica must refuse the command in the same way, and then continues with the next entry. The caller of
 * `propose` receives this error; a retry within a session receives an error with the same message and
 * details.
 *
 * Throw it before changing any state, because nothing is rolled back. If a codec's `decode` throws it, the
 * entry is skipped.
 */
export class CommandRefused extends KontikiError {
  readonly code = 'KONTIKI_COMMAND_REFUSED';
  readonly outcomeKnown = true;
  /** Application-defined data that the state machine passes to the caller of `propose`. */
  readonly details: unknown;
  constructor(message: string, details?: unknown) {
    super(message);
    this.details = details;
  }
}

/**
 * This attempt at a command of a definition with `replicate: 'writes'` did nothing. Unlike a refusal, it is not final: it
 * leaves no idempotency record, so a later attempt with the same key can succeed. Only the methods of `bind` throw it.
 */
export class CommandFailed extends ErrorWithReason<
  | 'handler-failed'
  | 'unknown-command'
  | 'short-of-memory'
  | 'too-large'
  | 'outdated-caller'
  | 'too-many-leases'
> {
  readonly code = 'KONTIKI_COMMAND_FAILED';
  readonly outcomeKnown = true;
}

/**
 * The operation may or may not have taken effect, and may still take effect later. Retrying a command outside
 * a session can apply it twice.
 */
export class OutcomeUnknown extends ErrorWithReason<OutcomeUnknownReason> {
  readonly code = 'KONTIKI_OUTCOME_UNKNOWN';
  readonly outcomeKnown = false;
}

/** The limit that caused an `Overloaded` error. See docs/reference/errors.md for how to handle each one. */
export type OverloadReason =
  | ProposalBound
  /** This process already has `pendingRequestsMax` pending requests. */
  | 'pending-requests'
  /** The total size of the commands proposed in one event-loop turn exceeds `raft.uncommittedBytesMax`. */
  | 'queued-bytes'
  /** The queries that a member runs would together weigh more than `requestWeightMax`. */
  | 'short-of-memory'
  /** The session already has as many unanswered commands as the `sessionWindow` option allows. */
  | 'session-window'
  /** The replica already serves `subscriptionsMax` subscriptions or watches, or its watches keep too many bytes. */
  | 'subscriptions';

/**
 * A limit on pending work was reached, and nothing was proposed. Wait, then retry. `reason` identifies the
 * limit.
 */
export class Overloaded extends KontikiError {
  readonly code = 'KONTIKI_OVERLOADED';
  readonly outcomeKnown = true;
  readonly reason: OverloadReason;
  constructor(reason: OverloadReason, message: string) {
    super(message);
    this.reason = reason;
  }
}

const notApplied = (isOnlyAttempt: boolean): string =>
  isOnlyAttempt
    ? 'the command was not applied'
    : 'the command was not applied by this attempt, but an earlier attempt may have applied it';

/**
 * The cluster no longer knows the command's session or sequence number, so this attempt was not applied and
 * never will be.
 *
 * `outcomeKnown` is false if an earlier attempt may have been applied. It is also false for the reason
 * `result-dropped`, where the command was applied but its result is lost, so that callers do not propose the
 * command again.
 */
export class SessionExpired extends KontikiError {
  readonly code = 'KONTIKI_SESSION_EXPIRED';
  readonly outcomeKnown: boolean;
  /**
   * Why the attempt was refused:
   *
   * - `session-gone`: the session expired, was evicted or closed, or was never opened.
   * - `acknowledged`: the client already received the result for this sequence number, or abandoned it.
   * - `result-dropped`: the command was applied, but its result was evicted or could not be stored.
   */
  readonly reason: 'session-gone' | 'acknowledged' | 'result-dropped';
  constructor(reason: SessionExpired['reason'], why: string, isOnlyAttempt: boolean) {
    const isApplied = reason === 'result-dropped';
    super(`${isApplied ? 'the command was applied' : notApplied(isOnlyAttempt)}: ${why}`);
    this.reason = reason;
    this.outcomeKnown = isOnlyAttempt && !isApplied;
  }
}

/**
 * A session command broke the session protocol, which a correct client never does, and this attempt was not
 * applied. The reason `other-command` means that a different command was already applied with this sequence
 * number, so two clients are sharing the session. See also `SessionExpired`.
 */
export class SessionRefused extends KontikiError {
  readonly code = 'KONTIKI_SESSION_REFUSED';
  readonly outcomeKnown: boolean;
  readonly reason: 'beyond-window' | 'malformed' | 'other-command';
  constructor(reason: SessionRefused['reason'], why: string, isOnlyAttempt: boolean) {
    super(`the command was not applied by this attempt: ${why}`);
    this.reason = reason;
    this.outcomeKnown = isOnlyAttempt;
  }
}

/**
 * A read, or a wait such as `waitForLeader`, timed out, was aborted, or could not be served. No state was
 * changed.
 */
export class ReadFailed extends ErrorWithReason<ReadFailedReason> {
  readonly code = 'KONTIKI_READ_FAILED';
  readonly outcomeKnown = true;
}

/**
 * A local read set `maxStalenessMs`, and the replica cannot prove that its state is that fresh. Retry, or use
 * another consistency level.
 */
export class TooStale extends KontikiError {
  readonly code = 'KONTIKI_TOO_STALE';
  readonly outcomeKnown = true;
  /** The proven upper bound on the replica's staleness in milliseconds, or null if no bound is known. */
  readonly provenMs: number | null;
  constructor(maxStalenessMs: number, provenMs: number | null) {
    super(
      `cannot prove that this replica's state is at most ${maxStalenessMs} ms stale: ` +
        (provenMs === null ? 'its staleness is currently unknown' : `it may be up to ${provenMs} ms stale`),
    );
    this.provenMs = provenMs;
  }
}

/**
 * A leadership transfer did not complete as requested; `reason` gives the cause. The transfer may still
 * happen only if the reason is `timed-out`, or `gave-up` after the transfer had started, because the target
 * acts on a TimeoutNow message however late it arrives. `outcomeKnown` is false in those cases.
 */
export class TransferFailed extends KontikiError {
  readonly code = 'KONTIKI_TRANSFER_FAILED';
  readonly reason: TransferRefusal | 'timed-out' | 'not-a-voter-any-more' | 'another-leads' | 'gave-up';
  /** The leader as known to this replica, or null if no leader is known. */
  readonly leader: LeaderAddress | null;
  readonly outcomeKnown: boolean;
  constructor(
    reason: TransferFailed['reason'],
    why: string,
    options: {
      readonly leader?: TransferFailed['leader'];
      readonly cause?: unknown;
      /** Whether the leadership transfer had already started when it failed. Default: true. */
      readonly isBegun?: boolean;
    } = {},
  ) {
    super(`leadership transfer failed: ${why}`, { cause: options.cause });
    this.reason = reason;
    this.leader = options.leader ?? null;
    const mayHappen = reason === 'timed-out' || (reason === 'gave-up' && options.isBegun !== false);
    this.outcomeKnown = !mayHappen;
  }
}

/** `stepDown` was called on the only voter, so no other replica could become leader. */
export class StepDownRefused extends KontikiError {
  readonly code = 'KONTIKI_STEP_DOWN_REFUSED';
  readonly outcomeKnown = true;
  constructor() {
    super('the only voter cannot step down: no other replica could become leader');
  }
}

/** A backup could not be completed. Discard any chunks already received. No state was changed. */
export class BackupFailed extends ErrorWithReason<
  | 'no-snapshot-method'
  | 'nothing-applied'
  | 'storage-reopened'
  | 'snapshot-failed'
  | 'unreadable'
  | 'isolated'
  | 'interrupted'
> {
  readonly code = 'KONTIKI_BACKUP_FAILED';
  readonly outcomeKnown = true;
}

/**
 * `repairState` did not complete. The replica still has its old state, unless the reason is `interrupted`. It is
 * always safe to repair again.
 */
export class RepairFailed extends ErrorWithReason<
  InterruptionReason | 'no-snapshot-method' | 'in-progress' | 'not-saved' | 'source-refused' | 'interrupted'
> {
  readonly code = 'KONTIKI_REPAIR_FAILED';
  readonly outcomeKnown = this.reason !== 'interrupted';
}

/** The node or client is closed, or the node was stopped by the error in `cause`. Nothing was proposed. */
export class Closed extends ErrorWithReason<'closed' | 'stopped'> {
  readonly code = 'KONTIKI_CLOSED';
  readonly outcomeKnown = true;
  constructor(cause: unknown = null, what: 'node' | 'client' | 'coordinator' = 'node') {
    if (cause === null) super(`the ${what} is closed`, { reason: 'closed' });
    else super(`the node was stopped: ${messageOf(cause)}`, { reason: 'stopped', cause });
  }
}

/** The options or arguments of a call are invalid. `problems` lists every validation problem. */
export class InvalidOptions extends KontikiError {
  readonly code = 'KONTIKI_INVALID_OPTIONS';
  readonly outcomeKnown = true;
  readonly problems: readonly string[];
  constructor(problems: readonly string[]) {
    const shown = problems.map(hideCredentials);
    super(`invalid options:\n${shown.map((problem) => `  - ${problem}`).join('\n')}`);
    this.problems = shown;
  }
}

/**
 * A membership change was refused before it started, and nothing was appended to the log. `reason` gives the
 * cause.
 */
export class MembershipRefused extends KontikiError {
  readonly code = 'KONTIKI_MEMBERSHIP_REFUSED';
  readonly outcomeKnown = true;
  /**
   * Why the membership change was refused. `newcomer-not-heard` means that a server to be added did not send
   * its join request while the membership call was waiting for one. `unsupported-version` means that it
   * lacks the cluster's active version, or did not report its versions.
   */
  readonly reason: MembershipRefusal | 'newcomer-not-heard' | 'unsupported-version' | 'would-lose-quorum';
  /**
   * The leader to retry on, if this replica is not the leader. Null if no leader is known, or if the refusal
   * does not name one.
   */
  readonly leader: LeaderAddress | null;
  constructor(
    reason: MembershipRefused['reason'],
    why: string,
    options: { readonly leader?: MembershipRefused['leader']; readonly cause?: unknown } = {},
  ) {
    const { leader = null, cause } = options;
    const leaderHint =
      reason === 'not-leader' && leader !== null ? `; the leader is ${leader.id} at ${leader.address}` : '';
    super(`membership change refused: ${why}${leaderHint}`, { cause });
    this.reason = reason;
    this.leader = leader;
  }
}

/** A membership change was aborted. The set of voters is the same as before the change. */
export class MembershipAborted extends ErrorWithReason<InterruptionReason | 'requested' | 'member-problem'> {
  readonly code = 'KONTIKI_MEMBERSHIP_ABORTED';
  readonly outcomeKnown = true;
}

/** `activateVersion` appended nothing to the log, so the call did not change the active version. */
export class ActivationRefused extends ErrorWithReason<
  InterruptionReason | 'unsupported-version' | 'older-version' | 'migration-failed' | 'no-trial-hook'
> {
  readonly code = 'KONTIKI_ACTIVATION_REFUSED';
  readonly outcomeKnown = true;
  /** The members known to lack the version or, after a timeout or an abort, those that had not reported. */
  readonly members: readonly NodeId[];
  constructor(
    message: string,
    members: readonly NodeId[],
    options?: ReasonOptions<ActivationRefused['reason']>,
  ) {
    super(message, options);
    this.members = members;
  }
}

/** This replica was removed from the cluster configuration and has stopped. This is not a failure. */
export class Removed extends KontikiError {
  readonly code = 'KONTIKI_REMOVED';
  readonly outcomeKnown = true;
  constructor() {
    super('this replica was removed from the cluster; its process can be stopped and its directory deleted');
  }
}

/**
 * The cluster will never again admit this incarnation of the replica (the identity created with its storage).
 * The incarnation was replaced, or its storage was rolled back or quarantined.
 */
export class Retired extends ErrorWithReason<'replaced' | 'rolled-back' | 'quarantined'> {
  readonly code = 'KONTIKI_RETIRED';
  readonly outcomeKnown = true;

  static replaced({ id, incarnation }: MemberId): Retired {
    return new Retired(
      `incarnation ${incarnation} of ${id} was replaced and cannot rejoin; ` +
        'move its directory aside and restart it to join as a new member, or decommission it',
      { reason: 'replaced' },
    );
  }

  static wentBack({ id, incarnation }: MemberId, quarantine?: Quarantine): Retired {
    const fate = quarantine === undefined ? 'emptied' : `quarantined in ${quarantine.directory}`;
    return new Retired(
      `incarnation ${incarnation} of ${id} was copied or rolled back, so its storage was ${fate}; ` +
        'restart the process with a fresh state machine, and it will ask to join as a new member',
      { reason: 'rolled-back' },
    );
  }

  static putAside(id: NodeId, { directory, why }: Quarantine): Retired {
    return new Retired(
      `the storage of ${id} was quarantined in ${directory} because its record of votes and acknowledgements is lost (${why}); ` +
        'restart the process with a fresh state machine, and it will ask to join as a new member',
      { reason: 'quarantined' },
    );
  }
}

/**
 * The state machine threw or rejected with an error other than `CommandRefused`, or lacks a required method
 * such as `restore`, or the active version. The replica stops, as does every other replica that fails on the same entry.
 */
export class StateMachineFailed extends ErrorWithReason<
  | 'apply-failed'
  | 'restore-failed'
  | 'no-restore-method'
  | 'snapshot-lost'
  | 'migrate-failed'
  | 'unsupported-version'
  | 'persistence-failed'
  | 'state-mismatch'
  | 'quarantine-full'
> {
  readonly code = 'KONTIKI_STATE_MACHINE_FAILED';
  readonly outcomeKnown = false;
}

/**
 * Throw this error from a persistent state machine's `open` if its files are corrupt. Kontiki then quarantines the
 * state, and rebuilds it from the latest snapshot and the log.
 */
export class StateDamaged extends KontikiError {
  readonly code = 'KONTIKI_STATE_DAMAGED';
  readonly outcomeKnown = true;
}

keepNames({
  KontikiError,
  ErrorWithReason,
  NotLeader,
  ProposalDropped,
  ValueRefused,
  CommandRefused,
  CommandFailed,
  OutcomeUnknown,
  Overloaded,
  SessionExpired,
  SessionRefused,
  ReadFailed,
  TooStale,
  TransferFailed,
  StepDownRefused,
  BackupFailed,
  RepairFailed,
  Closed,
  InvalidOptions,
  MembershipRefused,
  MembershipAborted,
  ActivationRefused,
  Removed,
  Retired,
  StateMachineFailed,
  StateDamaged,
});

export { messageOf };
