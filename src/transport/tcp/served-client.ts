import type { AcceptClient, ChannelOwner, ClientChannel } from '../client-channel.ts';
import { keepAliveFrame } from './context.ts';
import type { FramedSocket } from './framed-socket.ts';
import { eachMessage, MessageBatch } from './message-batch.ts';

/** The replica's end of the connection to an accepted client. */
export class TcpServedClient implements ClientChannel {
  readonly #socket: FramedSocket;
  readonly #batch: MessageBatch;
  readonly #owner: ChannelOwner;
  #isClosed = false;

  constructor(socket: FramedSocket, accept: AcceptClient) {
    this.#socket = socket;
    this.#batch = new MessageBatch(socket);
    this.#owner = accept(this);
  }

  get queuedBytes(): number {
    return this.#batch.queuedBytes;
  }

  send(message: Uint8Array): void {
    this.#batch.add(message);
  }

  close(reason: string): void {
    this.#batch.flush();
    this.#socket.destroySoon(reason);
  }

  /** May throw MalformedFrame. */
  onFrame(body: Uint8Array): void {
    if (body.length > 0) eachMessage(body, this.#receive);
    // Reply to a ping only when nothing is queued, so that replies cannot pile up for a client that never
    // reads.
    else if (this.#socket.queuedBytes === 0) this.#socket.write(keepAliveFrame);
  }

  onClosed(reason: string): void {
    this.#isClosed = true;
    this.#owner.closed(reason);
  }

  readonly #receive = (message: Uint8Array): void => {
    if (!this.#isClosed) this.#owner.receive(message);
  };
}
