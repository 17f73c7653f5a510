import type { GroupId } from '../../raft/identity.ts';
import type { AcceptClient, ChannelOwner, ClientChannel } from '../client-channel.ts';
import type { TransportIdentity } from '../contract.ts';
import { defaultFrameBytesMax } from '../frame.ts';
import type { ConnectResult } from './channel-pair.ts';

/**
 * Tracks the clients connected to a socketless (in-memory or simulated) endpoint, and the Raft groups that
 * accept clients on it.
 */
export class ServedClients {
  readonly #groups = new Map<GroupId, AcceptClient>();
  readonly #channels = new Set<ClientChannel>();

  serve(group: GroupId, accept: AcceptClient): void {
    this.#groups.set(group, accept);
  }

  stopServing(group: GroupId): void {
    this.#groups.delete(group);
  }

  /** Handles a connection attempt by a client of `group`. */
  connect(
    group: GroupId,
    endpoint: { readonly address: string; readonly identity: TransportIdentity | null },
  ): ConnectResult {
    const accept = this.#groups.get(group);
    if (accept === undefined || endpoint.identity === null) {
      return `${endpoint.address} does not accept clients for group ${group}`;
    }
    const { id, clusterId } = endpoint.identity;
    const welcome = { id, clusterId, messageBytesMax: defaultFrameBytesMax };
    return { welcome, accept: (channel) => this.#track(channel, accept(channel)) };
  }

  close(): void {
    this.#groups.clear();
    for (const channel of [...this.#channels]) channel.close('endpoint closed');
  }

  #track(channel: ClientChannel, owner: ChannelOwner): ChannelOwner {
    this.#channels.add(channel);
    return {
      receive: (message) => owner.receive(message),
      closed: (reason) => {
        this.#channels.delete(channel);
        owner.closed(reason);
      },
    };
  }
}
