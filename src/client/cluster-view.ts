import type { TopologyUpdate } from '../common/client-protocol/client-answer.ts';
import type { ClusterId, NodeId } from '../raft/identity.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { type LinkSettings, ReplicaLink } from './replica-link.ts';

/**
 * A client's view of the cluster: a connection (link) to every member, and the current leader. The view
 * starts from the members passed to `connect` and then follows the configuration that the replicas report, so
 * it finds members that were added or moved.
 */
export class ClusterView {
  readonly #seeds: readonly BootstrapMember[];
  readonly #settings: LinkSettings;
  readonly #onChange: () => void;
  readonly #links = new Map<NodeId, ReplicaLink>();
  #clusterId: ClusterId | null = null;
  #routeToLeader: ReplicaLink | null = null;

  /**
   * @param onChange - Called when a replica becomes reachable or unreachable, or reports a new leader or
   *   configuration.
   */
  constructor(seeds: readonly BootstrapMember[], settings: LinkSettings, onChange: () => void) {
    this.#seeds = seeds;
    this.#settings = settings;
    this.#onChange = onChange;
    this.#syncLinks(seeds);
  }

  /**
   * The leader of the highest term that any replica reports. Lower terms are ignored, because a deposed
   * leader may be the last to learn of its successor.
   */
  get leader(): BootstrapMember | null {
    return this.#latest?.leader ?? null;
  }

  /**
   * The connection to the leader, or null if the leader is unknown or unreachable. The connection is used
   * only once the leader has announced its own leadership on it, which a new leader does immediately. Until
   * then the connection may be dead without having been closed, as after a power loss.
   */
  get leaderLink(): ReplicaLink | null {
    const latest = this.#latest;
    const link = this.#links.get(latest?.leader?.id ?? '');
    const { leader = null, term } = link?.topology ?? {};
    return link !== undefined && leader?.id === link.id && term === latest?.term ? link : null;
  }

  /**
   * The connection on which to send requests that need the leader. It leads to the leader itself or, if the
   * client cannot reach the leader, to a replica that knows the leader and forwards requests to it.
   */
  get routeToLeader(): ReplicaLink | null {
    return this.#routeToLeader;
  }

  #findRouteToLeader(): ReplicaLink | null {
    const { leader } = this;
    if (leader === null) return null;
    const knowsLeader = (link: ReplicaLink): boolean => link.topology?.leader?.id === leader.id;
    return this.leaderLink ?? [...this.#links.values()].find(knowsLeader) ?? null;
  }

  /** A link to any reachable replica, preferring the leader. Null if none is reachable. */
  get anyLink(): ReplicaLink | null {
    return this.leaderLink ?? [...this.#links.values()].find(({ topology }) => topology !== null) ?? null;
  }

  /**
   * Text for the error of a call that timed out: which replica is known to lead, if any, and the state of the
   * connection to each member.
   */
  get whyNoLeader(): string {
    const links = [...this.#links.values()];
    const unreached = links.filter(({ topology }) => topology === null).map(({ why }) => why);
    const reached = links.filter(({ topology }) => topology !== null).map(({ id }) => id);
    const unreachableSuffix = this.leaderLink === null ? ', but cannot be reached' : '';
    const leaderText =
      this.leader === null ? 'no leader is known' : `${this.leader.id} is the leader${unreachableSuffix}`;
    const reachable = reached.length === 0 ? [] : [`${reached.join(', ')} can be reached`];
    return [leaderText, ...reachable, ...unreached].join('; ');
  }

  /**
   * Tells the connection to every replica that a call is waiting for a leader. Each then checks that it is
   * still alive, because a dead connection would never report the new leader.
   */
  expectNews(): void {
    for (const link of this.#links.values()) link.expectNews();
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }

  /**
   * The most recent of the replicas' reports of leader and members (topology updates), ignoring those that
   * name no leader. The highest term wins and, within a term, the latest configuration.
   */
  get #latest(): TopologyUpdate | null {
    let latest: TopologyUpdate | null = null;
    for (const { topology } of this.#links.values()) {
      if (topology === null || topology.leader === null) continue;
      const later =
        latest === null ? 1 : topology.term - latest.term || topology.membersSince - latest.membersSince;
      if (later > 0) latest = topology;
    }
    return latest;
  }

  #onTopologyUpdate(): void {
    const latest = this.#latest;
    if (latest?.leader) this.#syncLinks([...latest.members, latest.leader]);
    this.#routeToLeader = this.#findRouteToLeader();
    this.#onChange();
  }

  /**
   * Opens and closes connections (links) so that there is one per member id. A configuration can briefly list
   * one id twice, for a server before and after its disk was wiped; the link for that id then tries both
   * addresses.
   */
  #syncLinks(members: readonly BootstrapMember[]): void {
    const ids = new Set(members.map(({ id }) => id));
    for (const [id, link] of this.#links) {
      if (ids.has(id)) continue;
      this.#links.delete(id);
      link.close();
    }
    for (const id of ids) {
      const candidates = [...members, ...this.#seeds].filter((one) => one.id === id);
      const link = this.#links.get(id) ?? this.#newLink(id);
      link.setAddresses([...new Set(candidates.map(({ address }) => address))]);
    }
  }

  #newLink(id: NodeId): ReplicaLink {
    const link = new ReplicaLink(id, this.#settings, {
      checkClusterId: (clusterId) => this.#checkClusterId(clusterId),
      onTopologyUpdate: () => this.#onTopologyUpdate(),
    });
    this.#links.set(id, link);
    return link;
  }

  #checkClusterId(clusterId: ClusterId | null): string | null {
    this.#clusterId ??= clusterId;
    return clusterId === null || clusterId === this.#clusterId
      ? null
      : `the replica belongs to cluster ${clusterId}, but this client uses cluster ${this.#clusterId}: check the addresses`;
  }
}
