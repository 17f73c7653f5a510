import type { ClusterId, GroupId, Incarnation, NodeId, ReplicaId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import type { IdleState } from '../raft/quiescence.ts';
import type { AcceptClient } from './client-channel.ts';

/**
 * Delivers messages between replicas. `send` may drop, delay, duplicate or reorder messages, but it never
 * throws or blocks. A transport is a single endpoint and can be opened only once.
 */
export interface Transport {
  /**
   * The address at which peers reach this endpoint, in the transport's own format. It does not change after
   * `open`.
   */
  readonly address: string;
  /** True if `address` is a wildcard (all interfaces of this machine), which peers cannot connect to. */
  readonly listensEverywhere?: boolean | undefined;
  /**
   * The size in bytes of the largest encoded message that the transport can deliver. Undefined means no limit. A node
   * refuses to open with options that allow larger ones, because one undeliverable command would block all later ones.
   */
  readonly messageBytesMax?: number | undefined;
  /**
   * Returns the peers that have an inbound connection to this endpoint, each with the identity from its
   * latest message. If a transport omits this method, the node learns of peers only from the messages that
   * they send.
   */
  callers?(): readonly TransportIdentity[];
  /**
   * The longest time in milliseconds, counted from `open`, that a disconnected peer may take to reconnect to
   * this endpoint. A node waits this long before it bootstraps a cluster, so that a replica that lost its
   * disk hears from its existing cluster instead of creating a second one. If omitted, reconnecting is taken
   * to be immediate.
   */
  readonly callsAgainWithinMs?: number | undefined;
  /**
   * Validates an address. Returns a message if no peer could ever be reached at `address`, and otherwise
   * null. If a transport omits this method, every string is a valid address.
   *
   * @param from - The address of one peer that has to reach `address`, if that is known.
   */
  addressMistake?(address: string, from?: string): string | null;
  /**
   * Checks whether `address` leads to this endpoint, and whether other machines could use it too. Call it
   * after `open`. The node uses the result to correct its own address in the cluster configuration. If a
   * transport omits this method, a replica that starts at a different address keeps its old one in the
   * configuration for as long as its messages still arrive.
   */
  foundBy?(address: string): Promise<FoundBy>;
  /**
   * Returns why the last attempt to connect to the peer `id` failed, for error messages. Returns null if the
   * peer is connected, or no attempt has failed.
   */
  whyUnreachable?(id: NodeId): string | null;
  /**
   * Accepts connections from clients (processes that are not cluster members) once the endpoint is open, and
   * passes the clients of `group` to `accept`. If a transport omits this method, its nodes cannot serve
   * clients.
   */
  serveClients?(group: GroupId, accept: AcceptClient): void;
  /**
   * Reverses `serveClients`: releases the group's `accept` callback and refuses its new clients. Channels that
   * are already open stay open. A `RaftHost` calls this when a group closes.
   */
  stopServingClients?(group: GroupId): void;
  /**
   * Starts listening and connecting to peers.
   *
   * @throws TransportFailed if the endpoint cannot be opened, for example because the port is in use.
   */
  open(local: LocalEndpoint): Promise<void>;
  /**
   * Sets the identity to send in future handshakes. Called after the replica adopts a cluster id or reopens
   * its storage.
   */
  setIdentity(identity: TransportIdentity): void;
  /** Sets the peers that `send` can reach, with their addresses. Replaces the previous list. */
  setPeers(peers: readonly Peer[]): void;
  /**
   * Sends a message to the peer that `envelope.to` names. The transport picks the peer with that id and
   * incarnation, or else a peer with that id and a null incarnation. If `envelope.to` has no incarnation, it
   * picks the first peer with that id. The message is dropped if the peer is unknown, the queue is full or
   * the link is down.
   */
  send(envelope: Envelope): void;
  stats(): TransportStats;
  /** Stops listening and drops queued messages. Idempotent. */
  close(): Promise<void>;
}

/**
 * From where an endpoint can be reached at an address: from nowhere, only from its own machine (a loopback
 * address such as `localhost`), or from other machines too.
 */
export type FoundBy = 'nobody' | 'this-machine' | 'others';

export interface TransportIdentity extends ReplicaId {
  readonly clusterId: ClusterId | null;
}

export interface LocalEndpoint {
  readonly identity: TransportIdentity;
  /**
   * The transport calls this with every incoming message (envelope) that arrives intact and can be decoded.
   * Never throws.
   */
  receive(envelope: Envelope): void;
  /**
   * The transport calls this with connection events that an operator should see, such as a lost connection or
   * a refused handshake.
   */
  observe(event: TransportEvent): void;
  /**
   * A transport may call this when the process of a peer seems to be gone: the connections in both directions have
   * closed, and a new attempt to connect has failed. If that peer was the leader, an election then starts without
   * waiting for a timeout. If it was to succeed a closing leader, that leader chooses another. Call it after delivering the peer's last message. A false report is safe, but it causes
   * a needless election if a quorum gets it.
   */
  peerLost?(peer: NodeId): void;
  /**
   * The handle with which an endpoint that is shared by several Raft groups suspends this replica's
   * heartbeats while its group is idle (quiescence). Other endpoints ignore it.
   */
  readonly resting?: RestingReplica;
  /**
   * Asked about a group that does not serve clients: returns whether it may start to, while this endpoint is
   * open. If not, the transport tells the group's clients that waiting is useless. Default: it may.
   */
  mayServeLater?(group: GroupId): boolean;
}

/**
 * The interface through which a host quiesces a replica of an idle group. While the replica is quiescent,
 * heartbeats between hosts replace its own (see raft/quiescence.ts).
 */
export interface RestingReplica {
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMinMs: number;
  readonly rests: boolean;
  /**
   * Registers a callback that runs whenever an idle (quiescent) replica may have become active again, so that
   * the host need not poll. Only one callback is kept.
   */
  onStirred(callback: () => void): void;
  /**
   * Returns what a leader needs in order to propose suspending the heartbeats of its idle group: the log
   * position at which the group is idle, and the members in contact with the leader, which must first stop
   * expecting heartbeats.
   *
   * Returns null if this replica is not the leader, the group is not idle, or the heartbeats are already
   * suspended.
   */
  offer(): { readonly still: IdleState; readonly members: readonly NodeId[] } | null;
  rest(): void;
  /**
   * Asks a follower to become quiescent, that is, to stop expecting Raft heartbeats from `leader`, which is
   * idle at the log position `still`. Returns whether the follower is now quiescent.
   */
  restUnder(leader: NodeId, still: IdleState): boolean;
  /**
   * Returns a quiescent replica to normal Raft heartbeats and election timeouts, because the host-to-host
   * heartbeats that replaced them have stopped or no longer list its group. `unheardMs` is how long they have
   * been missing.
   */
  wake(unheardMs: number): void;
}

/**
 * A replica that messages can be sent to. One id can be listed with two incarnations at two addresses, for
 * example a wiped server and a stray copy of its old self.
 */
export interface Peer {
  readonly id: NodeId;
  /**
   * The random id that the peer got with its current storage. Null matches any incarnation of a peer with
   * this `id`.
   */
  readonly incarnation: Incarnation | null;
  /** The address to try first. */
  readonly address: string;
  /**
   * Fallback addresses, tried in order while the peer does not respond at `address`. A replica at a fallback
   * address must match both id and incarnation (only the id if `incarnation` is null). A transport may ignore
   * this field and use only `address`.
   */
  readonly otherAddresses?: readonly string[] | undefined;
}

export type TransportEvent =
  /**
   * Messages can now reach `peer`. On a `RaftHost`, this event wakes the groups that went idle without that peer. If a
   * transport never emits it, a member that returns to an idle group learns of its leader only after an election timeout.
   */
  | { readonly kind: 'connected'; readonly peer: NodeId }
  | { readonly kind: 'disconnected'; readonly peer: NodeId; readonly reason: string }
  /**
   * A handshake was refused, by this endpoint or by the other side. `peer` is null if the other side did not
   * identify itself.
   */
  | {
      readonly kind: 'refused';
      readonly peer: NodeId | null;
      readonly address: string;
      readonly reason: HandshakeRefusal;
      readonly message: string;
      /**
       * True if the cause usually passes by itself, as in a restart or under load. If the refusal recurs for 30 seconds, it
       * is reported again without this field.
       */
      readonly isTemporary?: boolean | undefined;
    }
  /**
   * A connection was closed because it sent an invalid frame. If `reason` starts with "not sent", an outgoing
   * message was dropped instead because it could not be encoded (it was too large, for example).
   */
  | {
      readonly kind: 'bad-frame';
      readonly peer: NodeId | null;
      readonly address: string;
      readonly reason: string;
    }
  /** One of this endpoint's own TLS certificates needs attention. `address` is that of this endpoint. */
  | {
      readonly kind: 'certificate';
      readonly peer: null;
      readonly address: string;
      readonly reason: CertificateProblem;
      readonly message: string;
    };

/**
 * `untrusted` means that a member with the same `tls` options would refuse this endpoint's certificate, and `revoked-list` that
 * the list of revoked callers cannot be read, or has a mistake.
 */
export type CertificateProblem = 'expiring' | 'expired' | 'not-yet-valid' | 'untrusted' | 'revoked-list';

/** A TLS certificate that an endpoint uses for new connections. */
export interface CertificateStatus {
  /** The endpoint's own certificate, an issuer that it presents with it, or an authority that it trusts. */
  readonly role: 'own' | 'chain' | 'authority';
  readonly subject: string;
  /** The start of the validity period, in milliseconds since the Unix epoch. */
  readonly validFromMs: number;
  /** The time of expiry, in milliseconds since the Unix epoch. */
  readonly validToMs: number;
}

export type HandshakeRefusal =
  | 'other-cluster'
  | 'other-version'
  | 'other-receiver'
  | 'not-kontiki'
  | 'timeout'
  /** The handshake was refused because the endpoint has too many connections or unfinished handshakes. */
  | 'overloaded'
  /** The other side has no trusted certificate, or presented the certificate of a different member. */
  | 'not-trusted'
  /** A client connected to a node that does not serve clients. */
  | 'not-served';

/** One member's view of the holders of credentials. */
export interface CallerStatus {
  /** The names of the callers that are connected to it, sorted. */
  readonly connected: readonly string[];
  /** For each of those whose credential expires, the earliest such date in milliseconds. A member of 0.13.0 lacks this field. */
  readonly expiries?: readonly { readonly name: string; readonly expiresAt: number }[];
  /** The entries of `revoked` that are in effect, sorted. */
  readonly revoked: readonly string[];
  /** Why the latest list of revoked callers could only add to those entries, or null. */
  readonly revokedProblem: string | null;
}

/** The message and connection statistics of a transport endpoint, counted since it was opened. */
export interface TransportStats {
  /**
   * Messages accepted into a send queue. Queued messages that are lost when a connection breaks are not
   * counted as dropped.
   */
  readonly messagesSent: number;
  readonly messagesReceived: number;
  /** The number of messages that `send` dropped because the recipient was not in the peer list. */
  readonly droppedUnknownPeer: number;
  readonly droppedQueueFull: number;
  readonly droppedDisconnected: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly badFrames: number;
  readonly refusedHandshakes: number;
  /** Refused handshakes by reason. Omitted if the transport does not count them. */
  readonly refusals?: Readonly<Partial<Record<HandshakeRefusal, number>>>;
  /**
   * The number of clients currently connected. Each client that `connect` returned counts once, even if it
   * shares a connection. Omitted if the transport does not accept clients.
   */
  readonly clients?: number;
  /** The number of connections that those clients use. Omitted if the transport has no connections. */
  readonly clientConnections?: number;
  /** The TLS certificates in use. Empty with a secret, and omitted without TLS. */
  readonly certificates?: readonly CertificateStatus[];
  /** Present while a transport with TLS still accepts unencrypted connections. */
  readonly plain?: 'accepted' | 'dialled';
  /** Present if the transport has a secret, and so accepts credentials. */
  readonly callers?: CallerStatus;
  /** Bytes waiting in the send queues of all peers. */
  readonly queuedBytes: number;
}
