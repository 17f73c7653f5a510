import { EventEmitter } from 'node:events';
import type { Logger } from 'pino';
import { BackupFailed, InvalidOptions, type LeaderAddress, NotLeader } from '../common/errors.ts';
import { giveHome } from '../common/leases/holder-home.ts';
import { commandLimits } from '../common/requests/joined-calls.ts';
import type { MembershipOptions, RequestedChange } from '../common/requests/membership.ts';
import { type Anything, type ReadOptions, validateReadConsistency } from '../common/requests/read-options.ts';
import type { ProposeOptions, RequestLimits, RequestOptions } from '../common/requests/request.ts';
import { weightLimits } from '../common/requests/weight-limit.ts';
import type { ConsistencyCheck, RepairStateOptions, StateRepaired } from '../common/status/consistency.ts';
import type { NodeStatus } from '../common/status/node-status.ts';
import type { SubscribeOptions, Subscription } from '../common/subscriptions/subscription.ts';
import { isWatching } from '../common/watches/feeds.ts';
import type { Metrics } from '../metrics/catalogue.ts';
import { labHooks } from '../platform/lab-hooks.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import type { Configuration } from '../raft/membership/configuration.ts';
import { formatValue, isOptions } from '../raft/option-validation.ts';
import type { RaftOptions } from '../raft/options.ts';
import { AdminService } from './admin/admin-service.ts';
import { StateMachineClaim } from './apply/state-machine-claim.ts';
import { NodeParts, REQUEST_TIMEOUT_MS } from './assembly.ts';
import { channels } from './base/channels.ts';
import type { EventName, RaftNodeEvents } from './base/events.ts';
import { hooks } from './base/state-machine.ts';
import { ClientService } from './clients/client-service.ts';
import { ServingNode } from './clients/serving-node.ts';
import { subscribeLocally } from './events/local-subscription.ts';
import { customPlatformOf, hostingOf } from './hosting.ts';
import type { Leadership, WhileLeaderOptions } from './leadership/leader-tasks.ts';
import { LeaderWait } from './leadership/leader-wait.ts';
import { changedAddressCheck } from './membership/address-checks.ts';
import { validateChange } from './membership/validate-change.ts';
import { type RaftNodeOptions, resolveRaftOptions } from './options.ts';
import { checkRelease, pluginOf } from './runtime/plugin.ts';
import type { ClientSession } from './sessions/client-session.ts';
import type { SessionOptions } from './sessions/node-sessions.ts';
import { streamBackup } from './snapshots/backup.ts';
import { streamUnstoredBackup } from './snapshots/unstored-backup.ts';
import { EventReporter } from './status/event-reporter.ts';
import { countEvent, metricsOf, newCounters } from './status/metrics.ts';
import { waitUntilReady } from './status/ready-wait.ts';
import { statusOf } from './status/status.ts';
import type { ActivationOptions } from './versions/activation-request.ts';
import { validateVersion } from './versions/support.ts';

/**
 * One replica of a replicated state machine, running in this process. Create it with `RaftNode.open`.
 *
 * ```ts
 * await using node = await RaftNode.open({ id, storage, transport, stateMachine, bootstrap });
 * await node.waitForLeader();
 * // Without `forward`, a replica that is not the leader rejects with NotLeader.
 * const result = await node.propose(command, { forward: true });
 * ```
 *
 * @typeParam Command - The argument of `propose`.
 * @typeParam Result - The value that the state machine's `apply` returns for a command.
 * @typeParam Query - The argument of `read`.
 * @typeParam Answer - The value that the state machine's `query` returns for a query.
 */
export class RaftNode<Command, Result, Query, Answer>
  extends EventEmitter<RaftNodeEvents>
  implements AsyncDisposable
{
  readonly id: NodeId;
  readonly group: GroupId;
  readonly #options: RaftNodeOptions<Command, Result, Query, Answer>;
  readonly #parts: NodeParts<Command, Result, Query, Answer>;
  readonly #counters = newCounters();
  readonly #reporter: EventReporter;
  /** Ends the workers and the leases of a definition, whose timers would keep the process alive. */
  readonly #beforeClose = new Set<() => Promise<void>>();
  readonly #leaderWait: LeaderWait;
  /** Serves `kontiki/client` connections. Null unless the `serveClients` option is set. */
  readonly #clients: ClientService | null;
  readonly #admin: AdminService | null;

  /**
   * Opens the storage, starts listening on the transport, and starts the replica. Resolves without waiting
   * for a leader; see `waitForLeader` and `ready`.
   *
   * @throws InvalidOptions listing every validation problem in the options.
   * @throws StorageRefused if the storage cannot be opened in its current state.
   * @throws TransportFailed if the transport cannot listen.
   */
  static async open<Command, Result, Query = Anything, Answer = unknown>(
    options: RaftNodeOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    const raft = resolveRaftOptions(options);
    checkRelease(options.stateMachine[hooks]);
    const lab = labHooks();
    if (lab !== undefined && hostingOf(options) === undefined) await lab.admit(options, false);
    const plugin = pluginOf(options.stateMachine[hooks]);
    const claim = new StateMachineClaim(options.stateMachine, plugin);
    let node: RaftNode<Command, Result, Query, Answer>;
    try {
      plugin?.checkOptions?.(options);
      node = new RaftNode(lab?.withObserver(options) ?? options, raft);
      await node.#parts.lifecycle.open((isRestored) => claim.onStateOpened(isRestored));
    } catch (error) {
      claim.onOpenFailed();
      throw error;
    }
    node.#reporter.internal.once('stopped', () => claim.onStopped());
    node.#clients?.updateTopology(node.#parts.replica.running?.state ?? null);
    node.#admin?.attach(node.group, { node, parts: node.#parts });
    node.#clients?.refuseAll(node.#parts.whyUnserved);
    lab?.onOpened(node);
    return node;
  }

  private constructor(options: RaftNodeOptions<Command, Result, Query, Answer>, raft: RaftOptions) {
    super();
    this.id = options.id;
    this.group = options.group ?? 'default';
    this.#options = options;
    const hosting = hostingOf(options);
    const logger = options.logger?.child({ replica: this.id }) as Logger | undefined;
    this.#reporter = new EventReporter(this, {
      subject: hosting === undefined ? `replica ${this.id}` : `replica ${this.id} of group ${this.group}`,
      logger,
      hasCustomPlatform: customPlatformOf(options) !== undefined,
      sharesTransport: hosting !== undefined,
      isStopHandled: hosting?.isStopHandled,
    });
    if (hosting !== undefined) this.#reporter.internal.on('stopped', hosting.onStopped);
    this.#parts = new NodeParts(options, raft, (name, event) => this.#onEvent(name, event));
    if (options.commandBytesMax !== undefined) commandLimits.set(this, options.commandBytesMax);
    weightLimits.set(this, this.#parts.weights);
    const { clock, settings } = this.#parts;
    giveHome(this, { clock, random: settings.random, logger, beforeClose: this.#beforeClose });
    this.#leaderWait = new LeaderWait(this.#reporter.internal, this.#parts.replica, this.#parts.clock);
    const clients =
      options.serveClients === true ? new ClientService(new ServingNode(this, this.#parts, options)) : null;
    this.#clients = clients;
    if (clients !== null) options.transport.serveClients?.(this.group, (channel) => clients.accept(channel));
    this.#admin = hosting?.admin ?? AdminService.serve(options, this.#parts.clock, this.#parts.emit);
  }

  /** The id of this replica's cluster, or null before it has one. It never changes once an entry is applied. */
  get clusterId(): ClusterId | null {
    return this.#parts.replica.lastState?.clusterId ?? null;
  }

  /**
   * Replicates a command, and resolves with the value that this replica's state machine returned when it
   * applied the command. If another replica is the leader, the command is forwarded to it when the call's
   * `forward` option or the node's `forwardProposals` option is set. The default timeout is
   * `requestTimeoutMs`.
   *
   * @throws NotLeader, Overloaded, ValueRefused or Closed if nothing was proposed.
   * @throws ProposalDropped if the command will never be applied, for example because it is too large.
   * @throws CommandRefused if the state machine refused the command.
   * @throws OutcomeUnknown if the call timed out or was aborted, the node stopped, or the leader that the
   *   command was forwarded to was lost. The command may still be applied.
   */
  propose(command: Command, options: ProposeOptions = {}): Promise<Result> {
    return this.#parts.queue.propose(command, options);
  }

  /**
   * Opens a client session (dissertation 6.3). Within a session, a retried command is applied only once and
   * always returns its first result. With `resume`, continues a session that was opened earlier on any
   * replica, without a round trip. A session expires after `sessionTimeoutMs` without proposals.
   *
   * As with `propose`, opening a session and proposing in it work only on the leader, unless forwarding is
   * enabled. With forwarding, a command whose outcome is lost in a leader change is resent until the call
   * times out.
   *
   * @throws NotLeader, Overloaded, ProposalDropped or Closed if no session was opened.
   * @throws OutcomeUnknown if a session may have been opened. That session expires unused; open another.
   * @throws RangeError if `resume` is not a valid session token.
   */
  async session(options: SessionOptions = {}): Promise<ClientSession<Command, Result>> {
    this.#parts.replica.refuseWhenStopped();
    return this.#parts.sessions.session(options);
  }

  /**
   * Runs a query against the state machine, and resolves with its result. Works on any replica. By default
   * the read is linearizable: it reflects every command acknowledged on any replica before the call. A
   * follower achieves this by asking the leader for a read index (dissertation 6.4). The default timeout is
   * `requestTimeoutMs`.
   *
   * @throws ReadFailed if the read timed out or was aborted. The message says what it was waiting for.
   * @throws TooStale if a local read cannot be proven to satisfy `maxStalenessMs`.
   * @throws InvalidOptions for an unknown consistency level, or a lease read without
   *   `raft.clockDriftMaxRatio`.
   * @throws Overloaded, Closed, or any error that the state machine's `query` threw.
   */
  read(query: Query, options: ReadOptions = {}): Promise<Answer> {
    // This method is not `async`, which would allocate two more promises per read.
    try {
      this.#parts.replica.refuseWhenStopped('read');
      const consistency = options.consistency ?? this.#options.readConsistency ?? 'linearizable';
      const problems = validateReadConsistency(consistency, this.#parts.settings.raft);
      if (problems.length > 0) throw new InvalidOptions(problems);
      const answer = this.#parts.reads.read(query, consistency, options);
      this.#parts.replica.wake();
      return answer;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Subscribes to the events that the state machine emits on a stream. They arrive in order, without gaps or
   * duplicates. Works on any replica.
   *
   * This method never throws: the iteration and `ready()` report every failure (see docs/reference/state-machines.md#subscriptions).
   */
  subscribe<Event = unknown>(stream: string, options: SubscribeOptions = {}): Subscription<Event> {
    if (isWatching(options)) return this.#parts.watches.watch(options);
    return subscribeLocally(this.#parts.subscriptions, stream, options);
  }

  /**
   * Runs `work` each time this replica becomes the leader, and aborts its signal when the replica learns that it no
   * longer is. A paused leader learns that late, so fence external writes with `term` (see docs/reference/state-machines.md#whileleader).
   * Resolves once the node is closed or `options.signal` is aborted, and the last run has ended.
   *
   * @throws Closed if the node is already closed, or any error that `work` threw before its signal was aborted.
   */
  whileLeader(work: (leadership: Leadership) => unknown, options: WhileLeaderOptions = {}): Promise<void> {
    return this.#parts.leaderTasks.run(work, options);
  }

  /**
   * Transfers leadership to the voter `to`, or to the most suitable voter if `to` is omitted. Resolves with
   * the new leader once this replica knows it. The transfer succeeds or fails within
   * `raft.electionTimeoutMaxMs`.
   *
   * Proposals made during the transfer wait. They are proposed if this replica remains the leader; otherwise
   * they are forwarded or fail with `NotLeader`.
   *
   * @throws TransferFailed if the transfer was refused, did not succeed, or a different replica was elected;
   *   see `reason`.
   * @throws InvalidOptions if `to` is not a string.
   * @throws Closed if the node is closed.
   */
  async transferLeadership(to: NodeId | null = null, options: RequestOptions = {}): Promise<LeaderAddress> {
    this.#parts.replica.refuseWhenStopped();
    if (to !== null && typeof to !== 'string')
      throw new InvalidOptions([`to: expected the id of a voter, such as 'n1', found ${formatValue(to)}`]);
    this.#parts.sessions.stamps.catchUp();
    return this.#parts.leadership.transfer(to, this.#limitsOf(options));
  }

  /**
   * Gives up leadership immediately, and lets the other voters campaign first in the next election.
   * Uncommitted proposals may still be committed. Prefer `transferLeadership`, which avoids waiting an
   * election timeout for the next leader.
   *
   * @throws NotLeader if this replica is not the leader.
   * @throws StepDownRefused if this replica is the only voter.
   * @throws Closed if the node is closed.
   */
  stepDown(): void {
    this.#parts.replica.refuseWhenStopped();
    this.#parts.leadership.stepDown();
  }

  /**
   * Resolves once a leader is known, with its `id`, its `address`, and its `metadata` if it has any.
   *
   * @throws ReadFailed if no leader is known within `timeoutMs` (default: `requestTimeoutMs`), or the call is
   *   aborted.
   * @throws Closed if the node is closed.
   */
  async waitForLeader(options: RequestOptions = {}): Promise<LeaderAddress> {
    return this.#leaderWait.wait(this.#limitsOf(options));
  }

  /**
   * Resolves once this replica is a member, has caught up with the log, and has applied the committed
   * entries. In a rolling restart, wait for this before stopping the next replica, so that the cluster never
   * loses its majority.
   *
   * @throws ReadFailed if the replica is not ready within `timeoutMs` (default: `requestTimeoutMs`), or the
   *   call is aborted. The message includes `status().notReady`.
   * @throws Closed if the node is closed.
   */
  ready(options: RequestOptions = {}): Promise<void> {
    return waitUntilReady(this.#parts, this.#limitsOf(options));
  }

  /**
   * Changes the cluster membership using joint consensus (dissertation 4.3), and resolves with the new
   * configuration once it is committed. Must be called on the leader, and only one change runs at a time. New
   * voters catch up as learners first. If the incarnation or address of a new member is omitted, the call
   * waits for that server to ask to join.
   *
   * The default timeout is 60 seconds. A timeout or abort signal ends only the wait, and a change that has
   * started continues; see `abortMembershipChange`.
   *
   * @throws InvalidOptions if the change is malformed. Any replica checks this, leader or not.
   * @throws MembershipRefused if the change was not started; see `reason`.
   * @throws MembershipAborted if the change was aborted, explicitly or because a new member stopped making
   *   progress.
   * @throws OutcomeUnknown if this replica lost leadership or stopped, or the call timed out or was aborted,
   *   after the change started.
   */
  async changeMembership(change: RequestedChange, options: MembershipOptions = {}): Promise<Configuration> {
    this.#parts.replica.refuseWhenStopped();
    const { transport } = this.#options;
    const problems = validateChange(change, changedAddressCheck(transport, this.#parts.replica.lastState));
    if (problems.length > 0) throw new InvalidOptions(problems);
    return this.#parts.membership.change(change, options);
  }

  /**
   * Aborts the membership change in progress, and resolves with the resulting configuration: the previous
   * one, appended to the log again. The default timeout is 60 seconds.
   *
   * @throws MembershipRefused if no change is in progress, it is too late to abort, or this replica is not
   *   the leader.
   * @throws ProposalDropped if the signal was already aborted before the call.
   * @throws OutcomeUnknown if this replica lost leadership or stopped, or the call timed out or was aborted.
   */
  async abortMembershipChange(options: RequestOptions = {}): Promise<Configuration> {
    this.#parts.replica.refuseWhenStopped();
    return this.#parts.membership.abort(options);
  }

  /**
   * Switches the cluster to a later version of the state machine, and resolves once this replica has migrated.
   * Must be called on the leader. Every member, learners included, must report that it supports the version.
   * Afterwards, no replica can run code that lacks it. Resolves at once if the version is already active.
   * If the state machine has a `tryMigrate` hook, the leader first tries the migration, and commands wait for that.
   *
   * @throws ActivationRefused, NotLeader, InvalidOptions or Closed if nothing was proposed.
   * @throws ProposalDropped if a later leader overwrote the entry.
   * @throws OutcomeUnknown if the version may still become active. It is safe to repeat the call.
   */
  async activateVersion(version: number, options: ActivationOptions = {}): Promise<void> {
    const { replica } = this.#parts;
    replica.refuseWhenStopped();
    const problems = validateVersion('version', version);
    problems.push(...validateVersion('commandFormat', options.commandFormat ?? 1));
    for (const name of ['dryRun', 'stamps', 'journal'] as const)
      if (options[name] !== undefined && typeof options[name] !== 'boolean')
        problems.push(`${name}: expected true or false, found ${formatValue(options[name])}`);
    if (problems.length > 0) throw new InvalidOptions(problems);
    if (replica.running === null) throw new NotLeader(null);
    return replica.running.agreement.activate(version, this.#limitsOf(options));
  }

  /**
   * Takes a snapshot of the state machine now, and resolves with its metadata once it is durable. Resolves
   * immediately if the latest snapshot already covers every applied entry. Resolves with null if no entry has
   * been applied, or if the state machine has no `snapshot` method.
   *
   * @throws The disk's error if it has no room for the snapshot. The replica keeps running.
   * @throws Closed, or any error that the state machine's snapshot iterator threw.
   */
  async snapshot(): Promise<SnapshotMeta | null> {
    this.#parts.replica.refuseWhenStopped();
    const { lost } = this.#parts.replica;
    if (lost !== null) throw new BackupFailed(lost.report, { reason: 'snapshot-failed' });
    return this.#parts.taker.take();
  }

  /**
   * Streams a backup of this replica. Write it to a file, from which `kontiki restore` can create a new
   * cluster:
   *
   * ```ts
   * await pipeline(node.backup(), createWriteStream(path));
   * ```
   *
   * The backup is the state machine's state at one log index. It includes everything that this replica had
   * applied when the first chunk was requested, and so every `propose` or `read` that had resolved on this
   * replica. It may lack commands that other replicas have acknowledged; to include those, do a linearizable
   * `read` on this replica first.
   *
   * Commands continue to be applied during the backup. The stream reads on demand and buffers one chunk of at
   * most 1 MiB. The underlying snapshot stays on disk until the last chunk is read or the iterator is closed
   * (`for await` and `pipeline` both close it). An incomplete stream is not a valid backup, and `kontiki
   * restore` refuses it.
   *
   * @throws BackupFailed if the state machine has no `snapshot` method, no entry has been applied yet, or the
   *   snapshot has no room or cannot be read.
   * @throws Closed, or any error that the state machine's snapshot iterator threw.
   */
  backup(): AsyncGenerator<Uint8Array> {
    const { stateMachine } = this.#options;
    const { replica, applier, consistency } = this.#parts;
    const takesSnapshots = stateMachine.snapshot !== undefined;
    if (
      takesSnapshots &&
      replica.lost !== null &&
      replica.stopped === undefined &&
      consistency.isolation === null
    )
      return streamUnstoredBackup(replica.lost.ended, applier, () => this.#parts.snapshotOf(stateMachine));
    const takeSnapshot = async (): Promise<SnapshotMeta | null> => {
      const { isolation } = this.#parts.consistency;
      if (isolation !== null) throw new BackupFailed(isolation, { reason: 'isolated' });
      return this.snapshot();
    };
    return streamBackup(this.#parts, takesSnapshots ? takeSnapshot : null);
  }

  /**
   * Compares all members at one log index, and resolves with the verdict. Works on any replica. Each member calls
   * its `digest()` hook or, without one, takes a snapshot. If a member has not answered within `timeoutMs`
   * (default: `requestTimeoutMs`), the verdict is `unknown`, or `diverged` if others differ. It is never `agreed` for a
   * state machine that has neither `digest()` nor `snapshot()`.
   *
   * @throws ReadFailed if the call is aborted.
   * @throws Closed if the node is closed.
   */
  async checkConsistency(options: RequestOptions = {}): Promise<ConsistencyCheck> {
    this.#parts.replica.refuseWhenStopped();
    return this.#parts.consistency.checks.check(this.#limitsOf(options));
  }

  /**
   * Passes this replica's state to `save`, and then replaces it with a fresh snapshot of the member `from`. The
   * node stays open. See docs/reference/consistency.md for how to choose the source.
   *
   * @throws RepairFailed if the repair did not complete; see `reason`.
   * @throws InvalidOptions if `from` is not another member, or `save` is missing.
   * @throws Closed if the node is closed.
   */
  async repairState(options: RepairStateOptions): Promise<StateRepaired> {
    this.#parts.replica.refuseWhenStopped();
    if (!isOptions(options))
      throw new InvalidOptions([`expected { from, save }, found ${formatValue(options)}`]);
    return this.#parts.consistency.repair(options, this.#limitsOf(options));
  }

  /** Returns this replica's current status: its role, term, log indexes, and its view of the cluster. */
  status(): NodeStatus {
    const zone = hostingOf(this.#options)?.zone;
    return zone === undefined ? statusOf(this.#parts) : { ...statusOf(this.#parts), zone };
  }

  /**
   * Returns the current values of this replica's metrics. See docs/reference/metrics.md for their names, units and
   * meanings.
   */
  metrics(): Metrics {
    return metricsOf(this.#parts, this.#counters, this.#admin?.counts);
  }

  /**
   * Stops the replica and releases its storage, transport and timers. A leader first transfers leadership,
   * which takes at most `raft.electionTimeoutMaxMs`. If commands are forwarded, it then answers those in transit for
   * twice `raft.heartbeatIntervalMs`. Pending requests are rejected, and new ones fail with `Closed` from
   * the moment of this call. Idempotent.
   *
   * The promise never rejects. A storage or transport that does not close within 10 seconds is abandoned, and
   * the `stopped` event lists it in `leftBehind` (see docs/reference/errors.md).
   */
  close(): Promise<void> {
    hostingOf(this.#options)?.onClosing();
    this.#parts.sessions.stamps.catchUp();
    const closed = this.#parts.lifecycle.close();
    for (const end of this.#beforeClose) void end();
    return closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #limitsOf(options: RequestOptions): RequestLimits {
    return {
      ...options,
      timeoutMs: options.timeoutMs ?? this.#options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
    };
  }

  #onEvent(name: EventName, event: object): void {
    this.#clients?.updateTopology(this.#parts.replica.running?.state ?? null);
    this.#parts.leaderTasks.update();
    this.#parts.subscriptions.update();
    const { replica } = this.#parts;
    if (name === 'consistency-changed' || name === 'directory-lost' || name === 'configuration-changed')
      this.#clients?.refuseAll(replica.lost?.report ?? this.#parts.whyUnserved);
    if (name === 'state-rebuilt' || name === 'damage-repaired') void replica.running?.quarantines.refresh();
    if (name === 'stopped') this.#admin?.detach(this.group);
    countEvent(this.#counters, name, event);
    if (channels.event.hasSubscribers) {
      channels.event.publish({ ...this.#parts.instruments.node, name, event });
    }
    this.#reporter.report(name, event);
  }
}
