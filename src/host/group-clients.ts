import type { AcceptClient, ChannelOwner, ClientChannel } from '../transport/client-channel.ts';

const CLOSE_REASON = 'this replica of the group is closed';

/**
 * Tracks one group's client channels, so that they can be closed with the group while the shared endpoint
 * stays open.
 */
export class GroupClients {
  readonly #channels = new Set<ClientChannel>();
  /** The node's callback for new clients. Null if the node serves no clients, and after closing. */
  #accept: AcceptClient | null = null;

  serve(accept: AcceptClient): void {
    this.#accept = accept;
  }

  /**
   * Returns the callback for the shared transport, or null if the node serves no clients. The callback does
   * not refer to the node after `close`, because a transport without `stopServingClients` keeps it for ever.
   */
  acceptor(): AcceptClient | null {
    return this.#accept === null ? null : (channel) => this.#onClient(channel);
  }

  close(): void {
    this.#accept = null;
    const channels = [...this.#channels];
    this.#channels.clear();
    for (const channel of channels) channel.close(CLOSE_REASON);
  }

  #onClient(channel: ClientChannel): ChannelOwner {
    if (this.#accept === null) {
      channel.close(CLOSE_REASON);
      return { receive: () => {}, closed: () => {} };
    }
    this.#channels.add(channel);
    const owner = this.#accept(channel);
    return {
      receive: (message) => owner.receive(message),
      closed: (reason) => {
        this.#channels.delete(channel);
        owner.closed(reason);
      },
    };
  }
}
