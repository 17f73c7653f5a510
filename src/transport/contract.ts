import type { ClusterId, GroupId, Incarnation, NodeId, ReplicaId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import type { Stillness } from '../raft/rest.ts';
import type { AcceptClient } from './client-channel.ts';

/**
 * Message delivery. `send` may drop, delay, duplicate or reorder; it never throws and never blocks.
 * One transport is one endpoint and is opened once.
 */
export interface Transport {
  /** Where others reach this endpoint, in its own notation. Final once it is open. */
  readonly address: string;
  /** `address` stands for every interface of this machine, which is no place that others could be sent to. */
  readonly listensEverywhere?: boolean | undefined;
  /** Bytes of the largest message it carries. undefined: any that can be made. */
  readonly messageBytesMax?: number | undefined;
  /**
   * Who is connected to this endpoint to speak to it, each as it was when it was heard last. Absent: that cannot be told, and a
   * peer is known by what it says.
   */
  callers?(): readonly TransportIdentity[];
  /**
   * How long a peer that had lost this endpoint may take to reach it again, from `open` on; milliseconds. A cluster is founded
   * no sooner, lest a replica that lost its disk founds a second one. Absent: it needs no time.
   */
  readonly callsAgainWithinMs?: number | undefined;
  /** Why nobody can be reached at `address`, however it is written; null: somebody may be. Absent: any text is an address. */
  addressMistake?(address: string): string | null;
  /**
   * Who finds this endpoint at `address`, once it is open. Absent: that cannot be told, and a replica that was started at
   * another address than its configuration has does not have that corrected while it is heard.
   */
  foundBy?(address: string): Promise<FoundBy>;
  /**
   * From `open` on lets in clients too, which are no members, and hands over those that want to use the log of this group. Absent:
   * no node on this transport serves any.
   */
  serveClients?(group: GroupId, accept: AcceptClient): void;
  /** Begins to listen and to connect. @throws TransportFailed, for example when the port is in use. */
  open(local: LocalEndpoint): Promise<void>;
  /** After adopting a cluster, or a reopened storage: the identity that later handshakes tell. */
  setIdentity(identity: TransportIdentity): void;
  /** Everyone to whom `send` may be called, with addresses. Replaces the previous list. */
  setPeers(peers: readonly Peer[]): void;
  /**
   * To the peer that `envelope.to` names: the entry with its incarnation, else one of its id without
   * any; when `envelope.to` names no incarnation, the first of its id. An unknown peer, a full queue or a
   * broken link drops the message.
   */
  send(envelope: Envelope): void;
  stats(): TransportStats;
  /** Stops listening and drops what is queued. Idempotent. */
  close(): Promise<void>;
}

/** `this-machine`: it names the machine of whoever says it, as `localhost` does. */
export type FoundBy = 'nobody' | 'this-machine' | 'others';

export interface TransportIdentity extends ReplicaId {
  readonly clusterId: ClusterId | null;
}

export interface LocalEndpoint {
  readonly identity: TransportIdentity;
  /** Called with every envelope that arrives intact and parses. It never throws. */
  receive(envelope: Envelope): void;
  /** Called with what an operator should hear of. */
  observe(event: TransportEvent): void;
  /** For an endpoint that several groups share: how idle ones are spared their heartbeats. No other has a use for it. */
  readonly resting?: RestingReplica;
}

/** One replica, as whoever vouches for others sees it (raft/rest.ts). */
export interface RestingReplica {
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMinMs: number;
  readonly rests: boolean;
  /** Calls back whenever it may have ceased to rest, so that nobody has to keep asking. There is one such callback. */
  onStirred(callback: () => void): void;
  /** Leader of an idle group that does not rest yet: how things stand, and who else has to rest before. Else null. */
  offer(): { readonly still: Stillness; readonly members: readonly NodeId[] } | null;
  rest(): void;
  /** @returns whether it does. */
  restUnder(leader: NodeId, still: Stillness): boolean;
  /** Nobody vouches any more, and has not for so long. */
  wake(unheardMs: number): void;
}

/** One id may be there under two incarnations at two addresses: a wiped server and its stray double. */
export interface Peer {
  readonly id: NodeId;
  /** null: whoever has that id. */
  readonly incarnation: Incarnation | null;
  /** Where it is looked for first. */
  readonly address: string;
  /**
   * Where else it may be, in this order: tried while it does not answer at the first. There only the very pair counts,
   * or anybody of that id where `incarnation` is null. A transport that does not look here reaches it at `address` alone.
   */
  readonly otherAddresses?: readonly string[] | undefined;
}

export type TransportEvent =
  | { readonly kind: 'connected'; readonly peer: NodeId }
  | { readonly kind: 'disconnected'; readonly peer: NodeId; readonly reason: string }
  /** A handshake refused, by us or by the other side. `peer` is null when it did not name itself. */
  | {
      readonly kind: 'refused';
      readonly peer: NodeId | null;
      readonly address: string;
      readonly reason: HandshakeRefusal;
      readonly message: string;
    }
  /**
   * A connection dropped because it sent bytes that are no valid frame; or, where the reason begins with
   * "not sent", a message of our own dropped because it would make none (too large, for example).
   */
  | {
      readonly kind: 'bad-frame';
      readonly peer: NodeId | null;
      readonly address: string;
      readonly reason: string;
    };

export type HandshakeRefusal =
  | 'other-cluster'
  | 'other-version'
  | 'other-receiver'
  | 'not-kontiki'
  | 'timeout'
  /** Too many connections, or too many unfinished handshakes. */
  | 'overloaded'
  /** No certificate of the cluster, or that of another member. */
  | 'not-trusted'
  /** A client where none is served. */
  | 'not-served';

/** Counters since the endpoint was opened. */
export interface TransportStats {
  /** Taken into a send queue. A connection that breaks loses what is queued, and that is not counted. */
  readonly messagesSent: number;
  readonly messagesReceived: number;
  /** Messages given to `send` and dropped, by reason. */
  readonly droppedUnknownPeer: number;
  readonly droppedQueueFull: number;
  readonly droppedDisconnected: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly badFrames: number;
  readonly refusedHandshakes: number;
  /** The same by reason. Absent: that is not counted. */
  readonly refusals?: Readonly<Partial<Record<HandshakeRefusal, number>>>;
  /** Clients connected now, which are no members. Absent: this transport takes none. */
  readonly clients?: number;
  /** Bytes waiting in the send queues of all peers. */
  readonly queuedBytes: number;
}
