import type { ClusterNews } from '../node/clients/client-answer.ts';
import type { ClusterId, NodeId } from '../raft/identity.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { type LinkSettings, ReplicaLink } from './replica-link.ts';

/**
 * The cluster as a client knows it: a link to every member, and who leads. It begins with the members that it was given, and
 * follows the configuration as the replicas tell it, so it finds those that came later, and those that moved.
 */
export class ClusterView {
  readonly #given: readonly BootstrapMember[];
  readonly #settings: LinkSettings;
  readonly #onChange: () => void;
  readonly #links = new Map<NodeId, ReplicaLink>();
  #clusterId: ClusterId | null = null;
  #wayToLeader: ReplicaLink | null = null;

  /** @param onChange - told when somebody can be asked who could not before, or leads who did not. */
  constructor(given: readonly BootstrapMember[], settings: LinkSettings, onChange: () => void) {
    this.#given = given;
    this.#settings = settings;
    this.#onChange = onChange;
    this.#follow(given);
  }

  /** Of those that replicas say lead, the one of the latest term. A deposed one may be the last to hear of it. */
  get leader(): BootstrapMember | null {
    return this.#latest?.leader ?? null;
  }

  /**
   * null while it is not known, or cannot be reached. Who leads says so itself, at once: a connection on which others are heard
   * of first may have ended without a word, as it does when a machine loses its power.
   */
  get leaderLink(): ReplicaLink | null {
    const latest = this.#latest;
    const link = this.#links.get(latest?.leader?.id ?? '');
    const { leader = null, term } = link?.news ?? {};
    return link !== undefined && leader?.id === link.id && term === latest?.term ? link : null;
  }

  /** The leader; or else one that hears it, while this client does not: it hands over what only the leader can do. */
  get wayToLeader(): ReplicaLink | null {
    return this.#wayToLeader;
  }

  #findWayToLeader(): ReplicaLink | null {
    const { leader } = this;
    if (leader === null) return null;
    const hears = (link: ReplicaLink): boolean => link.news?.leader?.id === leader.id;
    return this.leaderLink ?? [...this.#links.values()].find(hears) ?? null;
  }

  /** Whoever can be asked. */
  get anyLink(): ReplicaLink | null {
    return this.leaderLink ?? [...this.#links.values()].find(({ news }) => news !== null) ?? null;
  }

  /** For the error of whoever waited in vain. */
  get whyNoLeader(): string {
    const links = [...this.#links.values()];
    const unreached = links.filter(({ news }) => news === null).map(({ why }) => why);
    const reached = links.filter(({ news }) => news !== null).map(({ id }) => id);
    const isReached = this.leaderLink === null ? ', and cannot be reached' : '';
    const who = this.leader === null ? 'nobody is known to lead' : `${this.leader.id} leads${isReached}`;
    const heard = reached.length === 0 ? [] : [`${reached.join(', ')} can be reached`];
    return [who, ...heard, ...unreached].join('; ');
  }

  /** Somebody waits until there is a leader. */
  expectNews(): void {
    for (const link of this.#links.values()) link.expectNews();
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }

  /**
   * Of replicas that hear a leader, what the one of the latest term said, and of several the one whose log has the latest
   * configuration.
   */
  get #latest(): ClusterNews | null {
    let latest: ClusterNews | null = null;
    for (const { news } of this.#links.values()) {
      if (news === null || news.leader === null) continue;
      const later = latest === null ? 1 : news.term - latest.term || news.membersSince - latest.membersSince;
      if (later > 0) latest = news;
    }
    return latest;
  }

  #onNews(): void {
    const latest = this.#latest;
    if (latest?.leader) this.#follow([...latest.members, latest.leader]);
    this.#wayToLeader = this.#findWayToLeader();
    this.#onChange();
  }

  /** Under one id there may be two for a while: a server, and itself before its disk was emptied. */
  #follow(members: readonly BootstrapMember[]): void {
    const ids = new Set(members.map(({ id }) => id));
    for (const [id, link] of this.#links) {
      if (ids.has(id)) continue;
      this.#links.delete(id);
      link.close();
    }
    for (const id of ids) {
      const places = [...members, ...this.#given].filter((one) => one.id === id);
      const link = this.#links.get(id) ?? this.#newLink(id);
      link.reachAt([...new Set(places.map(({ address }) => address))]);
    }
  }

  #newLink(id: NodeId): ReplicaLink {
    const link = new ReplicaLink(id, this.#settings, {
      doubt: (clusterId) => this.#doubt(clusterId),
      onNews: () => this.#onNews(),
    });
    this.#links.set(id, link);
    return link;
  }

  #doubt(clusterId: ClusterId | null): string | null {
    this.#clusterId ??= clusterId;
    return clusterId === null || clusterId === this.#clusterId
      ? null
      : `it belongs to cluster ${clusterId}, and this client to ${this.#clusterId}: check the addresses`;
  }
}
