import type { KnownBy } from '../../common/status/bootstrap.ts';
import type { Clock } from '../../platform/clock.ts';
import { type ClusterId, type NodeId, type ReplicaId, sameMember } from '../../raft/identity.ts';
import type { Envelope, Message } from '../../raft/message.ts';
import type { RaftOptions } from '../../raft/options.ts';
import type { Transport } from '../../transport/contract.ts';
import type { NewCallers } from '../../transport/node-hooks.ts';
import { isCreatedBy } from './cluster-id.ts';

type CallerSource = Pick<Transport, 'callers' | 'callsAgainWithinMs'> & NewCallers;

/** The kinds of message that a node sends only to members of its configuration. */
const memberOnlyKinds: readonly Message['kind'][] = [
  'RequestPreVote',
  'RequestVote',
  'AppendEntries',
  'Heartbeat',
  'InstallSnapshot',
  'TimeoutNow',
];

/**
 * Whether the message shows that its sender has an empty log. A `BootstrapQuery` shows this even if it
 * carries a cluster id: it then comes from a bootstrap coordinator that was killed after persisting the id,
 * but before writing the first entry.
 */
export function reportsEmptyLog(message: Message): boolean {
  return message.kind === 'BootstrapQuery' || (message.kind === 'JoinRequest' && message.lastLogIndex === 0);
}

/**
 * Detects whether an existing cluster lists a replica that has no data. The options cannot reveal this,
 * because a first start and a restart on a wiped disk use the same ones. However, any node that lists the
 * replica's id keeps trying to connect to it. The replica therefore waits for as long as a peer can take to
 * reconnect. It takes no part in a bootstrap before then, or once any cluster is known to list it.
 *
 * A peer that made contact and then disappeared may come back with all of the cluster's data, so it is
 * remembered for as long as this process runs. A peer that only connected, and sent no message, is dropped
 * once another server without a cluster has taken its id. That peer's data is gone, and if it had any, it or
 * its leader would have sent this replica a message within an election timeout.
 *
 * The creator of a cluster is ignored once a bootstrap coordinator with the same id has released this replica
 * from that cluster. The coordinator answered a request that named the cluster, so it runs in the creator's
 * place, and whatever still arrives from the creator was delayed. Had it arrived in time, the replica would
 * have discarded it with its old incarnation. Every other member of that cluster still counts.
 */
export class ExistingClusterDetector {
  readonly #startedAt: number;
  /** The time by which every peer that lists this replica will have connected. */
  readonly #connectedBy: number;
  readonly #messageWithinMs: number;
  readonly #transport: CallerSource;
  readonly #clock: Clock;
  readonly #releasedBy: ReadonlyMap<ClusterId, NodeId> | undefined;
  readonly #known = new Map<NodeId, KnownPeer>();
  readonly #emptyPeers = new Map<NodeId, ReplicaId>();

  constructor(
    transport: CallerSource,
    clock: Clock,
    { electionTimeoutMaxMs }: RaftOptions,
    releasedBy?: ReadonlyMap<ClusterId, NodeId>,
  ) {
    this.#releasedBy = releasedBy;
    this.#transport = transport;
    this.#clock = clock;
    // If the transport does not report incoming connections, an existing cluster can be detected only by its
    // messages, so wait longer. Within two election timeouts a member without a leader asks for votes, and a
    // leader sends heartbeats more often than that.
    this.#messageWithinMs = transport.callers === undefined ? 2 * electionTimeoutMaxMs : 0;
    this.#startedAt = clock.now();
    this.#connectedBy = this.#startedAt + (transport.callsAgainWithinMs ?? 0);
  }

  /**
   * The time by which an existing cluster that lists this replica will have made contact. Each peer gets the whole time
   * for its message, counted from when it has connected and this replica listens. If the transport cannot say when that
   * was, the latest possible moment is assumed. A new connection can therefore postpone the result.
   */
  get waitUntil(): number {
    const { lastCallMsAgo } = this.#transport;
    if (lastCallMsAgo === undefined) return this.#connectedBy + this.#messageWithinMs;
    if (lastCallMsAgo === Number.POSITIVE_INFINITY) return this.#connectedBy;
    const audibleSince = Math.max(this.#startedAt, this.#clock.now() - lastCallMsAgo);
    return Math.max(this.#connectedBy, Math.min(audibleSince, this.#connectedBy) + this.#messageWithinMs);
  }

  /**
   * The peers found so far whose cluster already has this replica's id as a member. Peers that have only
   * opened a connection are included as of the last `isUnknown()` call.
   */
  get knownBy(): readonly KnownBy[] {
    return [...this.#known].map(([id, { clusterId }]) => ({ id, clusterId }));
  }

  /**
   * Whether no cluster is known to list this replica, and any cluster that does has had time to make contact.
   */
  isUnknown(): boolean {
    for (const caller of this.#transport.callers?.() ?? []) {
      if (caller.clusterId === null) this.#removeCaller(caller);
      else this.#record(caller, caller.clusterId, false);
    }
    return this.#known.size === 0 && this.#clock.now() >= this.waitUntil;
  }

  /**
   * Records whether a message shows that its sender's cluster already has this replica as a member. A sender
   * with a cluster id but an empty log is no evidence, because it knows this replica only from its startup
   * options.
   */
  observe({ from, clusterId, message }: Envelope): void {
    if (clusterId === null) this.#removeCaller(from);
    else if (reportsEmptyLog(message)) {
      this.#emptyPeers.set(from.id, from);
      this.#known.delete(from.id);
    } else if (message.kind === 'JoinRequest' || memberOnlyKinds.includes(message.kind)) {
      this.#emptyPeers.delete(from.id);
      this.#record(from, clusterId, true);
    }
  }

  #record(member: ReplicaId, clusterId: ClusterId, sentMessage: boolean): void {
    if (this.#releasedBy?.get(clusterId) === member.id && isCreatedBy(member.incarnation, clusterId)) return;
    const emptyPeer = this.#emptyPeers.get(member.id);
    if (emptyPeer !== undefined && sameMember(emptyPeer, member)) return;
    const sentBefore = this.#known.get(member.id)?.sentMessage === true;
    this.#known.set(member.id, { clusterId, member, sentMessage: sentMessage || sentBefore });
  }

  #removeCaller(successor: ReplicaId): void {
    const known = this.#known.get(successor.id);
    if (known?.sentMessage === false && !sameMember(known.member, successor))
      this.#known.delete(successor.id);
  }
}

interface KnownPeer {
  readonly clusterId: ClusterId;
  readonly member: ReplicaId;
  /**
   * True if the peer sent a message that only a cluster member sends. False if it has only opened a
   * connection.
   */
  readonly sentMessage: boolean;
}
