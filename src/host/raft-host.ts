import { EventEmitter } from 'node:events';
import type { Logger } from 'pino';
import { nodeClock } from '../doors/node-clock.ts';
import { nodeRandom } from '../doors/node-random.ts';
import { Closed, InvalidOptions } from '../node/errors.ts';
import type { RaftNodeOptions } from '../node/options.ts';
import { RaftNode } from '../node/raft-node.ts';
import type { Anything } from '../node/requests/read-options.ts';
import { unsettledAfter } from '../node/unsettled.ts';
import type { GroupId, NodeId } from '../raft/identity.ts';
import type { TransportEvent } from '../transport/contract.ts';
import { GroupStorage } from './group-storage.ts';
import {
  type GroupOptions,
  type RaftHostOptions,
  refuseBadGroup,
  refuseBadHostOptions,
} from './host-options.ts';
import { SharedEndpoint } from './shared-endpoint.ts';
import { SharedStorage } from './shared-storage.ts';
import { sharedTurns } from './shared-turns.ts';

/** Events of a RaftHost, by name, with what a listener is given. What concerns one group its node tells. */
export interface RaftHostEvents {
  /** Something happened at the endpoint that all groups share. */
  transport: [event: TransportEvent];
}

/** A node of a host, whatever its commands are. */
export type HostedNode = RaftNode<never, unknown, never, unknown>;

/**
 * Many replicated state machines in one process. Each group has a log, a leader and members of its own, and its replica here is
 * an ordinary `RaftNode`; all of them share one storage, with its syncs, and one endpoint.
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
  /** Of all nodes. */
  readonly #doors: Required<NonNullable<RaftHostOptions['doors']>>;
  readonly #endpoint: SharedEndpoint;
  readonly #storage: SharedStorage;
  readonly #nodes = new Map<GroupId, HostedNode>();
  /** Groups that are being opened or removed, until that has ended. */
  readonly #busy = new Map<GroupId, Promise<unknown>>();
  #closing: Promise<void> | null = null;

  /**
   * Opens the storage and begins to listen. No group is open yet.
   *
   * @throws InvalidOptions with every mistake in the options.
   * @throws StorageRefused when the storage cannot be opened as it is.
   * @throws TransportFailed when the transport cannot listen.
   */
  static async open(options: RaftHostOptions): Promise<RaftHost> {
    refuseBadHostOptions(options);
    const host = new RaftHost(options);
    const { identity } = await host.#storage.open();
    try {
      await host.#endpoint.open(identity, (event) => host.#tell(event));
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
    const { clock, random } = options.doors ?? { clock: nodeClock(), random: nodeRandom() };
    this.#doors = { clock: sharedTurns(clock), random };
    this.#endpoint = new SharedEndpoint(options.transport, clock);
    this.#storage = new SharedStorage(options.storage, options.id, (identity) =>
      this.#endpoint.setIdentity(identity),
    );
  }

  /** The replicas that are open here, by their groups. `collectMetrics({ nodes: () => host.nodes.values() })` tells their metrics. */
  get nodes(): ReadonlyMap<GroupId, HostedNode> {
    return new Map([...this.#nodes].filter(([, node]) => isRunning(node)));
  }

  /**
   * Opens this process's replica of a group, as `RaftNode.open` does, and with the same options but for those that the host has. It may be closed
   * by itself, and opened again.
   *
   * @throws InvalidOptions, also when the group is open already; Closed.
   * @throws StorageRefused when the log of this group cannot be opened as it is. The other groups are none the worse for it.
   */
  async open<Command, Result, Query = Anything, Answer = unknown>(
    group: GroupId,
    options: GroupOptions<Command, Result, Query, Answer>,
  ): Promise<RaftNode<Command, Result, Query, Answer>> {
    refuseBadGroup(group, options);
    return this.#alone(group, async () => {
      const before = this.#nodes.get(group);
      if (before !== undefined && isRunning(before)) {
        throw new InvalidOptions([`group: ${group} is open already; close its node first`]);
      }
      // It may still be at it.
      await before?.close();
      const { id, logger } = this.#options;
      const node = await RaftNode.open<Command, Result, Query, Answer>({
        ...(options as RaftNodeOptions<Command, Result, Query, Answer>),
        id,
        group,
        storage: new GroupStorage(this.#storage, group, this.#doors.random),
        transport: this.#endpoint.forGroup(group),
        logger: logger?.child({ group }) as Logger | undefined,
        doors: this.#doors,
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
   * Closes this process's replica of a group if it is open, and forgets all that it held, for good: its log, its snapshots and who it was.
   * Take it out of the group before, by `changeMembership`: to the others it is a member that is gone. It may come back, as another server.
   */
  async remove(group: GroupId): Promise<void> {
    refuseBadGroup(group);
    await this.#alone(group, async () => {
      await this.#nodes.get(group)?.close();
      this.#nodes.delete(group);
      await this.#storage.remove(group);
    });
  }

  /**
   * Closes all nodes, and then what they share. Leaders hand over first. Idempotent; it never rejects. A disk or a transport that does not answer
   * is left behind, as `RaftNode.close` does.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    let isAnswered = true;
    const closeNode = (node: HostedNode): Promise<void> => {
      node.once('stopped', ({ leftBehind }) => {
        if (leftBehind.length > 0) isAnswered = false;
      });
      return node.close();
    };
    await Promise.all([...this.#nodes.values()].map(closeNode));
    // What did not answer the nodes will not answer now.
    await unsettledAfter(this.#doors.clock, isAnswered ? CLOSE_WITHIN_MS : CLOSE_REST_WITHIN_MS, {
      transport: this.#endpoint.close(),
      storage: this.#storage.close(),
      opening: Promise.allSettled(this.#busy.values()),
    });
  }

  async #alone<T>(group: GroupId, task: () => Promise<T>): Promise<T> {
    if (this.#closing !== null) throw new Closed();
    if (this.#busy.has(group)) {
      throw new InvalidOptions([`group: ${group} is being opened or removed; wait for that`]);
    }
    const busy = task();
    this.#busy.set(group, busy);
    try {
      return await busy;
    } finally {
      this.#busy.delete(group);
    }
  }

  #tell(event: TransportEvent): void {
    this.emit('transport', event);
  }
}

const CLOSE_WITHIN_MS = 10_000;
const CLOSE_REST_WITHIN_MS = 1_000;

function isRunning(node: HostedNode): boolean {
  return node.status().state !== 'stopped';
}
