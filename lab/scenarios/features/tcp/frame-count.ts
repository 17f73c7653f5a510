/**
 * Counts the messages in the byte stream of a connection between replicas. It shares no code with the
 * transport's own parser, which it checks.
 */
export class FrameCount {
  /** The part of the current frame's header that has arrived: the length of the body, and a checksum. */
  readonly #head = Buffer.alloc(8);
  #headBytes = 0;
  #bodyBytesLeft = 0;
  #hasHandshake = false;

  /** Returns how many messages end in this chunk. The handshake and empty keep-alive frames do not count. */
  messagesIn(chunk: Uint8Array): number {
    let messages = 0;
    for (let at = 0; at < chunk.length;) {
      if (this.#bodyBytesLeft === 0) {
        this.#head[this.#headBytes] = chunk[at] ?? 0;
        at += 1;
        this.#headBytes = (this.#headBytes + 1) % this.#head.length;
        if (this.#headBytes === 0) this.#bodyBytesLeft = this.#head.readUInt32BE();
        continue;
      }
      const taken = Math.min(this.#bodyBytesLeft, chunk.length - at);
      at += taken;
      this.#bodyBytesLeft -= taken;
      if (this.#bodyBytesLeft > 0) continue;
      if (this.#hasHandshake) messages += 1;
      this.#hasHandshake = true;
    }
    return messages;
  }
}
