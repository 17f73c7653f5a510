import type { GroupOptions, RaftHostOptions } from '../../../src/host/host-options.ts';
import { RaftHost } from '../../../src/host/raft-host.ts';
import type { Observer } from '../../../src/node/observing/observation.ts';
import { RaftNode } from '../../../src/node/raft-node.ts';
import type { GroupId } from '../../../src/raft/identity.ts';

/** The id of the default Raft group, which is used when a replica is opened without a group id. */
export const firstGroup: GroupId = 'default';

export interface ProgramOptions<Command, Result, Query, Answer> {
  readonly shared: RaftHostOptions;
  /**
   * For each Raft group, a function that returns the options for its replica. It is called each time that
   * replica is opened.
   */
  readonly groups: ReadonlyMap<GroupId, () => GroupOptions<Command, Result, Query, Answer>>;
  readonly failed: (error: unknown) => void;
}

/**
 * The program that one simulated process runs: a standalone `RaftNode`, or a `RaftHost` with one node for
 * each of several groups.
 */
export class Program<Command, Result, Query, Answer> {
  readonly #options: ProgramOptions<Command, Result, Query, Answer>;
  readonly #nodes = new Map<GroupId, RaftNode<Command, Result, Query, Answer>>();
  #host: RaftHost | null = null;
  #isClosing = false;

  constructor(options: ProgramOptions<Command, Result, Query, Answer>) {
    this.#options = options;
    const { shared, groups, failed } = options;
    const onlyGroup = groups.size === 1 ? groups.get(firstGroup) : undefined;
    if (onlyGroup !== undefined) {
      RaftNode.open({ ...onlyGroup(), ...shared }).then((node) => this.#nodes.set(firstGroup, node), failed);
      return;
    }
    RaftHost.open(shared).then((host) => {
      this.#host = host;
      for (const [group, optionsOf] of groups) this.#open(host, group, optionsOf);
    }, failed);
  }

  /** Returns the group's node, or null while its storage is being opened. */
  node(group: GroupId): RaftNode<Command, Result, Query, Answer> | null {
    return this.#nodes.get(group) ?? null;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await (this.#host ?? this.#nodes.get(firstGroup))?.close();
  }

  #open(host: RaftHost, group: GroupId, optionsOf: () => GroupOptions<Command, Result, Query, Answer>): void {
    const { failed, shared } = this.#options;
    const options = optionsOf();
    const reopen = (): void => {
      if (!this.#isClosing) this.#open(host, group, optionsOf);
    };
    const observer: Observer = (observation) => {
      options.observer?.(observation);
      if (observation.kind === 'stopped' && observation.error !== null)
        shared.platform?.clock.setTimer(REOPEN_DELAY_MS, reopen);
    };
    host.open(group, { ...options, observer }).then((node) => this.#nodes.set(group, node), failed);
  }
}

/**
 * In a process with several Raft groups, the delay before a replica that stopped with an error is reopened.
 * The replicas of the other groups keep running.
 */
const REOPEN_DELAY_MS = 1_000;
