import type { Clock } from '../platform/clock.ts';
import { sizes } from '../platform/sizes.ts';
import { Timer } from '../platform/timer.ts';
import type { ClusterId, GroupId, NodeId, ReplicaId } from '../raft/identity.ts';
import { type Configuration, membersWithId } from '../raft/membership/configuration.ts';
import type { BootstrapMember, Envelope } from '../raft/message.ts';
import type { Peer } from '../transport/contract.ts';

export interface AnnouncerActions {
  send(to: NodeId, body: Uint8Array): void;
  peersChanged(): void;
  /** Passes a message to the local replica of its group. */
  deliver(envelope: Envelope): void;
}

/** A group, its cluster, and the address at which that cluster lists the sender. */
type Announcement = readonly [GroupId, ClusterId, string];

interface Audience {
  readonly peer: Peer;
  readonly groups: Map<GroupId, Announcement>;
  bodies: Uint8Array[] | null;
}

/**
 * Announces each initial group to those of its initial members that it has left. Such a member remembers that only on
 * its disk, and no replica contacts it any more, so with a new disk it would bootstrap a second cluster. A replica
 * listens for two election timeouts before it bootstraps, and the announcements are repeated many times in that period.
 *
 * They travel as host notices (see `HostNotices`), and are encoded here only once, because they can be long.
 */
export class GroupAnnouncer {
  readonly #id: NodeId;
  readonly #actions: AnnouncerActions;
  readonly #timer: Timer;
  readonly #audiences = new Map<NodeId, Audience>();
  /** The local replicas that may still bootstrap, each with a test of whether it has no cluster yet. */
  readonly #waiting = new Map<GroupId, () => boolean>();
  #intervalMs = Number.POSITIVE_INFINITY;
  #isStopped = false;

  constructor(id: NodeId, clock: Clock, actions: AnnouncerActions) {
    this.#id = id;
    this.#actions = actions;
    this.#timer = new Timer(clock);
  }

  get peers(): Peer[] {
    return [...this.#audiences.values()].map(({ peer }) => peer);
  }

  /** Records the state of the local replica of an initial group. */
  update(
    group: GroupId,
    initial: readonly BootstrapMember[],
    status: () => { readonly clusterId: ClusterId | null; readonly configuration: Configuration },
    electionTimeoutMs: number,
  ): void {
    const { clusterId, configuration } = status();
    const [own] = membersWithId(configuration, this.#id);
    this.forget(group);
    if (clusterId === null) this.#waiting.set(group, () => status().clusterId === null);
    if (clusterId === null || own === undefined || this.#isStopped) return;
    for (const { id, address } of initial) {
      if (membersWithId(configuration, id).length > 0) continue;
      const known = this.#audiences.get(id);
      const groups = (known?.groups ?? new Map()).set(group, [group, clusterId, own.address]);
      this.#audiences.set(id, { peer: { id, incarnation: null, address }, groups, bodies: null });
      if (known === undefined) this.#actions.peersChanged();
      this.#intervalMs = Math.min(this.#intervalMs, Math.ceil(electionTimeoutMs / 2));
      this.#timer.startIfIdle(this.#intervalMs, () => this.#announce());
    }
  }

  forget(group: GroupId): void {
    this.#waiting.delete(group);
    for (const audience of this.#audiences.values())
      if (audience.groups.delete(group)) audience.bodies = null;
  }

  receive(from: ReplicaId, body: Uint8Array): void {
    for (const [group, clusterId, address] of this.#waiting.size === 0 ? [] : parse(body)) {
      if (!this.#waiting.get(group)?.()) continue;
      // A join request from a member with data makes an empty replica give up its bootstrap and ask to join.
      const message = { kind: 'JoinRequest', address, metadata: {}, lastLogIndex: 1 } as const;
      this.#actions.deliver({ clusterId, group, from, to: { id: this.#id, incarnation: null }, message });
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  #announce(): void {
    for (const [id, audience] of this.#audiences) {
      audience.bodies ??= encode([...audience.groups.values()]);
      for (const body of audience.bodies) this.#actions.send(id, body);
      if (audience.groups.size === 0 && this.#audiences.delete(id)) this.#actions.peersChanged();
    }
    if (this.#audiences.size > 0) this.#timer.start(this.#intervalMs, () => this.#announce());
  }
}

function encode(all: readonly Announcement[]): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  for (let at = 0; at < all.length; at += sizes.announcedGroupsMax)
    bodies.push(Buffer.from(JSON.stringify({ holds: all.slice(at, at + sizes.announcedGroupsMax) })));
  return bodies;
}

function parse(body: Uint8Array): Announcement[] {
  try {
    const { holds } = JSON.parse(Buffer.from(body).toString());
    return holds.filter((one: unknown[]) => [0, 1, 2].every((at) => typeof one[at] === 'string'));
  } catch {
    return [];
  }
}
