import { types } from 'node:util';
import { AdminFailed } from '../../common/admin/errors.ts';
import type { AdminProgress } from '../../common/admin/progress.ts';
import {
  BackupFailed,
  InvalidOptions,
  KontikiError,
  type LeaderAddress,
  RepairFailed,
} from '../../common/errors.ts';
import { assertOptions, isId, requestOptions } from '../../common/option-checks.ts';
import type { MembershipOptions, RequestedChange } from '../../common/requests/membership.ts';
import type { RequestOptions } from '../../common/requests/request.ts';
import type { ConsistencyCheck, RepairStateOptions, StateRepaired } from '../../common/status/consistency.ts';
import type { NodeStatus } from '../../common/status/node-status.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { Configuration } from '../../raft/membership/configuration.ts';
import { aFunction, expecting, formatValue, required, unchecked } from '../../raft/option-validation.ts';
import { Hosts } from '../hosts/hosts.ts';
import { type AdminActivationOptions, activateVersion } from './activation.ts';
import { type AdminOptions, adminSettings } from './admin-options.ts';
import { AdminServers, isUnreachable, resultOf } from './admin-servers.ts';
import { type ClusterStatus, clusterStatusOf } from './cluster-status.ts';
import { type CallPlan, GroupCaller } from './group-caller.ts';

export interface AdminMembershipOptions extends Omit<MembershipOptions, 'onProgress'> {
  /** Called at each step of the change, and twice a second in between. If it throws, the call fails with that error. */
  readonly onProgress?: ((progress: AdminProgress) => void) | undefined;
  /**
   * Starts the change even if too few of the new voters are healthy. The leader then waits for them for up to
   * `raft.catchUpTimeoutMs`, and aborts the change if they stay away. Default: false.
   */
  readonly force?: boolean | undefined;
}

export interface AdminMemberOptions extends RequestOptions {
  /** The member on which the call runs. Default: the leader. */
  readonly member?: NodeId | undefined;
}

export interface AdminBackupOptions extends AdminMemberOptions {
  /**
   * A `linearizable` backup holds every command that was acknowledged before it began, and needs a quorum. A `local`
   * one holds what the member has applied. Default: `linearizable`.
   */
  readonly consistency?: 'linearizable' | 'local' | undefined;
}

/** The options of `Admin.repairState`. `save` runs in the calling process. */
export interface AdminRepairOptions extends RepairStateOptions {
  /** The member whose state is replaced. */
  readonly member: NodeId;
}

/**
 * Creates a client of the admin API (see docs/reference/admin.md). It connects when the first call is made.
 *
 * ```ts
 * await using admin = connectAdmin({ members: ['n1=10.0.0.1:7001'], secret });
 * await admin.changeMembership({ add: [{ id: 'n4' }] });
 * ```
 *
 * The nodes or hosts must be opened with `serveAdmin`.
 *
 * @throws InvalidOptions listing every validation problem in the options.
 */
export function connectAdmin(options: AdminOptions | readonly string[] | string): Admin {
  const settings = adminSettings(options);
  return new Admin(new GroupCaller(new AdminServers(settings), settings.group, null));
}

/**
 * Operates one group of a running cluster. Its methods work like those of `RaftNode`, and throw the same errors. A
 * call for the leader finds it, and follows it when it changes. In addition, every call can throw:
 *
 * - `AdminRefused` if the caller lacks the admin right, the replicas do not serve the call, or `members` lead to
 *   different clusters;
 * - `AdminFailed` if it timed out or was aborted and has changed nothing, or `OutcomeUnknown` if it may have.
 */
export class Admin implements AsyncDisposable {
  /** Operations on all groups of a set of `RaftHost`s. */
  readonly hosts: Hosts;
  readonly #caller: GroupCaller;

  constructor(caller: GroupCaller) {
    this.#caller = caller;
    this.hosts = new Hosts(caller);
  }

  /**
   * Asks every member for its status, including those that the answers reveal. It needs no quorum. A member that is
   * down, or has not answered by the timeout, is listed with an error.
   *
   * @throws AdminRefused if members refused the call and none answered it.
   */
  async status(options: RequestOptions = {}): Promise<ClusterStatus> {
    assertOptions(options, requestOptions);
    const scope = this.#caller.open(options);
    try {
      const [survey, conflict] = await Promise.all([
        this.#caller.survey(scope),
        this.#caller.conflict(scope),
      ]);
      const { failure } = scope;
      if (failure !== null && !(failure instanceof AdminFailed && failure.reason === 'timed-out'))
        throw failure;
      if (survey.refusal !== null) throw survey.refusal;
      return { ...clusterStatusOf(survey, failure), ...(conflict && { conflict: conflict.message }) };
    } finally {
      scope.end();
    }
  }

  /**
   * Changes the membership, and resolves with the new configuration. If the leader changes meanwhile, the new leader
   * finishes the change or reports that it is complete. The default timeout is 60 seconds.
   *
   * @throws MembershipRefused with the reason `would-lose-quorum` if a majority of the new voters is down.
   */
  async changeMembership(
    change: RequestedChange,
    options: AdminMembershipOptions = {},
  ): Promise<Configuration> {
    assertOptions(options, {
      force: unchecked,
      expected: unchecked,
      onProgress: aFunction,
      ...requestOptions,
    });
    const { force, expected, onProgress } = options;
    const plan: CallPlan = {
      operation: 'changeMembership',
      changes: true,
      arguments: (before) => ({ change, force, expected, ...retryOf(before) }),
    };
    return resultOf(this.#caller.call(plan, options, MEMBERSHIP_TIMEOUT_MS), (progress) =>
      onProgress?.(progress as AdminProgress),
    );
  }

  /** Aborts the membership change in progress, and resolves with the configuration. The default timeout is 60 seconds. */
  async abortMembershipChange(options: RequestOptions = {}): Promise<Configuration> {
    assertOptions(options, requestOptions);
    const plan = { operation: 'abortMembershipChange', changes: true, arguments: retryOf };
    return resultOf(this.#caller.call(plan, options, MEMBERSHIP_TIMEOUT_MS));
  }

  /** Transfers leadership to the voter `to`, or to the most suitable one, and resolves with the new leader. */
  async transferLeadership(to: NodeId | null = null, options: RequestOptions = {}): Promise<LeaderAddress> {
    assertOptions(options, requestOptions);
    const plan: CallPlan = {
      operation: 'transferLeadership',
      changes: true,
      arguments: () => ({ to }),
      recover: (before, { id, leader }) =>
        (to === null ? id !== before.id : id === to) ? (leader ?? undefined) : undefined,
    };
    return resultOf(this.#caller.call(plan, options));
  }

  /** Switches the cluster to a later version of the state machine. The timeout is doubled if the migration is tried. */
  async activateVersion(version: number, options: AdminActivationOptions = {}): Promise<void> {
    assertOptions(options, {
      dryRun: unchecked,
      stamps: unchecked,
      journal: unchecked,
      commandFormat: unchecked,
      ...requestOptions,
    });
    await activateVersion(this.#caller, version, options);
  }

  /** Makes a member take a snapshot. The timeout ends once the member has begun. */
  async snapshot(options: AdminMemberOptions = {}): Promise<SnapshotMeta | null> {
    assertOptions(options, memberOptions);
    return resultOf(
      this.#caller.call({ operation: 'snapshot', on: options.member, changes: false }, options),
    );
  }

  /** Compares all members at one log index. Without a leader, pass a `member` to get that member's verdict. */
  async checkConsistency(options: AdminMemberOptions = {}): Promise<ConsistencyCheck> {
    assertOptions(options, memberOptions);
    const plan = { operation: 'checkConsistency', on: options.member, acceptsFollower: true, changes: false };
    return resultOf(this.#caller.call(plan, options));
  }

  /**
   * Streams a backup, in the format of `RaftNode.backup`. The member sends at most 4 MiB ahead of the reader. The
   * timeout ends once the member has begun to take its snapshot.
   *
   * @throws BackupFailed with the reason `interrupted` if the connection is lost after the first chunk.
   */
  async *backup(options: AdminBackupOptions = {}): AsyncGenerator<Uint8Array> {
    assertOptions(options, { ...memberOptions, consistency: unchecked });
    const { member: on, consistency } = options;
    const plan = {
      operation: 'backup',
      on,
      acceptsFollower: true,
      changes: false,
      arguments: () => ({ consistency }),
    };
    try {
      yield* this.#caller.call(plan, options) as AsyncGenerator<Uint8Array>;
    } catch (cause) {
      if (!isUnreachable(cause)) throw cause;
      throw new BackupFailed(`the backup is incomplete; start again: ${messageOf(cause)}`, {
        reason: 'interrupted',
        cause,
      });
    }
  }

  /**
   * Passes the state of `member` to `save`, and then replaces it with that of the member `from`. The member waits
   * until `save` has resolved. The timeout limits each wait for a replica, and not the whole repair.
   */
  async repairState(options: AdminRepairOptions): Promise<StateRepaired> {
    assertOptions(options, {
      member: required(aMember),
      from: required(unchecked),
      save: required(aFunction),
      ...requestOptions,
    });
    const plan = {
      operation: 'repairState',
      on: options.member,
      changes: false,
      arguments: () => ({ from: options.from }),
    };
    const values = this.#caller.call(plan, options);
    try {
      await saveOldState(values, options);
      return await resultOf<StateRepaired>(values).catch((cause: unknown) => {
        if (cause instanceof RepairFailed) throw cause;
        throw new RepairFailed(`the state may or may not be replaced; repair again: ${messageOf(cause)}`, {
          reason: 'interrupted',
          cause,
        });
      });
    } finally {
      await values.return(undefined);
    }
  }

  /** Returns a client for another group of the same hosts. It uses this client's connections, and closes with it. */
  group(name: GroupId): Admin {
    if (!isId(name)) throw new InvalidOptions([`group: ${formatValue(name)} is not a valid id`]);
    return new Admin(new GroupCaller(this.#caller.servers, name, this.#caller));
  }

  /** Cancels the pending calls and disconnects. Operations that have started are not undone. Idempotent. */
  async close(): Promise<void> {
    this.#caller.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

export const MEMBERSHIP_TIMEOUT_MS = 60_000;

function retryOf(before: NodeStatus | null): object {
  if (before === null) return {};
  return { retryOf: { configuration: before.configuration, changeId: before.change?.id ?? null } };
}

/** Passes the chunks to `save`, and stops at the value after them, whose acknowledgement lets the repair go on. */
async function saveOldState(
  values: AsyncGenerator<unknown, unknown>,
  options: RepairStateOptions,
): Promise<void> {
  // A call that is refused must not make `save` create a file.
  let { value } = await values.next();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (; types.isUint8Array(value); { value } = await values.next()) yield value;
  }
  try {
    await options.save(chunks());
    if (value !== 'saved?') throw new Error('save() did not read the backup to its end');
  } catch (cause) {
    if (cause instanceof RepairFailed) throw cause;
    const isAborted = cause instanceof KontikiError && options.signal?.aborted === true;
    throw new RepairFailed(`the old state was not saved: ${messageOf(cause)}`, {
      reason: isAborted ? 'aborted' : 'not-saved',
      cause,
    });
  }
}

const aMember = expecting('the id of a member', isId);
/** Unknown options are refused, because a misspelled `member` would run the call on the leader. */
const memberOptions = { member: aMember, ...requestOptions };
