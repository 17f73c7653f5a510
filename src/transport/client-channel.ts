import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';

/**
 * One end of a connection between a replica and a client, which is no member: whole messages, each once and in order, until
 * it ends. It never throws, for a replica answers while it applies: what goes wrong ends the connection.
 */
export interface ClientChannel {
  /** Of no effect once the connection has ended. The bytes must not change any more. */
  send(message: Uint8Array): void;
  /** Bytes that wait to be sent. */
  readonly queuedBytes: number;
  /** Its owner is told at once. What was sent before still leaves, if the other end takes it. */
  close(reason: string): void;
}

/** Whoever owns an end hears of it by these; of nothing after `closed`. */
export interface ChannelOwner {
  /** @throws MalformedFrame when the message is none; then the connection is closed. */
  receive(message: Uint8Array): void;
  closed(reason: string): void;
}

/** What a client says first. */
export interface ClientHello {
  /** Whose log it wants to use. */
  readonly group: GroupId;
}

/** What a replica answers. */
export interface ClientWelcome {
  readonly id: NodeId;
  readonly clusterId: ClusterId | null;
  /** Bytes of the largest message that is taken here; a larger one ends the connection. */
  readonly messageBytesMax: number;
}

/** Takes a client that a transport has let in, and welcomed. */
export type AcceptClient = (channel: ClientChannel) => ChannelOwner;

/** Whom a client dials. */
export interface DialledReplica {
  readonly id: NodeId;
  readonly address: string;
}

export interface DialOwner extends ChannelOwner {
  /** The replica has let this client in; before it nothing may be sent. */
  opened(welcome: ClientWelcome): void;
}

/** A client's end. */
export interface DialledChannel extends ClientChannel {
  /** The client waits for news, and has nothing to send: whoever is gone without a word has to be missed nevertheless. */
  readonly expectNews?: () => void;
}

/** How a client reaches a replica. It never throws: what comes to nothing ends with `closed`, later. */
export type Dial = (to: DialledReplica, hello: ClientHello, owner: DialOwner) => DialledChannel;
