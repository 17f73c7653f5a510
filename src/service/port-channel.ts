import { ChannelEnd } from '../transport/channels/channel-end.ts';
import type { ChannelOwner, ClientWelcome } from '../transport/client-channel.ts';
import type { Port } from './platform.ts';

/** A message of this size is posted alone, because its copy would cost more than the post that it saves. */
const LARGE_BYTES = 16 * 1024;
/** The receiver handles a batch in one step, so a batch is posted once it has this size. */
const BATCH_BYTES = 64 * 1024;
const LENGTH_BYTES = 4;
/** Fake timers replace `nextTick` and `queueMicrotask`, but cannot delay the continuation of a promise. */
const RESOLVED = Promise.resolve();

/**
 * One end of the connection between a client on the application's thread and a replica. It carries the client protocol,
 * so calls have the sessions, retries and flow control of any client. Either end can stall for any time without
 * being disconnected.
 *
 * A post costs more than a small call, so the messages of a turn are posted together, from a microtask. The first is posted at once
 * if the previous turn had no other, which keeps a lone call fast. Under load it waits too, because the replica would otherwise
 * replicate and sync it alone. A single message travels as a `Uint8Array`. A batch is an `ArrayBuffer`, in which each message
 * follows its length.
 */
export class PortChannel extends ChannelEnd {
  /** The client's limits on pending calls and on unread events already bound what a port holds. */
  readonly queuedBytes = 0;
  readonly #port: Port;
  #batch: Uint8Array[] = [];
  #batchBytes = 0;
  #sentInTurn = 0;
  /** Whether the previous turn that sent anything sent several messages. */
  #isBusy = false;

  /** @param owner - Null on the replica's end, whose first message is its welcome. */
  constructor(port: Port, owner: (ChannelOwner & { opened(welcome: ClientWelcome): void }) | null) {
    super(owner);
    this.#port = port;
    port.on('message', (message: Uint8Array | ArrayBuffer | ClientWelcome) => {
      if (ArrayBuffer.isView(message)) this.deliver(message);
      else if ('byteLength' in message) this.#deliverBatch(message);
      else if (!this.isClosed) owner?.opened(message);
    });
    port.on('close', () => this.end('the replica is not running'));
  }

  send(message: Uint8Array): void {
    this.#sentInTurn += 1;
    if (this.#sentInTurn === 1) void RESOLVED.then(this.#endTurn);
    if ((this.#isBusy || this.#sentInTurn > 1) && message.length < LARGE_BYTES) {
      this.#batch.push(message);
      this.#batchBytes += LENGTH_BYTES + message.length;
      if (this.#batchBytes >= BATCH_BYTES) this.#postBatch();
      return;
    }
    this.#postBatch();
    // Cloning a view copies its whole buffer, which may be a large pool. Transferring a buffer would slow down all
    // typed arrays of the application (decision 21).
    this.#port.postMessage(message.length === message.buffer.byteLength ? message : new Uint8Array(message));
  }

  close(reason: string): void {
    this.end(reason);
    this.#postBatch();
    this.#port.close();
  }

  readonly #endTurn = (): void => {
    this.#isBusy = this.#sentInTurn > 1;
    this.#sentInTurn = 0;
    this.#postBatch();
  };

  #postBatch(): void {
    if (this.#batchBytes === 0) return;
    const bytes = Buffer.allocUnsafeSlow(this.#batchBytes);
    let at = 0;
    for (const message of this.#batch) {
      at = bytes.writeUInt32LE(message.length, at);
      bytes.set(message, at);
      at += message.length;
    }
    this.#batch = [];
    this.#batchBytes = 0;
    this.#port.postMessage(bytes.buffer);
  }

  #deliverBatch(batch: ArrayBuffer): void {
    const lengths = new DataView(batch);
    for (let at = 0; at < batch.byteLength && !this.isClosed;) {
      const length = lengths.getUint32(at, true);
      this.deliver(new Uint8Array(batch, at + LENGTH_BYTES, length));
      at += LENGTH_BYTES + length;
    }
  }
}
