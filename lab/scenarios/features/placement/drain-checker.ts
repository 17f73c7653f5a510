import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import { isQuorum } from '../../../../src/raft/membership/quorum.ts';

/**
 * Checks what the operators were told by their drains, until each host restarts or is released:
 *
 * - Every group has a quorum without all the hosts that can stop.
 * - A host that was drained of its replicas is not a voter, even after a restart.
 */
export class DrainChecker {
  readonly #report: (message: string) => void;
  readonly #configurations = new Map<GroupId, Configuration>();
  readonly #stoppable = new Set<NodeId>();
  readonly #emptied = new Set<NodeId>();
  /** How often each host's marks may have ended. A drain that overlaps such a moment promises nothing. */
  readonly #endings = new Map<NodeId, number>();
  /** The releases that may still reach each host. */
  readonly #releases = new Map<NodeId, number>();

  constructor(report: (message: string) => void) {
    this.#report = report;
  }

  /** Returns the function to call if the drain succeeds. */
  onWritable(host: NodeId, replicas: boolean): () => void {
    const endings = this.#endings.get(host);
    return () => {
      if (this.#endings.get(host) !== endings || this.#releases.get(host)) return;
      (replicas ? this.#emptied : this.#stoppable).add(host);
      for (const [group, configuration] of this.#configurations) this.onCommitted(group, configuration);
    };
  }

  /** Returns the function to call if the release succeeds. */
  onRelease(host: NodeId): () => void {
    const count = (by: number): void => {
      this.#releases.set(host, (this.#releases.get(host) ?? 0) + by);
      this.onRestart(host, true);
    };
    count(1);
    return () => count(-1);
  }

  onRestart(host: NodeId, mayHaveLostDisk: boolean): void {
    this.#endings.set(host, (this.#endings.get(host) ?? 0) + 1);
    this.#stoppable.delete(host);
    if (mayHaveLostDisk) this.#emptied.delete(host);
  }

  onCommitted(group: GroupId, configuration: Configuration): void {
    this.#configurations.set(group, configuration);
    if (!isQuorum(configuration, ({ id }) => !this.#stoppable.has(id)))
      this.#report(`${group} has no quorum without ${[...this.#stoppable].join(', ')}, which were drained`);
    for (const { id } of configuration.voters)
      if (this.#emptied.has(id))
        this.#report(`${id} was drained of its replicas, but is a voter of ${group}`);
  }
}
