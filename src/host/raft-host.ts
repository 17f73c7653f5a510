import { EventEmitter } from 'node:events';
import type { Logger } from 'pino';
import { ADMIN_CHANNEL } from '../common/admin/protocol.ts';
import { Closed, InvalidOptions, Removed } from '../common/errors.ts';
import type { Anything } from '../common/requests/read-options.ts';
import { STOPPED_REPLICAS } from '../metrics/stopped-replicas.ts';
import { AdminService } from '../node/admin/admin-service.ts';
import type { AdminCallEvent, AdminRefusedEvent } from '../node/base/admin-events.ts';
import { channels } from '../node/base/channels.ts';
import { unsettledAfter } from '../node/base/unsettled.ts';
import { HOSTING, type Hosting } from '../node/hosting.ts';
import type { RaftNodeOptions } from '../node/options.ts';
import { RaftNode } from '../node/raft-node.ts';
import { EventReporter } from '../node/status/event-reporter.ts';
import { labHooks } from '../platform/lab-hooks.ts';
import { settleInSlices } from '../platform/slices.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { nodeRandom } from '../platform/system/node-random.ts';
import { asError } from '../platform/thrown-value.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import type { TransportEvent } from '../transport/contract.ts';
import { GroupStorage } from './group-storage.ts';
import { hostOperations } from './host-operations.ts';
import {
  assertValidGroup,
  assertValidHostOptions,
  type GroupOptions,
  MEMBERS_OF_ALL_GROUPS,
  type RaftHostOptions,
} from './host-options.ts';
import { HOST_OWNER, type HostOwner } from './host-owner.ts';
import { PlacedGroups } from './placed-groups.ts';
import { SharedEndpoint } from './shared-endpoint.ts';
import { SharedStorage } from './shared-storage.ts';
import { SharedTurns } from './shared-turns.ts';
import { StableIterationMap } from './stable-iteration-map.ts';

/**
 * The events that a `RaftHost` emits, mapping each name to its listener's arguments. Events about a single
 * group are emitted by that group's node.
 */
export interface RaftHostEvents {
  /** An event from the transport that all groups share. The nodes that it concerns emit it too. */
  transport: [event: TransportEvent];
  /** An admin call that changes a group or this host, or reveals data, has started or ended. */
  'admin-call': [event: AdminCallEvent];
  /** A caller without the admin right made an admin call. */
  'admin-refused': [event: AdminRefusedEvent];
}

/** A `RaftNode` that runs on a `RaftHost`, whatever its command and query types. */
export type HostedNode = RaftNode<never, unknown, never, unknown>;

interface GroupTask {
  readonly beganAt: number;
  readonly ended: Promise<unknown>;
}

/**
 * Runs many replicated state machines in one process. Each group has its own log, leader and members, and its
 * local replica is an ordinary `RaftNode`. All groups share one storage, including its syncs, and one network
 * endpoint.
 *
 * ```ts
 * await using host = await RaftHost.open({ id, storage, transport });
 * const orders = await host.open('orders', { stateMachine, bootstrap });
 * await orders.waitForLeader();
 * await orders.propose(command);
 * ```
 */
export class RaftHost extends EventEmitter<RaftHostEvents> implements AsyncDisposable {
  readonly id: NodeId;
  readonly #options: RaftHostOptions;
  /** The clock and source of randomness that all nodes share. */
  readonly #platform: Required<NonNullable<RaftHostOptions['platform']>>;
  readonly #customPlatform: RaftHostOptions['platform'];
  readonly #reporter: EventReporter;
  readonly #turns: SharedTurns;
  readonly #endpoint: SharedEndpoint;
  readonly #storage: SharedStorage;
  readonly #placed: PlacedGroups;
  readonly #admin: AdminService | null;
  /** The nodes that have not finished shutting down. */
  readonly #nodes = new Map<GroupId, HostedNode>();
  /** The nodes that have not begun to shut down. */
  readonly #running = new StableIterationMap<GroupId, HostedNode>(() => ({
    [STOPPED_REPLICAS]: [...this.#failed].map((group) => ({ id: this.id, group })),
  }));
  /** The groups whose replicas have stopped on an error or failed to open, until they are opened or removed. */
  readonly #failed = new Set<GroupId>();
  /** For each group that is being opened, that operation. */
  readonly #opening = new Map<GroupId, GroupTask>();
  readonly #removing = new Map<GroupId, GroupTask>();
  /** False if a node gave up waiting for the storage or transport while the host was closing. */
  #isResponsive = true;
  #closing: Promise<void> | null = null;

  /**
   * Opens the storage and starts listening. With the `groups` option, it also opens the groups that are placed
   * on this host, without waiting for their leaders.
   *
   * @throws InvalidOptions listing every problem in the options, or in those that `groups` returns.
   * @throws StorageRefused if the storage cannot be opened in its current state.
   * @throws TransportFailed if the transport cannot listen.
   */
  static async open(options: RaftHostOptions): Promise<RaftHost> {
    assertValidHostOptions(options);
    const lab = labHooks();
    if (lab !== undefined) await lab.admit(options, MEMBERS_OF_ALL_GROUPS in options);
    const host = new RaftHost(options);
    const { identity } = await host.#storage.open();
    try {
      await host.#endpoint.open(identity, (event) => host.#reporter.report('transport', event));
    } catch (error) {
      await host.#storage.close().catch(() => {});
      throw error;
    }
    try {
      await host.#placed.openAll();
    } catch (error) {
      await host.close();
      throw error;
    }
    return host;
  }

  private constructor(options: RaftHostOptions) {
    super();
    this.id = options.id;
    this.#options = options;
    const { platform } = options;
    const { clock, random } = platform ?? { clock: nodeClock(), random: nodeRandom() };
    this.#customPlatform = platform;
    this.#reporter = new EventReporter(this, {
      subject: `host ${options.id}`,
      logger: options.logger?.child({ replica: options.id }) as Logger | undefined,
      hasCustomPlatform: this.#customPlatform !== undefined,
      sharesTransport: false,
    });
    this.#turns = new SharedTurns(clock);
    this.#platform = { clock: this.#turns.clock, random };
    const owner: HostOwner | undefined = Reflect.get(options, HOST_OWNER);
    this.#endpoint = new SharedEndpoint(options.id, options.transport, clock, owner);
    this.#storage = new SharedStorage(
      options.storage,
      options.id,
      clock,
      (identity) => this.#endpoint.setIdentity(identity),
      Reflect.get(options, MEMBERS_OF_ALL_GROUPS),
    );
    this.#placed = new PlacedGroups(options, {
      clock,
      nodes: this.#running,
      announcer: this.#endpoint.announcer,
      storage: () => this.#storage.open(),
      open: (group, optionsOf) =>
        this.#exclusively(this.#opening, group, async () => {
          // The factory may open files that the group's previous state machine still holds.
          await this.#waitUntilClosed(group);
          const groupOptions = await optionsOf();
          if (groupOptions === null) return null;
          assertValidGroup(group, groupOptions);
          return (await this.#openUnlessClosing(group, groupOptions)) as unknown as HostedNode;
        }),
      remove: (group, movedCluster) => this.#remove(group, movedCluster),
      reportFailure: (group, error) => this.#reportFailure(group, error),
    });
    this.#admin = AdminService.serve(
      { serveAdmin: options.serveAdmin, transport: owner?.clients ?? options.transport },
      clock,
      (name, event) => this.#reporter.report(name, event),
      {
        operations: hostOperations(options, this.#placed, this.#running),
        startingSince: (group) => this.#placed.startingSince(group) ?? this.#opening.get(group)?.beganAt,
      },
    );
    owner?.attach({
      groups: this.#placed,
      storage: this.#storage,
      notices: this.#endpoint.hostNotices,
      clock: this.#platform.clock,
    });
  }

  /**
   * The replicas that are open on this host, by group. The map is live, and a lookup takes constant time. An
   * iteration visits the groups that were open when it began. To export their metrics, use
   * `collectMetrics({ nodes: () => host.nodes.values() })`, which also reports the replicas that have failed.
   */
  get nodes(): ReadonlyMap<GroupId, HostedNode> {
    return this.#running;
  }

  /**
   * Opens this process's replica of a group. It works like `RaftNode.open` and takes the same options, except
   * for those that the host supplies. The node can be closed on its own and opened again.
   *
   * @throws InvalidOptions if an option is invalid, the group is already open, or `bootstrap` is given for a group that
   *   has been moved to other hosts.
   * @throws Closed if the host is closed.
   * @throws StorageRefused if this group's log cannot be opened in its current state. Other groups are not
   *   affected.
   */
  async open<Command, Result, Query = Anything, Answer = unknown>(
    group: GroupId,
    options: GroupOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    assertValidGroup(group, options);
    return this.#exclusively(this.#opening, group, async () => {
      await this.#waitUntilClosed(group);
      if (options.bootstrap !== undefined) await this.#refuseSecondCluster(group);
      return this.#openUnlessClosing(group, options);
    });
  }

  /** A group may have left all of its initial members, which would then create another cluster with its name. */
  async #refuseSecondCluster(group: GroupId): Promise<void> {
    // `#openNode` reports a storage that does not open.
    const instance = await this.#storage.open().catch(() => null);
    if (instance?.hasMovedAway(group) !== true) return;
    throw new InvalidOptions([
      `bootstrap: group ${group} was moved from ${this.id} to other hosts, so this would create a second, empty cluster with its name. ` +
        `Call the group through a client. If it has been deleted everywhere, call host.remove('${group}') before you create it again`,
    ]);
  }

  /**
   * Closes this process's replica of a group if it is open, and permanently deletes its log, snapshots and
   * identity. Remove the replica from the group with `changeMembership` first; otherwise the others see it as
   * a member that is down. It can rejoin later as a new server.
   *
   * @throws StorageFailed if the disk fails. Call it again to finish the removal.
   */
  async remove(group: GroupId): Promise<void> {
    await this.#remove(group);
  }

  async #remove(group: GroupId, movedCluster?: ClusterId): Promise<void> {
    assertValidGroup(group);
    await this.#exclusively(this.#removing, group, async () => {
      await this.#nodes.get(group)?.close();
      this.#failed.delete(group);
      if (this.#placed.isInitial(group)) await this.#storage.rememberRemoval(group);
      await this.#storage.rememberMove(group, movedCluster !== undefined);
      await this.#storage.remove(group, movedCluster);
      await this.#options.onGroupRemoved?.(group);
    });
  }

  /**
   * Closes all nodes, and then the shared storage and transport. Leaders transfer leadership first. The call
   * is idempotent and never rejects. Like `RaftNode.close`, it stops waiting for a disk or transport that
   * does not respond.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Waits for the node that served this group before, which may still be closing. */
  #waitUntilClosed(group: GroupId): Promise<void> | undefined {
    if (this.#running.has(group))
      throw new InvalidOptions([`group: ${group} is already open; close its node first`]);
    return this.#nodes.get(group)?.close();
  }

  async #openUnlessClosing<Command, Result, Query, Answer>(
    group: GroupId,
    options: GroupOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    const node = await this.#openNode(group, options);
    if (this.#closing === null) return node;
    await node.close();
    throw new Closed();
  }

  /** Reports a group that could not be opened like a replica that has stopped, since no caller gets the error. */
  #reportFailure(group: GroupId, error: unknown): void {
    this.#failed.add(group);
    const event = { error: asError(error), leftBehind: [] };
    if (channels.event.hasSubscribers) channels.event.publish({ id: this.id, group, name: 'stopped', event });
    new EventReporter(new EventEmitter(), {
      subject: `replica ${this.id} of group ${group}`,
      logger: this.#options.logger?.child({ replica: this.id, group }) as Logger | undefined,
      hasCustomPlatform: this.#customPlatform !== undefined,
      sharesTransport: true,
      isStopHandled: this.#isStopHandled(group),
    }).report('stopped', event);
  }

  #isStopHandled(group: GroupId): boolean {
    const owner: HostOwner | undefined = Reflect.get(this.#options, HOST_OWNER);
    return owner?.expendableGroups.includes(group) ?? false;
  }

  async #openNode<Command, Result, Query, Answer>(
    group: GroupId,
    options: GroupOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    if (this.#admin !== null && group === ADMIN_CHANNEL)
      throw new InvalidOptions([`group: ${ADMIN_CHANNEL} is reserved for the admin API`]);
    // A node can stop by itself before `RaftNode.open` has resolved, and must not be listed afterwards.
    let phase = 'running' as 'running' | 'stopping' | 'stopped';
    const onClosing = (): void => {
      if (phase !== 'running') return;
      phase = 'stopping';
      this.#running.delete(group);
    };
    // A node that stops by itself closes its transport first.
    const transport = this.#endpoint.forGroup(group, onClosing);
    const hosting: Hosting = {
      customPlatform: this.#customPlatform,
      zone: this.#options.zone,
      backlog: this.#turns,
      admin: this.#admin,
      isStopHandled: this.#isStopHandled(group),
      isOwned: HOST_OWNER in this.#options,
      onClosing,
      onStopped: ({ error, leftBehind }) => {
        phase = 'stopped';
        if (error !== null && !(error instanceof Removed)) this.#failed.add(group);
        this.#nodes.delete(group);
        if (this.#closing !== null && leftBehind.length > 0) this.#isResponsive = false;
      },
    };
    const storage = new GroupStorage(this.#storage, group, this.#platform.random);
    const nodeOptions = {
      ...(options as RaftNodeOptions<Command, Result, Query, Answer>),
      id: this.id,
      group,
      storage,
      transport,
      logger: this.#options.logger?.child({ group }) as Logger | undefined,
      platform: this.#platform,
      [HOSTING]: hosting,
    };
    try {
      const node = await RaftNode.open<Command, Result, Query, Answer>(nodeOptions);
      if (phase !== 'stopped') this.#nodes.set(group, node as unknown as HostedNode);
      if (phase !== 'running') return node;
      this.#running.set(group, node as unknown as HostedNode);
      this.#failed.delete(group);
      return node;
    } catch (error) {
      await transport.close();
      await storage.discard();
      // A closing host takes the storage and the transport away from a group that is still opening. The
      // resulting error would suggest that one of them has failed.
      throw this.#closing === null ? error : new Closed();
    }
  }

  async #close(): Promise<void> {
    this.#endpoint.refuseNewGroups();
    await settleInSlices(this.#platform.clock, [...this.#nodes.values()], (node) => node.close());
    // If closing the nodes already timed out on the shared storage or transport, that component is unlikely
    // to respond now either, so wait only briefly for it to close.
    const withinMs = this.#isResponsive ? CLOSE_WITHIN_MS : CLOSE_UNRESPONSIVE_WITHIN_MS;
    const { clock } = this.#platform;
    // Removals get half of the time to delete their data. The next start deletes the rest, so that even a long
    // queue of them does not keep the storage locked after `close` has resolved.
    const removals = unsettledAfter(clock, withinMs / 2, {
      all: settlementOf(this.#removing),
    });
    await unsettledAfter(clock, withinMs, {
      transport: this.#endpoint.close(),
      storage: removals.then(() => this.#storage.close()),
      opening: settlementOf(this.#opening),
    });
  }

  /** Runs `task` unless the group is being opened or removed, and lists it in `tasks` meanwhile. */
  async #exclusively<T>(tasks: Map<GroupId, GroupTask>, group: GroupId, task: () => Promise<T>): Promise<T> {
    if (this.#closing !== null) throw new Closed();
    if (this.#opening.has(group) || this.#removing.has(group)) {
      throw new InvalidOptions([`group: ${group} is being opened or removed; wait until that has finished`]);
    }
    const running = task();
    tasks.set(group, { beganAt: this.#platform.clock.now(), ended: running });
    try {
      return await running;
    } finally {
      tasks.delete(group);
    }
  }
}

function settlementOf(tasks: ReadonlyMap<GroupId, GroupTask>): Promise<unknown> {
  return Promise.allSettled(Array.from(tasks.values(), ({ ended }) => ended));
}

const CLOSE_WITHIN_MS = 10_000;
const CLOSE_UNRESPONSIVE_WITHIN_MS = 1_000;
