import type { AcceptClient, ChannelOwner, ClientChannel } from '../client-channel.ts';
import { MalformedFrame } from '../errors.ts';

/**
 * The life cycle that all client channels of this package share: the owner receives `closed` exactly once,
 * however the channel ends, and is released afterwards.
 */
export abstract class ChannelEnd implements ClientChannel {
  abstract readonly queuedBytes: number;
  #owner: ChannelOwner | null;
  #closeReason: string | null = null;

  /** @param owner - Null on the replica's end, which gets its owner from `accept`. */
  constructor(owner: ChannelOwner | null) {
    this.#owner = owner;
  }

  get isClosed(): boolean {
    return this.#closeReason !== null;
  }

  abstract send(message: Uint8Array): void;
  abstract close(reason: string): void;

  /**
   * Passes this channel to a replica's callback, which may close it before it returns. If the callback throws,
   * the channel is closed and the error is rethrown.
   */
  accept(acceptClient: AcceptClient): void {
    let owner: ChannelOwner;
    try {
      owner = acceptClient(this);
    } catch (error) {
      this.close('the replica failed to accept the client');
      throw error;
    }
    if (this.#closeReason === null) this.#owner = owner;
    else owner.closed(this.#closeReason);
  }

  /** Passes a received message to the owner, and closes the channel if the owner finds it invalid. */
  deliver(message: Uint8Array): void {
    try {
      this.#owner?.receive(message);
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.onMalformed(error.reason);
    }
  }

  /** Closes this end without notifying the other end. */
  end(reason: string): void {
    if (this.#closeReason !== null) return;
    this.#closeReason = reason;
    const owner = this.#owner;
    this.#owner = null;
    owner?.closed(reason);
  }

  protected onMalformed(reason: string): void {
    this.close(`bad message: ${reason}`);
  }
}
