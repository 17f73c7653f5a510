import type { AcceptClient, ClientChannel } from '../transport/client-channel.ts';

const CLOSE_REASON = 'this replica of the group is closed';

/**
 * Tracks one group's client connections, so that they can be closed with the group while the shared endpoint
 * stays open.
 */
export class GroupClients {
  readonly #channels = new Set<ClientChannel>();
  #isClosed = false;

  guard(accept: AcceptClient): AcceptClient {
    return (channel) => {
      if (this.#isClosed) {
        channel.close(CLOSE_REASON);
        return { receive: () => {}, closed: () => {} };
      }
      this.#channels.add(channel);
      const owner = accept(channel);
      return {
        receive: (message) => owner.receive(message),
        closed: (reason) => {
          this.#channels.delete(channel);
          owner.closed(reason);
        },
      };
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const channel of [...this.#channels]) channel.close(CLOSE_REASON);
  }
}
