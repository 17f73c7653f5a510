import { EventEmitter } from 'node:events';
import type { Logger } from 'pino';
import type { Metrics } from '../metrics/catalogue.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import type { Configuration } from '../raft/membership/configuration.ts';
import { shown } from '../raft/option-mistakes.ts';
import type { RaftOptions } from '../raft/options.ts';
import { assemble, type NodeParts, REQUEST_TIMEOUT_MS } from './assembly.ts';
import { ClientService } from './clients/client-service.ts';
import { servingNode } from './clients/serving-node.ts';
import { Closed, InvalidOptions, type LeaderAddress } from './errors.ts';
import { channels, type EventMessage } from './observing/channels.ts';
import type { RaftNodeEvents } from './observing/events.ts';
import type { RequestKind } from './observing/instruments.ts';
import { logEvents } from './observing/logging.ts';
import { countEvent, metricsOf, newCounters } from './observing/metrics.ts';
import { leaderOf, type NodeStatus, statusOf } from './observing/status.ts';
import { onUnheard } from './observing/unheard.ts';
import { type RaftNodeOptions, resolveRaftOptions } from './options.ts';
import { changeMistakes } from './requests/change-mistakes.ts';
import { LeaderWait } from './requests/leader-wait.ts';
import type { MembershipOptions } from './requests/membership-requests.ts';
import { type Anything, type ReadOptions, readMistakes } from './requests/read-options.ts';
import { waitUntilReady } from './requests/ready-wait.ts';
import type { ProposeOptions, RequestOptions } from './requests/request.ts';
import type { RequestedChange } from './requests/requested-change.ts';
import type { ClientSession } from './sessions/client-session.ts';
import type { SessionOptions } from './sessions/node-sessions.ts';
import { streamBackup } from './snapshots/backup.ts';

/**
 * One replica of a user's state machine, in this process.
 *
 * ```ts
 * await using node = await RaftNode.open({ id, storage, transport, stateMachine, bootstrap });
 * await node.waitForLeader();
 * const result = await node.propose(command, { forward: true }); // without it: NotLeader, unless this replica leads
 * ```
 *
 * @typeParam Command - what is proposed. @typeParam Result - what `apply` returns for it.
 * @typeParam Query - what `read` takes. @typeParam Answer - what `query` returns for it.
 */
export class RaftNode<Command, Result, Query, Answer>
  extends EventEmitter<RaftNodeEvents>
  implements AsyncDisposable
{
  readonly id: NodeId;
  readonly group: GroupId;
  readonly #options: RaftNodeOptions<Command, Result, Query, Answer>;
  readonly #raft: RaftOptions;
  readonly #parts: NodeParts<Command, Result, Query, Answer>;
  readonly #counters = newCounters();
  readonly #leaderWait: LeaderWait;
  /** null unless this node serves clients that are no members. */
  #clients: ClientService | null = null;
  #closing: Promise<void> | null = null;

  /**
   * Opens the storage, begins to listen, and takes part. Resolves as soon as that stands, with or
   * without a leader; see `waitForLeader`.
   *
   * @throws InvalidOptions with every mistake in the options.
   * @throws StorageRefused when the storage cannot be opened as it is.
   * @throws TransportFailed when the transport cannot listen.
   */
  static async open<Command, Result, Query = Anything, Answer = unknown>(
    options: RaftNodeOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    const raft = resolveRaftOptions(options);
    const node = new RaftNode(options, raft);
    await node.#parts.replica.open();
    return node;
  }

  private constructor(options: RaftNodeOptions<Command, Result, Query, Answer>, raft: RaftOptions) {
    super();
    this.id = options.id;
    this.group = options.group ?? 'default';
    this.#options = options;
    this.#raft = raft;
    this.#parts = assemble(options, raft, {
      emit: (name, ...args) => {
        this.#clients?.look(this.#parts.replica.boot?.core.state ?? null);
        this.#emitGuarded(name, ...args);
      },
      refuseProposalsWhenStopped: () => this.#refuseWhenStopped('proposal'),
    });
    const { replica } = this.#parts;
    const source = {
      leader: () => this.#leader(),
      stopped: () => replica.stopped,
      whyNone: () => replica.whyNoLeader(),
    };
    this.#leaderWait = new LeaderWait(this, source, this.#parts.clock);
    if (options.serveClients === true) this.#serveClients();
    if (options.logger !== undefined)
      logEvents(this, options.logger.child({ replica: options.id }) as Logger);
  }

  /**
   * Replicates a command and resolves with what this replica's state machine returned for it. If another replica leads, it
   * is handed to that one where `forward`, or the node's `forwardProposals`, says so.
   *
   * @throws NotLeader, Overloaded, Closed: nothing was proposed.
   * @throws ProposalDropped: it never will be applied, for example because it is too large.
   * @throws OutcomeUnknown: timeout, abort or stop came first, or the leader was lost that it was handed to; it may still be
   *   applied.
   */
  propose(command: Command, options: ProposeOptions = {}): Promise<Result> {
    return this.#parts.proposer.propose(command, options);
  }

  /**
   * Opens a session, in which a command that is retried is applied once and always answered with its first result
   * (dissertation 6.3). Or goes on with one that was opened before, here or elsewhere, at once. It expires when nothing is
   * proposed in it for `sessionTimeoutMs`.
   *
   * It is opened, and its commands are proposed, on the leader only; or, as with `propose`, on any replica that is to hand them
   * on. Then a command whose outcome is lost with its leader is sent again, until the time of the call is over.
   *
   * @throws NotLeader, Overloaded, ProposalDropped, Closed: none was opened.
   * @throws OutcomeUnknown: one may have been, which nobody will use and which expires; open another.
   * @throws RangeError when `resume` is no token.
   */
  async session(options: SessionOptions = {}): Promise<ClientSession<Command, Result>> {
    this.#refuseWhenStopped();
    return this.#parts.sessions.session(options);
  }

  /**
   * Reads, on any replica. Unless told otherwise the answer reflects everything acknowledged anywhere before the
   * call: a replica that does not lead asks the leader up to where it has to be (dissertation 6.4).
   *
   * @throws ReadFailed when it was not granted or answered in time, with what it waited for.
   * @throws TooStale when a local read is not proven to be as fresh as asked.
   * @throws Overloaded, Closed, or what the state machine's `query` threw; InvalidOptions for a lease read without
   *   `raft.clockDriftMaxRatio`.
   */
  read(query: Query, options: ReadOptions = {}): Promise<Answer> {
    // Not `async`: that makes two promises more for each read.
    try {
      this.#refuseWhenStopped('read');
      const consistency = options.consistency ?? this.#options.readConsistency ?? 'linearizable';
      const mistakes = readMistakes(consistency, this.#raft);
      if (mistakes.length > 0) throw new InvalidOptions(mistakes);
      const answer = this.#parts.reads.read(query, consistency, options);
      this.#parts.replica.wake();
      return answer;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Hands leadership to the voter `to`, or to the fittest: resolves with the new leader once it is known here. The
   * leader takes no proposals meanwhile; they wait, and are proposed if it goes on leading, or refused with
   * NotLeader. It ends within one longest election timeout either way.
   *
   * @throws TransferFailed with the reason: nothing was begun, it did not succeed, or another was elected. InvalidOptions when `to` is
   *   no id.
   */
  async transferLeadership(to: NodeId | null = null, options: RequestOptions = {}): Promise<LeaderAddress> {
    this.#refuseWhenStopped();
    if (to !== null && typeof to !== 'string')
      throw new InvalidOptions([`to: expected the id of a voter, such as 'n1', found ${shown(to)}`]);
    const timeoutMs = options.timeoutMs ?? this.#options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    return this.#parts.replica.leadership.transfer(to, { ...options, timeoutMs });
  }

  /**
   * Leads no more, at once, and lets the others go first in the election that follows. What was proposed and is not
   * committed may still be. Prefer `transferLeadership`: it leaves no time without a leader.
   *
   * @throws NotLeader, StepDownRefused, Closed
   */
  stepDown(): void {
    this.#refuseWhenStopped();
    this.#parts.replica.leadership.stepDown();
  }

  /**
   * Resolves once a leader is known, with its id, its address, and its `metadata` if it has any.
   *
   * @throws ReadFailed when none is within `timeoutMs` (default: `requestTimeoutMs`), or when aborted.
   */
  async waitForLeader(options: RequestOptions = {}): Promise<LeaderAddress> {
    const timeoutMs = options.timeoutMs ?? this.#options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    return this.#leaderWait.wait({ ...options, timeoutMs });
  }

  /**
   * Resolves once this replica can stand in for another: it is a member, holds the log, and has applied what is committed. Whoever
   * restarts a cluster waits for it before the next one is stopped, and never loses a majority by that.
   *
   * @throws ReadFailed when it is not within `timeoutMs` (default: `requestTimeoutMs`), with the reason that `status().notReady`
   *   gives; Closed.
   */
  ready(options: RequestOptions = {}): Promise<void> {
    const timeoutMs = options.timeoutMs ?? this.#options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    const source = {
      whyNotReady: () => this.status().notReady,
      stopped: () => this.#parts.replica.stopped,
    };
    return waitUntilReady(source, this.#parts.clock, { ...options, timeoutMs });
  }

  /**
   * Changes who is a member: on the leader only, one change at a time, by joint consensus (dissertation 4.3).
   * New voters catch up as learners first. Where incarnation or address of a newcomer is not given, it waits
   * for that server to ask to join. Resolves with the new configuration once it is committed.
   *
   * Whoever stops waiting leaves the change running; see `abortMembershipChange`. Default timeout: 60 s.
   *
   * @throws InvalidOptions when the change makes no sense, whoever leads.
   * @throws MembershipRefused, at once, with the reason; nothing was begun.
   * @throws MembershipAborted when it was given up: by an abort, or because a new member got no further.
   * @throws OutcomeUnknown when this replica leads no more, or timeout, abort of the signal or stop came first.
   */
  async changeMembership(change: RequestedChange, options: MembershipOptions = {}): Promise<Configuration> {
    this.#refuseWhenStopped();
    const { transport } = this.#options;
    const mistakes = changeMistakes(change, (address) => transport.addressMistake?.(address) ?? null);
    if (mistakes.length > 0) throw new InvalidOptions(mistakes);
    return this.#parts.replica.membership.change(change, options);
  }

  /**
   * Gives up the change of the membership under way, and resolves with the configuration in force then: the
   * old one, appended anew.
   *
   * @throws MembershipRefused when there is none, it is too late, or this replica does not lead.
   * @throws ProposalDropped when the signal was aborted before the call; OutcomeUnknown.
   */
  async abortMembershipChange(options: RequestOptions = {}): Promise<Configuration> {
    this.#refuseWhenStopped();
    return this.#parts.replica.membership.abort(options);
  }

  /**
   * Takes a snapshot of the state machine now, and resolves once it is durable, or at once when the latest
   * covers everything applied. null when nothing was applied, or the state machine has no `snapshot`.
   *
   * @throws what the state machine's iterator threw, or Closed.
   */
  async snapshot(): Promise<SnapshotMeta | null> {
    this.#refuseWhenStopped();
    return this.#parts.taker.take();
  }

  /**
   * A backup of this replica, to be written to a file and made a cluster by `kontiki restore`:
   *
   * ```ts
   * await pipeline(node.backup(), createWriteStream(path));
   * ```
   *
   * It is the state machine after one entry of the log, and holds all that this replica had applied when the
   * first piece was asked for: so everything whose `propose` or `read` on this replica had resolved. It may hold
   * less than what others have acknowledged; where it must not, make a linearizable `read` here first.
   *
   * It goes on while commands are applied, reads as fast as it is asked for more, and holds one piece of at most 1 MiB.
   * The snapshot stays on the disk until the last piece was read, or until the iterator is ended (as `for await` and
   * `pipeline` do). Whatever breaks off is no backup, and `restore` refuses it.
   *
   * @throws BackupFailed when the state machine has no `snapshot`, nothing was applied yet, or the snapshot cannot
   *   be read; Closed; what the state machine's iterator threw.
   */
  backup(): AsyncGenerator<Uint8Array> {
    return streamBackup({
      group: this.#options.group ?? 'default',
      appliedIndex: () => this.#parts.applier.appliedIndex,
      takesSnapshots: this.#options.stateMachine.snapshot !== undefined,
      snapshot: () => this.snapshot(),
      open: () => {
        this.#refuseWhenStopped();
        const { boot } = this.#parts.replica;
        return boot === null ? null : { clusterId: boot.core.state.clusterId, snapshots: boot.snapshots };
      },
    });
  }

  /** This replica's view at this moment. */
  status(): NodeStatus {
    // It brings the core's time up to the present, by which all else is judged: an idle replica has no other input.
    const stalenessMs = this.#parts.replica.staleness();
    const { boot, stopped, bootstrapWaiting, damage, disk, lastState } = this.#parts.replica;
    return statusOf({
      id: this.id,
      lastState,
      state: boot === null ? null : boot.core.state,
      isStopped: stopped !== undefined,
      appliedIndex: this.#parts.applier.appliedIndex,
      sessions: this.#parts.sessions.applied.table.size,
      stalenessMs,
      damage,
      disk,
      bootstrap: bootstrapWaiting,
      whyNoLeader: () => this.#parts.replica.whyNoLeader(),
    });
  }

  /** A snapshot of this replica's metrics: names, units and meaning stand in docs/metrics.md. */
  metrics(): Metrics {
    const { lastState: state, boot, stopped, disk } = this.#parts.replica;
    if (state === null) throw new Error('there are no metrics before the node is open');
    return metricsOf({
      state,
      running: boot !== null && stopped === undefined,
      appliedIndex: this.#parts.applier.appliedIndex,
      pendingRequests: this.#parts.queue.unsettled + this.#parts.reads.unsettled,
      counters: this.#counters,
      instruments: this.#parts.instruments,
      sessions: this.#parts.sessions.applied,
      storage: this.#parts.storage.stats(),
      disk,
      transport: this.#options.transport.stats(),
    });
  }

  /**
   * Stops taking part and releases everything; a leader hands over first, which takes at most one longest election
   * timeout. What waits is told, and nothing new is taken from this call on. Idempotent.
   *
   * It never rejects. A disk or a transport that does not answer is left behind after 10 s, which `stopped` tells
   * (docs/errors.md).
   */
  close(): Promise<void> {
    this.#closing ??= this.#handOverAndClose();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #handOverAndClose(): Promise<void> {
    const state = this.#parts.replica.boot?.core.state;
    // A leader that hears no quorum has nobody to hand over to.
    if (state?.role === 'leader' && state.quorumConfirmedAt !== null) {
      await this.#parts.replica.leadership.leaveTheLead(2 * this.#raft.electionTimeoutMaxMs);
    }
    await this.#parts.replica.close();
  }

  #serveClients(): void {
    const { proposer, sessions } = this.#parts;
    const served = servingNode(this.#options, {
      session: (options) => this.session(options),
      read: (query, options) => this.read(query, options),
      encode: (command) => proposer.encode(command),
      fitting: (payload) => proposer.fitting(payload),
      attempt: (record, options, caller) => sessions.attempt(record, options, caller),
      checked: (record, outcome) => sessions.checked(record, outcome),
    });
    const clients = new ClientService(served);
    this.#clients = clients;
    this.#options.transport.serveClients?.(this.group, (channel) => clients.accept(channel));
  }

  #leader(): LeaderAddress | null {
    const { boot } = this.#parts.replica;
    return boot === null ? null : leaderOf(boot.core.state);
  }

  /** @param kind - what is refused, where requests are counted. */
  #refuseWhenStopped(kind?: RequestKind): void {
    const { stopped } = this.#parts.replica;
    if (stopped === undefined && this.#closing === null) return;
    const closed = new Closed(stopped ?? null);
    if (kind !== undefined) this.#parts.instruments.requestRefused(kind, closed);
    throw closed;
  }

  /**
   * A listener's exception is its owner's, reported as uncaught: neither the replica's loop nor the other
   * listeners hear of it.
   */
  #emitGuarded<Name extends keyof RaftNodeEvents>(name: Name, ...args: RaftNodeEvents[Name]): void {
    countEvent(this.#counters, name, args);
    if (channels.event.hasSubscribers) {
      channels.event.publish({ ...this.#parts.instruments.node, name, event: args[0] });
    }
    const listeners = this.rawListeners(name) as ((...args: RaftNodeEvents[Name]) => void)[];
    const { logger, doors } = this.#options;
    // Where time is made up, the process is not the replica's own.
    if (doors === undefined && listeners.length === (logger === undefined ? 0 : 1)) {
      onUnheard(
        { ...this.#parts.instruments.node, name, event: args[0] } as EventMessage,
        logger !== undefined,
      );
    }
    for (const listener of listeners) {
      try {
        listener.apply(this, args);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
