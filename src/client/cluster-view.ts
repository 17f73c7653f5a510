import type { TopologyUpdate } from '../common/client-protocol/client-answer.ts';
import { Timer } from '../platform/timer.ts';
import type { ClusterId, NodeId } from '../raft/identity.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { largestCluster } from './cluster-identity.ts';
import { findObstacle, type Obstacle } from './obstacle.ts';
import { type LinkOwner, type LinkSettings, ReplicaLink } from './replica-link.ts';

export interface ViewSettings extends LinkSettings {
  readonly progress?: LinkOwner['progress'] | undefined;
  /** Whether to switch to a cluster that has replaced the client's. Default: false. */
  readonly followsClusterChange?: boolean;
  /** Whether to connect only to the given members, which then forward requests to the leader. Default: false. */
  readonly usesOnlySeeds?: boolean;
}

/**
 * A client's view of the cluster: a connection (link) to every member, and the current leader. The view
 * starts from the members passed to `connect` and then follows the configuration that the replicas report, so
 * it finds members that were added or moved. It uses only replicas of one cluster at a time.
 */
export class ClusterView {
  /** Set when the first request is sent. Until then, the client has no tie to the cluster that it chose. */
  isUsed = false;
  /** The members passed to `connect` whose ids are known. */
  readonly #seeds: BootstrapMember[];
  /** The addresses that were passed without an id. */
  readonly #plainAddresses: readonly string[];
  /** The links that are finding out which replica is at a plain address, by that address. */
  readonly #probes = new Map<string, ReplicaLink>();
  /** The members that the replicas last reported, or null before the first report that names a leader. */
  #members: readonly BootstrapMember[] | null = null;
  readonly #settings: ViewSettings;
  readonly #onChange: () => void;
  readonly #links = new Map<NodeId, ReplicaLink>();
  readonly #linkOwner: LinkOwner;
  #clusterId: ClusterId | null = null;
  #generation = 0;
  #obstacle: Obstacle | null = null;
  readonly #choiceTimer: Timer;
  #isChoiceDue = false;
  #routeToLeader: ReplicaLink | null = null;

  /**
   * @param seeds - The members to start from. An id is empty if only the address is known.
   * @param onChange - Called when a replica becomes reachable or unreachable, or reports a new leader or
   *   configuration.
   */
  constructor(seeds: readonly BootstrapMember[], settings: ViewSettings, onChange: () => void) {
    this.#seeds = seeds.filter(({ id }) => id !== '');
    this.#plainAddresses = seeds.filter(({ id }) => id === '').map(({ address }) => address);
    this.#settings = settings;
    this.#choiceTimer = new Timer(settings.clock);
    this.#onChange = onChange;
    this.#linkOwner = {
      progress: settings.progress ?? { seenIndex: 0 },
      onTopologyUpdate: () => {
        this.#probeIfCutOff();
        this.#onTopologyUpdate();
      },
    };
    this.#syncLinks();
    this.#probeIfCutOff();
  }

  /** The id of the cluster that the client uses, or null if it is not known yet. */
  get clusterId(): ClusterId | null {
    return this.#clusterId;
  }

  /** The number of times that the client has switched to another cluster. A session is valid in only one. */
  get generation(): number {
    return this.#generation;
  }

  /** Why no call can succeed until an operator changes something, or null if there is no proof of that. */
  get obstacle(): Obstacle | null {
    return this.#obstacle;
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

  /** The link to the leader, even if it is not usable yet. Null if the leader is unknown, or the client never connects to it. */
  get expectedLeaderLink(): ReplicaLink | null {
    return this.#links.get(this.leader?.id ?? '') ?? null;
  }

  /**
   * The connection on which to send requests that need the leader. It leads to the leader itself or, if the
   * client cannot reach the leader, to a replica that knows the leader and forwards requests to it.
   */
  get routeToLeader(): ReplicaLink | null {
    return this.#routeToLeader;
  }

  /** The responsive links to the other members that follow the leader of `leaderLink`. */
  get followerLinks(): ReplicaLink[] {
    const { leaderLink } = this;
    if (leaderLink === null) return [];
    return [...this.#links.values()].filter(
      (link) => link !== leaderLink && !link.isSilent && link.topology?.leader?.id === leaderLink.id,
    );
  }

  /** If this link is the route to the leader and leads to a follower, makes it the last choice. */
  passOverFollower(link: ReplicaLink | null): void {
    if (link === null || link !== this.#routeToLeader || link === this.leaderLink) return;
    this.#links.delete(link.id);
    this.#links.set(link.id, link);
    // The current route would otherwise be kept if all followers are stuck.
    this.#routeToLeader = null;
    this.#routeToLeader = this.#findRouteToLeader();
    if (this.#routeToLeader !== link) this.#onChange();
  }

  #findRouteToLeader(): ReplicaLink | null {
    const { leader } = this;
    if (leader === null) return null;
    const knowsLeader = (link: ReplicaLink): boolean => link.topology?.leader?.id === leader.id;
    const links = this.#preferred(knowsLeader);
    // A stuck leader hands over by itself. If all followers are stuck, moving between them gains nothing.
    const route = links.find((link) => !link.notice.isStuck || link === this.leaderLink);
    return route ?? links.find((link) => link === this.#routeToLeader) ?? links[0] ?? null;
  }

  /** Returns the suitable links, the leader's first. Silent links are included only if there is no other. */
  #preferred(isSuitable: (link: ReplicaLink) => boolean): ReplicaLink[] {
    const { leaderLink } = this;
    const others = [...this.#links.values()].filter((link) => link !== leaderLink && isSuitable(link));
    const links = leaderLink === null ? others : [leaderLink, ...others];
    const answering = links.filter((link) => !link.isSilent);
    return answering.length > 0 ? answering : links;
  }

  /**
   * Returns the link for a `local` read, or null if no replica is reachable. The leader comes first.
   *
   * @param skipped - How many replicas have refused this read because they were behind.
   */
  linkForLocalRead(skipped: number): ReplicaLink | null {
    if (this.#obstacle !== null) return null;
    const { leaderLink } = this;
    if (skipped === 0 && leaderLink?.isSilent === false) return leaderLink;
    const links = this.#preferred((link) => link.topology !== null);
    return links[skipped % links.length] ?? null;
  }

  /**
   * Text for the error of a call that timed out: which replica is known to lead, if any, and the state of the
   * connection to each member.
   */
  get whyNoLeader(): string {
    const links = this.#memberLinks;
    const unreached = links.filter(({ topology }) => topology === null).map(({ why }) => why);
    const reached = links.filter(({ topology }) => topology !== null).map(({ id }) => id);
    const unreachableSuffix = this.#routeToLeader === null ? ', but cannot be reached' : '';
    const leaderText =
      this.leader === null ? 'no leader is known' : `${this.leader.id} is the leader${unreachableSuffix}`;
    const reachable = reached.length === 0 ? [] : [`${reached.join(', ')} can be reached`];
    // The call has only timed out, because a member that is down may accept the client. The refusals are the likely cause.
    const refusing = links.filter(({ refusal }) => refusal?.reason === 'not-trusted');
    const names = refusing.map(({ id, address }) => id || address).join(', ');
    const isPartial = refusing.length > 0 && refusing.length < links.length;
    const refused = isPartial ? [`this client was refused by ${names}, but not by every member`] : [];
    return [...refused, leaderText, ...reachable, ...unreached].join('; ');
  }

  /**
   * Tells the connection to every replica that a call is waiting for a leader. Each then checks that it is
   * still alive, because a dead connection would never report the new leader. If there is an obstacle, the
   * links that were refused check whether they still are.
   */
  expectNews(): void {
    for (const link of this.#memberLinks) {
      link.expectNews();
      if (this.#obstacle !== null && link.refusal !== null) link.recheck();
    }
  }

  close(): void {
    this.#choiceTimer.stop();
    for (const link of [...this.#links.values(), ...this.#probes.values()]) link.close();
  }

  /** One link for each member. Until the members are known, each address whose id is unknown counts as one. */
  get #memberLinks(): ReplicaLink[] {
    const links = [...this.#links.values()];
    if (this.#members !== null) return links;
    for (const [address, probe] of this.#probes)
      if (!this.#seeds.some((seed) => seed.address === address)) links.push(probe);
    return links;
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
    this.#clusterId ??= this.#chooseCluster();
    // Rejecting a replica closes its link, which calls this method again.
    for (const link of [...this.#links.values()]) this.#admitOrReject(link);
    const latest = this.#latest;
    if (latest?.leader) {
      this.#members = [...latest.members, latest.leader];
      this.#syncLinks();
      // While a member is unreachable, an address that has not answered yet may be the only way to reach it.
      if ([...this.#links.values()].every(({ topology }) => topology !== null))
        for (const address of this.#probes.keys()) this.#endProbe(address);
    }
    const refusals = this.#memberLinks.map(({ refusal }) => refusal);
    this.#obstacle = this.leader === null ? findObstacle(refusals) : null;
    this.#routeToLeader = this.#findRouteToLeader();
    const successor = this.#obstacle?.successor ?? null;
    if (successor !== null && (this.#settings.followsClusterChange === true || !this.isUsed))
      this.#switchTo(successor);
    else this.#onChange();
  }

  /**
   * Chooses the cluster of a new client, or returns null if it is too early. The first replica to answer may
   * be a stray one of another cluster, so the choice waits briefly for a majority of the members.
   */
  #chooseCluster(): ClusterId | null {
    const links = this.#memberLinks;
    const named = links.flatMap(({ clusterId, report }) =>
      clusterId === null ? [] : [{ clusterId, hasLeader: report?.leader !== null }],
    );
    const largest = largestCluster(named.sort((a, b) => Number(b.hasLeader) - Number(a.hasLeader)));
    const [first] = largest;
    if (first === undefined) return null;
    if (2 * largest.length > links.length || this.#isChoiceDue || !links.some(({ isUnheard }) => isUnheard)) {
      this.#choiceTimer.stop();
      return first.clusterId;
    }
    this.#choiceTimer.startIfIdle(CHOICE_WAIT_MS, () => {
      this.#isChoiceDue = true;
      this.#onTopologyUpdate();
    });
    return null;
  }

  #admitOrReject(link: ReplicaLink): void {
    const { clusterId } = link;
    const own = this.#clusterId;
    if (clusterId === null || own === null) link.isAdmitted = false;
    else if (clusterId === own) link.admit();
    else
      link.reject(
        clusterId,
        `the replica belongs to cluster ${clusterId}, but this client uses cluster ${own}`,
      );
  }

  /** Leaves the current cluster. Its log indexes and sessions mean nothing in the successor. */
  #switchTo(successor: ClusterId): void {
    this.#clusterId = successor;
    this.#generation += 1;
    this.#linkOwner.progress.seenIndex = 0;
    for (const link of this.#links.values()) link.reconnect();
    this.#onTopologyUpdate();
  }

  /**
   * Opens and closes connections (links) so that there is one per member id. A configuration can briefly list
   * one id twice, for a server before and after its disk was wiped; the link for that id then tries both
   * addresses.
   */
  #syncLinks(): void {
    const members = this.#settings.usesOnlySeeds === true ? this.#seeds : (this.#members ?? this.#seeds);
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

  /**
   * Probes the plain addresses if no member is connected. An address may lead to another member than it did
   * before, if it belongs to a load balancer or if its server was replaced. The links' backoff limits the rate.
   */
  #probeIfCutOff(): void {
    for (const { report } of this.#links.values()) if (report !== null) return;
    for (const address of this.#plainAddresses) if (!this.#probes.has(address)) this.#probe(address);
  }

  /** Dials an address until a replica answers, and then uses the address as if it had been passed with that id. */
  #probe(address: string): void {
    const probe = new ReplicaLink('', this.#settings, {
      progress: { seenIndex: 0 },
      onTopologyUpdate: () => this.#onTopologyUpdate(),
      onWelcome: (id) => {
        if (!this.#seeds.some((seed) => seed.id === id && seed.address === address))
          this.#seeds.push({ id, address });
        // The member's link opens first, so that it can take over the probe's connection.
        this.#syncLinks();
        this.#endProbe(address);
        this.#onTopologyUpdate();
      },
    });
    this.#probes.set(address, probe);
    probe.setAddresses([address]);
  }

  #endProbe(address: string): void {
    const probe = this.#probes.get(address);
    this.#probes.delete(address);
    probe?.close();
  }

  #newLink(id: NodeId): ReplicaLink {
    const link = new ReplicaLink(id, this.#settings, this.#linkOwner);
    this.#links.set(id, link);
    return link;
  }
}

/** How long a new client waits for the other members to answer, if fewer than a majority agree on a cluster. */
const CHOICE_WAIT_MS = 250;
