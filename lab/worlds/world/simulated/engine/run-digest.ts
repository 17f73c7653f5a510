import { createHash, type Hash } from 'node:crypto';

/**
 * A running SHA-256 over everything that a simulation does. Two runs are identical exactly when their digests
 * are equal. Input is buffered, because hashing each small piece separately would cost more than running the
 * event.
 */
export class RunDigest {
  readonly #hash: Hash = createHash('sha256');
  readonly #buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  readonly #view = new DataView(this.#buffer.buffer, this.#buffer.byteOffset, BUFFER_BYTES);
  #length = 0;
  /**
   * The number assigned to each event label. There are a few dozen labels but thousands of events per second,
   * so each label's text is hashed only once.
   */
  readonly #labels = new Map<string, number>();

  /** Adds one event's time and label to the digest. */
  event(atUs: number, label: string): void {
    const number = this.#labels.get(label) ?? this.#newLabel(label);
    this.#reserve(12);
    this.#view.setFloat64(this.#length, atUs, true);
    this.#view.setUint32(this.#length + 8, number, true);
    this.#length += 12;
  }

  line(text: string): void {
    if (text.length > BUFFERED_LENGTH_MAX) this.bytes(Buffer.from(text, 'utf8'));
    else {
      this.#reserve(text.length * 3 + 1);
      this.#write(text);
    }
  }

  bytes(data: Uint8Array): void {
    this.#reserve(8);
    this.#length = this.#buffer.writeDoubleLE(data.length, this.#length);
    if (data.length > BUFFERED_LENGTH_MAX) {
      this.#flush();
      this.#hash.update(data);
      return;
    }
    this.#reserve(data.length);
    this.#buffer.set(data, this.#length);
    this.#length += data.length;
  }

  /** Returns the hex digest of the input so far. More input can be added afterwards. */
  value(): string {
    this.#flush();
    return this.#hash.copy().digest('hex');
  }

  #newLabel(label: string): number {
    this.line(label);
    const number = this.#labels.size;
    this.#labels.set(label, number);
    return number;
  }

  #write(text: string): void {
    this.#length += this.#buffer.write(text, this.#length, 'utf8');
    this.#buffer[this.#length] = NEWLINE;
    this.#length += 1;
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes > BUFFER_BYTES) this.#flush();
  }

  #flush(): void {
    this.#hash.update(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
  }
}

const BUFFER_BYTES = 64 * 1024;
/**
 * The longest string (in characters) or byte array that is collected in the buffer before being hashed. A
 * character takes at most three bytes, so input of this length always fits the buffer.
 */
const BUFFERED_LENGTH_MAX = 8 * 1024;
const NEWLINE = 10;
