import { EventEmitter } from 'node:events';
import type { Logger } from 'pino';
import { Closed, InvalidOptions } from '../common/errors.ts';
import type { Anything } from '../common/requests/read-options.ts';
import type { RaftNodeOptions } from '../node/options.ts';
import { RaftNode } from '../node/raft-node.ts';
import { unsettledAfter } from '../node/unsettled.ts';
import { nodeClock } from '../platform/node-clock.ts';
import { nodeRandom } from '../platform/node-random.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import { platformKey } from '../raft/option-validation.ts';
import type { TransportEvent } from '../transport/contract.ts';
import { GroupStorage } from './group-storage.ts';
import {
  assertValidGroup,
  assertValidHostOptions,
  type GroupOptions,
  type RaftHostOptions,
} from './host-options.ts';
import { SharedEndpoint } from './shared-endpoint.ts';
import { SharedStorage } from './shared-storage.ts';
import { sharedTurns } from './shared-turns.ts';

/**
 * The events that a `RaftHost` emits, mapping each name to its listener's arguments. Events about a single
 * group are emitted by that group's node.
 */
export interface RaftHostEvents {
  /** An event from the transport that all groups share. */
  transport: [event: TransportEvent];
}

/** A `RaftNode` that runs on a `RaftHost`, whatever its command and query types. */
export type HostedNode = RaftNode<never, unknown, never, unknown>;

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
  readonly #endpoint: SharedEndpoint;
  readonly #storage: SharedStorage;
  readonly #nodes = new Map<GroupId, HostedNode>();
  /** For each group that is being opened or removed, the promise of that operation. */
  readonly #busy = new Map<GroupId, Promise<unknown>>();
  #closing: Promise<void> | null = null;

  /**
   * Opens the storage and starts listening. No group is open yet.
   *
   * @throws InvalidOptions listing every problem in the options.
   * @throws StorageRefused if the storage cannot be opened in its current state.
   * @throws TransportFailed if the transport cannot listen.
   */
  static async open(options: RaftHostOptions): Promise<RaftHost> {
    assertValidHostOptions(options);
    const host = new RaftHost(options);
    const { identity } = await host.#storage.open();
    try {
      await host.#endpoint.open(identity, (event) => void host.emit('transport', event));
    } catch (error) {
      await host.#storage.close();
      throw error;
    }
    return host;
  }

  private constructor(options: RaftHostOptions) {
    super();
    this.id = options.id;
    this.#options = options;
    const { clock, random } = options[platformKey(options)] ?? { clock: nodeClock(), random: nodeRandom() };
    this.#platform = { clock: sharedTurns(clock), random };
    this.#endpoint = new SharedEndpoint(options.transport, clock);
    this.#storage = new SharedStorage(options.storage, options.id, (identity) =>
      this.#endpoint.setIdentity(identity),
    );
  }

  /**
   * The replicas that are open on this host, by group. Use `collectMetrics({ nodes: () => host.nodes.values()
   * })` to export their metrics.
   */
  get nodes(): ReadonlyMap<GroupId, HostedNode> {
    return new Map([...this.#nodes].filter(([, node]) => isRunning(node)));
  }

  /**
   * Opens this process's replica of a group. It works like `RaftNode.open` and takes the same options, except
   * for those that the host supplies. The node can be closed on its own and opened again.
   *
   * @throws InvalidOptions if an option is invalid or the group is already open.
   * @throws Closed if the host is closed.
   * @throws StorageRefused if this group's log cannot be opened in its current state. Other groups are not
   *   affected.
   */
  async open<Command, Result, Query = Anything, Answer = unknown>(
    group: GroupId,
    options: GroupOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    assertValidGroup(group, options);
    return this.#exclusively(group, async () => {
      const before = this.#nodes.get(group);
      if (before !== undefined && isRunning(before)) {
        throw new InvalidOptions([`group: ${group} is already open; close its node first`]);
      }
      // The node that served this group before may still be closing, so wait for it to finish.
      await before?.close();
      const { id, logger } = this.#options;
      const node = await RaftNode.open<Command, Result, Query, Answer>({
        ...(options as RaftNodeOptions<Command, Result, Query, Answer>),
        id,
        group,
        storage: new GroupStorage(this.#storage, group, this.#platform.random),
        transport: this.#endpoint.forGroup(group),
        logger: logger?.child({ group }) as Logger | undefined,
        platform: this.#platform,
      });
      if (this.#closing !== null) {
        await node.close();
        throw new Closed();
      }
      this.#nodes.set(group, node as unknown as HostedNode);
      return node;
    });
  }

  /**
   * Closes this process's replica of a group if it is open, and permanently deletes its log, snapshots and
   * identity. Remove the replica from the group with `changeMembership` first; otherwise the others see it as
   * a member that is down. It can rejoin later as a new server.
   */
  async remove(group: GroupId): Promise<void> {
    assertValidGroup(group);
    await this.#exclusively(group, async () => {
      await this.#nodes.get(group)?.close();
      this.#nodes.delete(group);
      await this.#storage.remove(group);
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

  async #close(): Promise<void> {
    let isResponsive = true;
    const closeNode = (node: HostedNode): Promise<void> => {
      node.once('stopped', ({ leftBehind }) => {
        if (leftBehind.length > 0) isResponsive = false;
      });
      return node.close();
    };
    await Promise.all([...this.#nodes.values()].map(closeNode));
    // If closing the nodes already timed out on the shared storage or transport, that component is unlikely
    // to respond now either, so wait only briefly for it to close.
    const withinMs = isResponsive ? CLOSE_WITHIN_MS : CLOSE_UNRESPONSIVE_WITHIN_MS;
    await unsettledAfter(this.#platform.clock, withinMs, {
      transport: this.#endpoint.close(),
      storage: this.#storage.close(),
      opening: Promise.allSettled(this.#busy.values()),
    });
  }

  async #exclusively<T>(group: GroupId, task: () => Promise<T>): Promise<T> {
    if (this.#closing !== null) throw new Closed();
    if (this.#busy.has(group)) {
      throw new InvalidOptions([`group: ${group} is being opened or removed; wait until that has finished`]);
    }
    const busy = task();
    this.#busy.set(group, busy);
    try {
      return await busy;
    } finally {
      this.#busy.delete(group);
    }
  }
}

const CLOSE_WITHIN_MS = 10_000;
const CLOSE_UNRESPONSIVE_WITHIN_MS = 1_000;

function isRunning(node: HostedNode): boolean {
  return node.status().state !== 'stopped';
}
