import { sizes } from '../../platform/sizes.ts';
import { ChannelEnd } from '../channels/channel-end.ts';
import type { ChannelOwner } from '../client-channel.ts';
import { firstClientProtocolVersion } from '../client-handshake.ts';
import { MalformedFrame } from '../errors.ts';
import { defaultFrameBytesMax, frameHeadBytes, readUint32, sealFrame, writeUint32 } from '../frame.ts';

/** The size of the length prefix (uint32) before each message in a frame. */
export const messageHeadBytes = 4;

export interface SoleConnection {
  queuedBytes(): number;
  write(frame: Uint8Array): void;
  /** Closes the connection, which must call the channel's `end` at once. */
  close(reason: string): void;
  onBadMessage?(reason: string): void;
}

/**
 * The only channel of a connection in version 1001 of the client protocol. The messages sent in one event-loop
 * turn share a frame. Most of them are so small that a frame each would cost more than the messages
 * themselves.
 */
export class SoleChannel extends ChannelEnd {
  readonly version = firstClientProtocolVersion;
  /** A client of this version accepts frames of the default size, whatever the replica's `frameBytesMax`. */
  readonly messageBytesMax = defaultFrameBytesMax - messageHeadBytes;
  readonly #connection: SoleConnection;
  #messages: Uint8Array[] = [];
  #bytes = 0;

  constructor(owner: ChannelOwner | null, connection: SoleConnection) {
    super(owner);
    this.#connection = connection;
  }

  get queuedBytes(): number {
    return this.#bytes + this.#connection.queuedBytes();
  }

  send(message: Uint8Array): void {
    if (this.isClosed) return;
    const bytes = messageHeadBytes + message.length;
    // Send the current batch first if this message would overfill it. A large message thus gets a frame of
    // its own, and batching cannot push a frame over the receiver's size limit.
    if (this.#bytes + bytes > sizes.channelBatchBytesMax) this.#flush();
    this.#messages.push(message);
    this.#bytes += bytes;
    // Flush after the promise callbacks already queued in this event-loop turn, which may add more messages.
    if (this.#messages.length === 1) process.nextTick(() => this.#flush());
  }

  close(reason: string): void {
    this.#flush();
    this.#connection.close(reason);
  }

  /**
   * Delivers the messages in the body of a frame, in order.
   *
   * @throws MalformedFrame
   */
  receive(body: Uint8Array): void {
    const { buffer, byteOffset } = body;
    let at = 0;
    while (at < body.length) {
      const from = at + messageHeadBytes;
      const to = from + readUint32(body, at);
      if (to > body.length) throw new MalformedFrame('a message extends past the end of its frame');
      this.deliver(new Uint8Array(buffer, byteOffset + from, to - from));
      at = to;
    }
  }

  protected override onMalformed(reason: string): void {
    this.#connection.onBadMessage?.(reason);
    super.onMalformed(reason);
  }

  #flush(): void {
    if (this.#messages.length === 0) return;
    const frame = Buffer.allocUnsafe(frameHeadBytes + this.#bytes);
    let at = frameHeadBytes;
    for (const message of this.#messages) {
      writeUint32(frame, at, message.length);
      frame.set(message, at + messageHeadBytes);
      at += messageHeadBytes + message.length;
    }
    this.#messages = [];
    this.#bytes = 0;
    sealFrame(frame);
    this.#connection.write(frame);
  }
}
