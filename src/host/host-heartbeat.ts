import type { GroupId, NodeId } from '../raft/identity.ts';
import type { IdleState } from '../raft/quiescence.ts';

export type QuiescentGroups = ReadonlyMap<GroupId, IdleState>;

/** The content of a heartbeat from one host to another. */
export interface HostHeartbeatBody {
  /**
   * The idle groups that the sender leads, whose own Raft heartbeats it has suspended (quiescence) or
   * proposes to suspend.
   */
  readonly led: QuiescentGroups;
  /**
   * The idle groups in which the sender follows the receiver and has agreed to do without Raft heartbeats
   * (quiescence).
   */
  readonly followed: QuiescentGroups;
}

interface OutgoingHeartbeat extends Record<keyof HostHeartbeatBody, Map<GroupId, IdleState>> {
  /** The encoded lists, or null if they have changed since they were last encoded. */
  body: Uint8Array | null;
}

/** The idle groups that this host lists to each other host. A list is encoded again only after it changed. */
export class OutgoingHeartbeats {
  readonly #heartbeats = new Map<NodeId, OutgoingHeartbeat>();

  /** Returns the hosts to which at least one group is listed. */
  hosts(): Iterable<NodeId> {
    return this.#heartbeats.keys();
  }

  has(host: NodeId): boolean {
    return this.#heartbeats.has(host);
  }

  list(host: NodeId, field: keyof HostHeartbeatBody, group: GroupId, still: IdleState): void {
    const heartbeat = this.#heartbeats.get(host) ?? { led: new Map(), followed: new Map(), body: null };
    heartbeat[field].set(group, still);
    heartbeat.body = null;
    this.#heartbeats.set(host, heartbeat);
  }

  unlist(host: NodeId, field: keyof HostHeartbeatBody, group: GroupId): void {
    const heartbeat = this.#heartbeats.get(host);
    if (!heartbeat?.[field].delete(group)) return;
    heartbeat.body = null;
    if (heartbeat.led.size + heartbeat.followed.size === 0) this.#heartbeats.delete(host);
  }

  bodyFor(host: NodeId): Uint8Array {
    const heartbeat = this.#heartbeats.get(host);
    if (heartbeat === undefined) return EMPTY_BODY;
    heartbeat.body ??= encodeHostHeartbeat(heartbeat);
    return heartbeat.body;
  }
}

const EMPTY_BODY = encodeHostHeartbeat({ led: new Map(), followed: new Map() });

export function encodeHostHeartbeat({ led, followed }: HostHeartbeatBody): Uint8Array {
  const listed = (groups: QuiescentGroups): unknown =>
    [...groups].map(([group, { term, index }]) => [group, term, index]);
  return Buffer.from(JSON.stringify([listed(led), listed(followed)]));
}

/** Parses the body of a host heartbeat, or returns null if it is malformed. */
export function parseHostHeartbeat(body: Uint8Array): HostHeartbeatBody | null {
  try {
    const [led, followed] = JSON.parse(Buffer.from(body).toString());
    return { led: parseGroups(led), followed: parseGroups(followed) };
  } catch {
    return null;
  }
}

function parseGroups(listed: readonly unknown[]): QuiescentGroups {
  return new Map(
    listed.map((one) => {
      const [group, term, index] = one as readonly unknown[];
      if (typeof group !== 'string' || !Number.isSafeInteger(term) || !Number.isSafeInteger(index))
        throw new TypeError('malformed group in a host heartbeat');
      return [group, { term: term as number, index: index as number }];
    }),
  );
}
