import type {
  AcceptClient,
  ChannelOwner,
  ClientChannel,
  ClientWelcome,
  DialOwner,
} from './client-channel.ts';
import { MalformedFrame } from './errors.ts';

/**
 * Schedules a delivery to the other end of a channel. `deliver` runs later and in order, or never. `message`
 * is set if the delivery is a message and not a connect or close.
 */
export type Carry = (deliver: () => void, message?: Uint8Array) => void;

/**
 * The result of a client's connection attempt: the replica's welcome and accept callback, or an error
 * message.
 */
export type Reached = { readonly welcome: ClientWelcome; readonly accept: AcceptClient } | string;

/**
 * Creates a connection between a client and a replica without a socket, for use within one process or in a
 * simulated network.
 *
 * @param reach - Looks up the replica. Called when the client's hello arrives.
 */
export function connectPair(
  owner: DialOwner,
  carry: { readonly toReplica: Carry; readonly toClient: Carry },
  reach: () => Reached,
): ClientChannel {
  const client = new ChannelEnd(carry.toReplica, owner);
  const replica = new ChannelEnd(carry.toClient, null);
  client.other = replica;
  replica.other = client;
  carry.toReplica(() => {
    const reached = reach();
    if (typeof reached === 'string') {
      carry.toClient(() => client.end(reached));
      return;
    }
    carry.toClient(() => {
      if (!client.isOver) owner.opened(reached.welcome);
    });
    replica.owner = reached.accept(replica);
  });
  return client;
}

class ChannelEnd implements ClientChannel {
  other: ChannelEnd | null = null;
  owner: ChannelOwner | null;
  isOver = false;
  queuedBytes = 0;
  readonly #carry: Carry;

  constructor(carry: Carry, owner: ChannelOwner | null) {
    this.#carry = carry;
    this.owner = owner;
  }

  send(message: Uint8Array): void {
    if (this.isOver) return;
    this.queuedBytes += message.length;
    this.#carry(() => {
      this.queuedBytes -= message.length;
      this.other?.receive(message);
    }, message);
  }

  close(reason: string): void {
    this.end(reason);
    this.#carry(() => this.other?.end('closed by the other side'));
  }

  receive(message: Uint8Array): void {
    if (this.isOver) return;
    try {
      this.owner?.receive(message);
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.close(`bad message: ${error.reason}`);
    }
  }

  end(reason: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.owner?.closed(reason);
  }
}
