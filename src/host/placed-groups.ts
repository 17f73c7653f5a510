import { Closed, InvalidOptions } from '../common/errors.ts';
import { replicaProblemOf } from '../common/group-health.ts';
import {
  type CopyDeletion,
  type CopyStatus,
  type HostReport,
  indexOfConfiguration,
} from '../common/placement.ts';
import type { PeerStatus } from '../common/status/node-status.ts';
import type { RaftNode } from '../node/raft-node.ts';
import { type SliceClock, Slices, settleInSlices } from '../platform/slices.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import { type Member, membersWithId } from '../raft/membership/configuration.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { defaultRaftOptions } from '../raft/options.ts';
import { StorageRefused } from '../storage/errors.ts';
import { DrainMarks } from './drain-marks.ts';
import type { GroupAnnouncer } from './group-announcer.ts';
import type { AnyGroupOptions, RaftHostOptions } from './host-options.ts';
import type { SharedInstance } from './shared-instance.ts';

type Node = RaftNode<never, unknown, never, unknown>;
type Startup = Pick<AnyGroupOptions, 'bootstrap' | 'join'>;

/** The parts of a `RaftHost` that `PlacedGroups` uses. */
export interface PlacementHost {
  readonly clock: SliceClock;
  readonly nodes: ReadonlyMap<GroupId, Node>;
  readonly announcer: GroupAnnouncer;
  storage(): Promise<SharedInstance>;
  /** Opens a group while no other call can open or remove it. Resolves with null if `options` does. */
  open(group: GroupId, options: () => Promise<AnyGroupOptions | null>): Promise<Node | null>;
  /** Deletes a group's data, except for the quarantined logs of other clusters than the one that has moved. */
  remove(group: GroupId, movedCluster: ClusterId): Promise<void>;
  /** Reports a group that could not be opened at the start. */
  reportFailure(group: GroupId, error: unknown): void;
}

/** Opens and deletes the groups that are placed on a host, with the options from the host's `groups` factory. */
export class PlacedGroups {
  readonly marks: DrainMarks;
  readonly #successors = new Set<NodeId>();
  readonly #options: RaftHostOptions;
  readonly #host: PlacementHost;
  readonly #initial: ReadonlyMap<GroupId, readonly BootstrapMember[]>;
  /** The details that the factory gave each replica, for its entry in the configuration. */
  readonly #details = new WeakMap<Node, Pick<AnyGroupOptions, 'address' | 'metadata'>>();
  readonly #createdAt: number;
  /** The groups that `openAll` is opening, or has yet to open. */
  readonly #starting = new Set<GroupId>();

  constructor(options: RaftHostOptions, host: PlacementHost) {
    this.#options = options;
    this.#host = host;
    this.#createdAt = host.clock.now();
    this.marks = new DrainMarks(host.storage);
    this.#initial = new Map(options.initialGroups?.map(({ name, members }) => [name, members]));
  }

  /** Whether this host is one of the group's initial members. */
  isInitial(group: GroupId): boolean {
    return this.#initial.get(group)?.some(({ id }) => id === this.#options.id) === true;
  }

  /** Returns when the host began to start, or undefined unless that start is still to open this group. */
  startingSince(group: GroupId): number | undefined {
    return this.#starting.has(group) ? this.#createdAt : undefined;
  }

  /**
   * Opens the stored groups, and the initial groups that this host has never removed. Only the latter get a
   * bootstrap list. Otherwise a group that has moved away from all of its initial members would be created again
   * when they restart. A copy without a cluster id is opened as a joiner if it replaces a wiped one. Any other stays
   * closed, because a bootstrap could count it as an empty member.
   *
   * @throws InvalidOptions if the factory returns invalid options. Other failures affect only their group.
   */
  async openAll(): Promise<void> {
    if (this.#options.groups === undefined) return;
    const startups = this.#startupsIn(await this.#host.storage());
    for (const group of startups.keys()) this.#starting.add(group);
    const opening = settleInSlices(this.#host.clock, [...startups], async ([group, startup]) => {
      try {
        await this.#openStored(group, startup);
      } catch (error) {
        if (error instanceof InvalidOptions)
          throw new InvalidOptions(error.problems.map((problem) => `group ${group}: ${problem}`));
        this.#host.reportFailure(group, error);
      } finally {
        this.#starting.delete(group);
      }
    });
    for (const result of await opening) if (result.status === 'rejected') throw result.reason;
  }

  /** Opens a group that has stopped, as a restart of the host would. A failure is reported like one at the start. */
  async reopen(group: GroupId): Promise<void> {
    try {
      const startup = this.#startupsIn(await this.#host.storage()).get(group);
      if (startup !== undefined && !this.#host.nodes.has(group)) await this.#openStored(group, startup);
    } catch (error) {
      if (!(error instanceof Closed)) this.#host.reportFailure(group, error);
    }
  }

  #startupsIn(instance: SharedInstance): Map<GroupId, Startup> {
    const startups = new Map<GroupId, Startup>();
    for (const { group, clusterId } of instance.copies()) {
      const { putAside, seeds = [] } = instance.registry.find(group) ?? {};
      // The successor of a quarantined log has a cluster id before it has been readmitted.
      const startup =
        clusterId === null
          ? this.#startupOfEmpty(group, instance)
          : ((putAside && this.#asJoiner(seeds)) ?? {});
      if (startup !== null) startups.set(group, startup);
    }
    for (const [group, members] of this.#initial)
      if (this.isInitial(group) && !instance.registry.wasRemoved(group))
        startups.set(group, { bootstrap: { members } });
    return startups;
  }

  /** Lists the open and the stored copies. Quiescent groups are not woken. */
  async list(): Promise<{ copies: CopyStatus[] } & Pick<HostReport, 'marks' | 'successors' | 'origins'>> {
    const instance = await this.#host.storage();
    const copies = new Map<GroupId, CopyStatus>();
    for (const copy of instance.copies()) copies.set(copy.group, { ...copy, replica: null });
    const slices = new Slices(this.#host.clock);
    for (const [group, node] of this.#host.nodes) {
      copies.set(group, statusOfCopy(node));
      if (slices.isOver()) await slices.next();
    }
    const initial = this.#options.initialGroups?.slice(0, 1) ?? [];
    const former = instance.registry.unusedLogs().flatMap(({ clusterId }) => clusterId ?? []);
    return {
      copies: [...copies.values()],
      marks: this.marks.in(instance),
      successors: [...this.#successors],
      origins: [...initial.map((group) => JSON.stringify(group)), ...former.slice(-ORIGINS_MAX)],
    };
  }

  /**
   * Opens a group as a joiner, which never bootstraps a cluster, unless it is open already.
   *
   * @param address - The address to advertise if neither the factory nor the transport knows one.
   * @returns The replica's entry for a configuration, or null if the factory declines the group or the host is
   *   drained.
   */
  async place(group: GroupId, seeds: readonly BootstrapMember[], address: string): Promise<Member | null> {
    const { id, transport } = this.#options;
    const own = { id, address: transport.listensEverywhere === true ? address : transport.address };
    const join = { seeds: [...seeds.filter((seed) => seed.id !== id), own] };
    if (await this.#isDrained()) return null;
    const node = this.#host.nodes.get(group) ?? (await this.#open(group, { join }));
    // A drain that began meanwhile may have surveyed the host before this copy existed.
    if (node === null || (await this.#isDrained())) return null;
    const details = this.#details.get(node);
    const { incarnation } = node.status();
    return { id, incarnation, address: details?.address ?? own.address, metadata: details?.metadata ?? {} };
  }

  /**
   * Deletes this host's copy of a group, if the request proves that it is no longer needed.
   *
   * The proof is a committed configuration P that does not list this host. P may be outdated, because the request
   * can be delayed and another operator may have moved the group back here. The copy itself rules that out:
   *
   * 1. A move adds the host as a learner, in an entry L that comes after P. It promotes the learner in a second
   *    change, which waits until the copy has acknowledged L (raft/membership/catch-up.ts).
   * 2. So if the copy's own latest configuration is not after P, it has not been a voter at any time since P.
   * 3. The replica is closed in the same turn as that check, so it never acknowledges L. If the group is placed
   *    here again, it gets a new incarnation, which an old request does not name. The exception is a copy of the
   *    group `default` that never had a cluster id. It keeps the storage's incarnation, but has acknowledged nothing,
   *    and step 2 protects its successor.
   *
   * At worst, the copy has just been added as a learner and does not know it yet. It then counts in no quorum, and
   * the other operator repeats its move. The argument needs no clock, lock or leader, so a proof from a deposed or
   * quiescent leader is as good as any other.
   *
   * @returns Why the copy was kept, or null if it no longer exists.
   */
  async delete(deletion: CopyDeletion): Promise<string | null> {
    const { group } = deletion;
    const stored = (await this.#host.storage()).copyOf(group);
    let node = this.#host.nodes.get(group) ?? null;
    // Only an open replica knows its latest configuration. A copy without a cluster id has none.
    if (node === null && stored !== null && stored.clusterId !== null) {
      node = await this.#open(group, {});
      if (node === null) return 'it is closed, and no `groups` factory opens it; delete it with host.remove';
    }
    const copy = node === null ? stored && { ...stored, replica: null } : statusOfCopy(node);
    const obstacle = copy && obstacleToDeletion(this.#options.id, copy, deletion);
    if (obstacle !== null) return obstacle;
    for (const { id } of deletion.committed.voters) this.#successors.add(id);
    await this.#host.remove(group, deletion.clusterId);
    return null;
  }

  /** Release 0.3.0 recorded no seeds when it wiped a copy, so an initial member falls back on the bootstrap list. */
  #startupOfEmpty(group: GroupId, { registry }: SharedInstance): Startup | null {
    const initial = this.isInitial(group) ? this.#initial.get(group) : undefined;
    return this.#asJoiner(registry.find(group)?.seeds ?? initial ?? []);
  }

  /** A node quarantines a log whose votes are lost only if its options name members that can readmit it. */
  async #openStored(group: GroupId, startup: Startup): Promise<void> {
    try {
      await this.#open(group, startup);
    } catch (error) {
      if (!(error instanceof StorageRefused) || error.lostPromises === null) throw error;
      const voters = error.lostPromises.configurations.flatMap((one) => one?.voters ?? []);
      const joiner = this.#asJoiner([...(this.#initial.get(group) ?? []), ...voters]);
      if (joiner === null) throw error;
      await this.#open(group, joiner);
    }
  }

  /** Returns null if there is no other member to ask, or if this host knows no address to advertise. */
  #asJoiner(members: readonly BootstrapMember[]): Startup | null {
    const { id, transport } = this.#options;
    const seeds = new Map(members.map(({ id, address }) => [id, { id, address }]));
    if (transport.listensEverywhere !== true) seeds.set(id, { id, address: transport.address });
    return seeds.has(id) && seeds.size > 1 ? { join: { seeds: [...seeds.values()] } } : null;
  }

  async #isDrained(): Promise<boolean> {
    const { stops, isRetiring } = this.marks.in(await this.#host.storage());
    return isRetiring || stops.length > 0;
  }

  async #open(group: GroupId, startup: Startup): Promise<Node | null> {
    const { groups, onGroupOpened } = this.#options;
    let details = {};
    let { electionTimeoutMinMs } = defaultRaftOptions;
    const node = await this.#host.open(group, async () => {
      const options = (await groups?.(group)) ?? null;
      if (options === null) return null;
      details = { address: options.address, metadata: options.metadata };
      electionTimeoutMinMs = options.raft?.electionTimeoutMinMs ?? electionTimeoutMinMs;
      return { ...options, bootstrap: undefined, join: undefined, ...startup };
    });
    if (node === null) return null;
    this.#details.set(node, details);
    if (startup.join !== undefined) this.#successors.clear();
    const initial = this.#initial.get(group);
    if (initial !== undefined) {
      const update = (): void =>
        this.#host.announcer.update(group, initial, () => node.status(), electionTimeoutMinMs);
      node.on('configuration-changed', update);
      if (this.#host.nodes.has(group)) update();
    }
    try {
      onGroupOpened?.(node);
    } catch (error) {
      await node.close();
      throw error;
    }
    return node;
  }
}

const CONTACT_WITHIN_MS = 5000;
const ORIGINS_MAX = 1000;

function statusOfCopy(node: Node): CopyStatus {
  const status = node.status();
  const { incarnation, clusterId, term, role, configuration, commitIndex, change, peers } = status;
  const problem = replicaProblemOf(status);
  const isCommitted = indexOfConfiguration(configuration) <= commitIndex;
  const isRecent = ({ contactMsAgo }: PeerStatus): boolean => (contactMsAgo ?? Infinity) < CONTACT_WITHIN_MS;
  const replica = {
    term,
    isLeader: role === 'leader',
    configuration,
    isCommitted,
    isChanging: change !== null,
    ...(problem === null ? {} : { problem }),
    ...(role === 'leader' && { inContact: peers.filter(isRecent).map(({ id }) => id) }),
  };
  return { group: node.group, incarnation, clusterId, replica };
}

function obstacleToDeletion(id: NodeId, copy: CopyStatus, deletion: CopyDeletion): string | null {
  const { committed, clusterId } = deletion;
  if (copy.incarnation !== deletion.incarnation) return 'the group has been placed on the host again';
  if (copy.clusterId !== null && copy.clusterId !== clusterId)
    return `it belongs to cluster ${copy.clusterId}, not to ${clusterId}`;
  if (membersWithId(committed, id).length > 0) return `configuration ${committed.id} lists the host`;
  if (copy.replica === null) return null;
  const { configuration, isLeader } = copy.replica;
  if (indexOfConfiguration(configuration) > indexOfConfiguration(committed))
    return `it has configuration ${configuration.id}, which is later than ${committed.id}`;
  // A leader does not stop in the turn in which it is closed, because it first transfers its leadership.
  return isLeader ? 'it has not stepped down as the leader yet' : null;
}
