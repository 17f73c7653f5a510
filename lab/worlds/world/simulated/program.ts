import type { GroupOptions, RaftHostOptions } from '../../../../src/host/host-options.ts';
import { RaftHost } from '../../../../src/host/raft-host.ts';
import type { Observer } from '../../../../src/node/base/observation.ts';
import { RaftNode } from '../../../../src/node/raft-node.ts';
import type { TimerHandle } from '../../../../src/platform/clock.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import type { GroupFaults } from './group-faults.ts';

/** The id of the default Raft group, which is used when a replica is opened without a group id. */
export const firstGroup: GroupId = 'default';

export interface ProgramGroup<Command, Result, Query, Answer> {
  /** Returns the options for the group's replica. It is called each time that replica is opened. */
  readonly options: () => GroupOptions<Command, Result, Query, Answer>;
  readonly faults: GroupFaults;
}

export interface ProgramOptions<Command, Result, Query, Answer> {
  readonly shared: RaftHostOptions;
  readonly groups: ReadonlyMap<GroupId, ProgramGroup<Command, Result, Query, Answer>>;
  /** Called when the program cannot go on, because something failed to open. */
  readonly failed: (error: unknown) => void;
  /** Whether the program keeps running and tries again after it failed to open or remove this group. */
  readonly mayRetry: (group: GroupId, error: unknown) => boolean;
}

/**
 * In a process with several Raft groups, the delay before a replica that stopped with an error is reopened.
 * The replicas of the other groups keep running.
 */
const REOPEN_DELAY_MS = 1_000;
/** The delay before a failed `host.open` or `host.remove` is repeated. */
const RETRY_DELAY_MS = 200;

/**
 * The program that one simulated process runs: a standalone `RaftNode`, or a `RaftHost` with one node for
 * each of several groups.
 */
export class Program<Command, Result, Query, Answer> {
  readonly #options: ProgramOptions<Command, Result, Query, Answer>;
  readonly #nodes = new Map<GroupId, RaftNode<Command, Result, Query, Answer>>();
  /** The groups that are being opened or removed, or are waiting for the next attempt at that. */
  readonly #busy = new Set<GroupId>();
  /** The groups that this program has closed or removed, and has not finished opening again. */
  readonly #closed = new Set<GroupId>();
  #host: RaftHost | null = null;
  readonly #timers = new Set<TimerHandle>();
  #isClosing = false;

  constructor(options: ProgramOptions<Command, Result, Query, Answer>) {
    this.#options = options;
    const { shared, groups, failed } = options;
    const onlyGroup = groups.size === 1 ? groups.get(firstGroup) : undefined;
    if (onlyGroup !== undefined) {
      RaftNode.open({ ...onlyGroup.options(), ...shared }).then(
        (node) => this.#nodes.set(firstGroup, node),
        failed,
      );
      return;
    }
    RaftHost.open(shared).then((host) => {
      this.#host = host;
      if (!this.#hasFactory) for (const group of groups.keys()) this.reconcile(group);
    }, failed);
  }

  /** A host with a `groups` factory opens and removes its groups by itself. */
  get #hasFactory(): boolean {
    return this.#options.shared.groups !== undefined;
  }

  /** The host, or null if the program runs a standalone node or is still opening its storage. */
  get host(): RaftHost | null {
    return this.#host;
  }

  /** Returns the group's node, or null while it is closed or its storage is being opened. */
  node(group: GroupId): RaftNode<Command, Result, Query, Answer> | null {
    const nodes = this.#hasFactory ? this.#host?.nodes : this.#nodes;
    return (nodes?.get(group) as RaftNode<Command, Result, Query, Answer> | undefined) ?? null;
  }

  /** Whether the program has closed this group's replica while it keeps the others running. */
  hasClosed(group: GroupId): boolean {
    return this.#closed.has(group);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    for (const timer of this.#timers) this.#options.shared.platform?.clock.clearTimer(timer);
    await (this.#host ?? this.#nodes.get(firstGroup))?.close();
  }

  /** Removes, closes or opens a group's replica, as the group's faults require. */
  reconcile(group: GroupId): void {
    const host = this.#host;
    const given = this.#options.groups.get(group);
    if (host === null || given === undefined || this.#isClosing || this.#busy.has(group)) return;
    const { faults } = given;
    const node = this.#nodes.get(group);
    if (faults.isRemovalDue || faults.isKeptClosed) {
      this.#nodes.delete(group);
      this.#closed.add(group);
    }
    if (faults.isRemovalDue)
      this.#await(
        group,
        host.remove(group).then(() => faults.removed()),
      );
    // The program does not wait for the node to close, so the host may be asked to open it in the meantime.
    else if (faults.isKeptClosed) void node?.close();
    else if (node === undefined) this.#await(group, this.#open(host, group, given.options()));
  }

  async #open(
    host: RaftHost,
    group: GroupId,
    options: GroupOptions<Command, Result, Query, Answer>,
  ): Promise<void> {
    let node: RaftNode<Command, Result, Query, Answer> | undefined;
    const reopen = (): void => {
      if (this.#nodes.get(group) === node) this.#nodes.delete(group);
      this.reconcile(group);
    };
    const observer: Observer = (observation) => {
      options.observer?.(observation);
      if (observation.kind === 'stopped' && observation.error !== null) this.#after(REOPEN_DELAY_MS, reopen);
    };
    node = await host.open(group, { ...options, observer });
    this.#nodes.set(group, node);
    this.#closed.delete(group);
  }

  /** Leaves the group alone until `task` has settled, and then reconciles it again. */
  #await(group: GroupId, task: Promise<void>): void {
    const { failed, mayRetry } = this.#options;
    const next = (): void => {
      this.#busy.delete(group);
      this.reconcile(group);
    };
    this.#busy.add(group);
    task.then(next, (error: unknown) => {
      if (this.#isClosing) return;
      if (mayRetry(group, error)) this.#after(RETRY_DELAY_MS, next);
      else failed(error);
    });
  }

  #after(delayMs: number, callback: () => void): void {
    const clock = this.#options.shared.platform?.clock;
    if (clock === undefined || this.#isClosing) return;
    const timer = clock.setTimer(delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    this.#timers.add(timer);
  }
}
