import type { Socket } from 'node:net';
import type { Clock } from '../../platform/clock.ts';
import { sizes } from '../../platform/sizes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { Counters } from '../counters.ts';
import { MalformedFrame } from '../errors.ts';
import { FrameReader, TlsRecord } from '../frame.ts';
import { handshakeBytesMax } from '../handshake.ts';

/** The callbacks for events on a `FramedSocket`. None is called after `onClosed`. */
export interface SocketOwner {
  /** Called with the body of each received frame. May throw MalformedFrame if the body is invalid. */
  onFrame(body: Uint8Array): void;
  /** Called after bytes have arrived, whether or not they completed a frame. */
  onBytes?(): void;
  /** Called when `isCongested` may have become false. */
  onWritable?(): void;
  /** Called when the incoming stream is invalid. The owner must destroy the connection. */
  onMalformed(reason: string, looksLikeTls: boolean): void;
  onClosed(reason: string): void;
}

/**
 * Sends and receives frames over one TCP connection. Incoming frames are limited to the size of a handshake
 * until `acceptBodiesUpTo` is called.
 */
export class FramedSocket {
  readonly #socket: Socket;
  readonly #reader = new FrameReader(handshakeBytesMax);
  readonly #counters: Counters;
  readonly #owner: SocketOwner;
  /** Buffers waiting to be written, in order, starting at index `#head`. */
  #queue: Uint8Array[] = [];
  #head = 0;
  #queueBytes = 0;
  #writtenBytes = 0;
  #flushDue = false;
  #closed = false;
  #closeReason = 'closed by the other side';

  constructor(socket: Socket, counters: Counters, owner: SocketOwner) {
    this.#socket = socket;
    this.#counters = counters;
    this.#owner = owner;
    socket.on('data', (chunk: Uint8Array) => this.#read(chunk));
    socket.on('error', (error) => {
      this.#closeReason = messageOf(error);
    });
    socket.on('close', () => this.#finish());
    socket.on('drain', () => {
      this.#flush();
      if (!this.#closed) owner.onWritable?.();
    });
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Whether a frame written now would have to wait in this process. */
  get isCongested(): boolean {
    return this.#closed || this.#batchInFlight();
  }

  /** Bytes not yet passed to the operating system. */
  get queuedBytes(): number {
    return this.#queueBytes + this.#socket.writableLength;
  }

  /** Total bytes passed to the operating system. */
  get flushedBytes(): number {
    return this.#writtenBytes - this.queuedBytes;
  }

  acceptBodiesUpTo(bytes: number): void {
    this.#reader.bodyBytesMax = bytes;
  }

  /**
   * Queues a frame. Frames written in the same event-loop turn are flushed together. A large frame is flushed
   * immediately, so that the receiver can start on it.
   */
  write(frame: Uint8Array): void {
    if (this.#closed) return;
    for (let at = 0; at < frame.length; at += sizes.socketBatchBytes) {
      this.#queue.push(
        frame.length <= sizes.socketBatchBytes ? frame : frame.subarray(at, at + sizes.socketBatchBytes),
      );
    }
    this.#queueBytes += frame.length;
    this.#writtenBytes += frame.length;
    this.#counters.bytesSent += frame.length;
    if (frame.length >= sizes.socketFlushBytes) {
      this.#flush();
      return;
    }
    if (this.#flushDue) return;
    this.#flushDue = true;
    // Schedule the flush as a microtask through a resolved promise. This is cheaper than `queueMicrotask`,
    // which creates an async resource on every call.
    settled.then(this.#onFlushDue);
  }

  readonly #onFlushDue = (): void => {
    this.#flushDue = false;
    this.#flush();
  };

  /**
   * Writes a final frame and half-closes the socket. Incoming data is still read and ignored, because unread
   * data could cause a TCP reset, which would make the other side lose the final frame.
   */
  end(frame: Uint8Array): void {
    if (this.#closed) return;
    this.#counters.bytesSent += frame.length;
    this.#socket.end(frame);
  }

  /**
   * Closes the socket after the queued data is sent, but within `LINGER_MS`, and immediately if much data is
   * queued. Calls `onClosed` immediately in all cases.
   */
  destroySoon(reason: string, clock: Clock): void {
    if (this.#closed) return;
    this.#flush();
    if (this.#queueBytes > 0 || this.#socket.writableNeedDrain) {
      this.destroy(reason);
      return;
    }
    const timer = clock.setTimer(LINGER_MS, () => this.#socket.destroy());
    this.#socket.once('close', () => clock.clearTimer(timer)).destroySoon();
    this.#closeReason = reason;
    this.#finish();
  }

  /** Drops queued data, closes the socket and calls `onClosed` immediately. */
  destroy(reason: string): void {
    this.#closeReason = reason;
    this.#finish();
    this.#socket.destroy();
  }

  /**
   * Writes the queue to the socket one batch at a time. `flushedBytes` then grows with each batch however
   * much is queued, which lets the keep-alive check distinguish a slow link from a dead one.
   */
  #flush(): void {
    if (this.#closed || this.#head === this.#queue.length) return;
    // Cork the socket to combine several buffers into one write. A single buffer (typically a lone command)
    // is written uncorked, so that it bypasses the stream's internal queue.
    const shouldCork = this.#queue.length - this.#head > 1;
    if (shouldCork) this.#socket.cork();
    while (this.#head < this.#queue.length && !this.#batchInFlight()) {
      const bytes = this.#queue[this.#head] ?? EMPTY;
      this.#head += 1;
      this.#queueBytes -= bytes.length;
      this.#socket.write(bytes);
    }
    if (this.#head === this.#queue.length || this.#head >= sizes.socketWrittenSlotsMax) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
    if (shouldCork) this.#socket.uncork();
  }

  /**
   * Whether writing the send queue should pause because Node's socket still buffers at least `sizes.socketBatchBytes`.
   * This also requires `writableNeedDrain`, since otherwise the socket would emit no `drain` event to resume
   * the writing.
   */
  #batchInFlight(): boolean {
    return this.#socket.writableNeedDrain && this.#socket.writableLength >= sizes.socketBatchBytes;
  }

  #finish(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#queue = [];
    this.#head = 0;
    this.#queueBytes = 0;
    this.#owner.onClosed(this.#closeReason);
  }

  #read(chunk: Uint8Array): void {
    if (this.#closed) return;
    this.#counters.bytesReceived += chunk.length;
    try {
      this.#reader.push(chunk);
      for (let body = this.#reader.next(); body !== null; body = this.#reader.next()) {
        this.#owner.onFrame(body);
        if (this.#closed) return;
      }
      this.#owner.onBytes?.();
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.#owner.onMalformed(error.reason, error instanceof TlsRecord);
    }
  }
}

const settled = Promise.resolve();
const EMPTY = new Uint8Array(0);
/** How long a closing socket waits for the other side to read its last bytes. */
const LINGER_MS = 1000;
