import { MalformedFrame } from './errors.ts';
import { frameHeadBytes, readUint32, sealFrame, writeUint32 } from './frame.ts';
import type { FramedSocket } from './framed-socket.ts';

/** Before each message stands its length, as uint32. */
export const messageHeadBytes = 4;

/**
 * What a client and a replica say to each other in one turn of the event loop is one frame: most of their messages are small, and
 * a frame costs more than they do.
 */
export class MessageBatch {
  readonly #socket: FramedSocket;
  #messages: Uint8Array[] = [];
  #bytes = 0;

  constructor(socket: FramedSocket) {
    this.#socket = socket;
  }

  get queuedBytes(): number {
    return this.#bytes + this.#socket.queuedBytes;
  }

  add(message: Uint8Array): void {
    const bytes = messageHeadBytes + message.length;
    // Of what is large each is a frame of its own, so that a frame is no larger than the largest message makes it.
    if (this.#bytes + bytes > BATCH_BYTES_MAX) this.flush();
    this.#messages.push(message);
    this.#bytes += bytes;
    // Behind everything that this turn has settled already.
    if (this.#messages.length === 1) process.nextTick(() => this.flush());
  }

  flush(): void {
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

/** Every node takes frames that are larger. */
const BATCH_BYTES_MAX = 64 * 1024;

/** The messages of a frame's body, one after the other. @throws MalformedFrame */
export function eachMessage(body: Uint8Array, receive: (message: Uint8Array) => void): void {
  const { buffer, byteOffset } = body;
  let at = 0;
  while (at < body.length) {
    const from = at + messageHeadBytes;
    const to = from > body.length ? Number.POSITIVE_INFINITY : from + readUint32(body, at);
    if (to > body.length) throw new MalformedFrame('a message that ends behind its frame');
    receive(new Uint8Array(buffer, byteOffset + from, to - from));
    at = to;
  }
}
