import type { ClientChannel } from '../client-channel.ts';
import { MalformedFrame } from '../errors.ts';
import { frameHeadBytes, readUint32, sealFrame, writeUint32 } from '../frame.ts';
import type { FramedSocket } from './framed-socket.ts';

/** The size of the length prefix (uint32) before each message in a batch. */
export const messageHeadBytes = 4;

/**
 * Combines the messages sent between a client and a replica in one event-loop turn into a single frame. Most
 * of these messages are so small that the overhead of a frame each would cost more than the messages
 * themselves.
 */
export class MessageBatch implements ClientChannel {
  readonly version: number;
  readonly #socket: FramedSocket;
  #messages: Uint8Array[] = [];
  #bytes = 0;

  constructor(socket: FramedSocket, version: number) {
    this.version = version;
    this.#socket = socket;
  }

  get queuedBytes(): number {
    return this.#bytes + this.#socket.queuedBytes;
  }

  send(message: Uint8Array): void {
    const bytes = messageHeadBytes + message.length;
    // Send the current batch first if this message would overfill it. A large message thus gets a frame of
    // its own, and batching cannot push a frame over the receiver's size limit.
    if (this.#bytes + bytes > BATCH_BYTES_MAX) this.#flush();
    this.#messages.push(message);
    this.#bytes += bytes;
    // Flush after the promise callbacks already queued in this event-loop turn, which may add more messages.
    if (this.#messages.length === 1) process.nextTick(() => this.#flush());
  }

  close(reason: string): void {
    this.#flush();
    this.#socket.destroySoon(reason);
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
    this.#socket.write(frame);
  }
}

/**
 * The maximum size of a frame that combines several client-protocol messages. It is below the frame size
 * limit of every node, so the receiver always accepts such a batch.
 */
const BATCH_BYTES_MAX = 64 * 1024;

/**
 * Calls `receive` with each message in the body of a batch frame, in order.
 *
 * @throws MalformedFrame
 */
export function eachMessage(body: Uint8Array, receive: (message: Uint8Array) => void): void {
  const { buffer, byteOffset } = body;
  let at = 0;
  while (at < body.length) {
    const from = at + messageHeadBytes;
    const to = from > body.length ? Number.POSITIVE_INFINITY : from + readUint32(body, at);
    if (to > body.length) throw new MalformedFrame('a message extends past the end of its frame');
    receive(new Uint8Array(buffer, byteOffset + from, to - from));
    at = to;
  }
}
