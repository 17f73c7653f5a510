import type { Chunk } from './channel.ts';

/**
 * The interface through which an injected network fault (toxic) reads and writes the data in one direction of
 * one connection.
 */
export interface Stream {
  /**
   * Returns the next chunk of data. Returns `closed` after the last chunk, `interrupted` if the injected
   * fault (toxic) is being changed or removed, and `idle` if nothing arrived for `idleMs`.
   */
  next(idleMs?: number): Promise<Chunk | 'closed' | 'interrupted' | 'idle'>;
  /**
   * Waits for `ms`. Returns false if the wait was cut short to change, add or remove an injected fault
   * (toxic).
   */
  sleep(ms: number): Promise<boolean>;
  /**
   * Waits for the full `ms`, even if the injected fault (toxic) is to be changed or removed in the meantime.
   */
  sleepUninterruptibly(ms: number): Promise<void>;
  send(bytes: Buffer, atMs?: number): Promise<void>;
  /** Closes the connection. */
  close(): void;
  random(): number;
  /** What a toxic remembers about this connection. It is kept when the toxic's settings are changed. */
  readonly state: {
    /** The number of bytes that `limit_data` has let through. */
    passed: number;
    /** Whether `packet_loss` has dropped the latest chunk. */
    wasDropped: boolean;
  };
}

export type Attributes = Readonly<Record<string, number>>;

export interface ToxicKind {
  /**
   * The names of the settings that this kind of network fault (toxic) takes, such as `latency` and `jitter`,
   * in the order in which the API returns them.
   */
  readonly attributes: readonly string[];
  /** The Go type of all its attributes. Default: `int`. */
  readonly attributeType?: 'float';
  /** Returns an error message if the attributes are invalid, and otherwise null. */
  readonly validate?: (attributes: Attributes) => string | null;
  /**
   * The number of data chunks that can be queued in front of this kind of network fault (toxic) before the
   * sender has to wait.
   */
  readonly capacity?: number;
  /** Whether removing this kind of network fault (toxic) closes the connections that it was affecting. */
  readonly closesWhenRemoved?: boolean;
  /**
   * Whether connections that open while this kind of network fault (toxic) is configured end with a TCP
   * reset, if it is drawn for them.
   */
  readonly resets?: boolean;
  /**
   * Applies the network fault (toxic) to the stream's data, until the stream closes or is interrupted to
   * change or remove the fault.
   */
  run(stream: Stream, attributes: Attributes): Promise<void>;
}

/** Forwards every chunk unchanged. */
async function passThrough(stream: Stream): Promise<void> {
  for (let next = await stream.next(); typeof next === 'object'; next = await stream.next())
    await stream.send(next.bytes, next.atMs);
}

export const noop: ToxicKind = { attributes: [], run: passThrough };

const latency: ToxicKind = {
  attributes: ['latency', 'jitter'],
  capacity: 1024,
  async run(stream, { latency: ms = 0, jitter = 0 }) {
    for (let next = await stream.next(); typeof next === 'object'; next = await stream.next()) {
      const delayMs = ms + (jitter > 0 ? (2 * stream.random() - 1) * jitter : 0);
      const atMs = next.atMs + Math.max(0, delayMs);
      const shouldContinue = await stream.sleep(atMs - performance.now());
      await stream.send(next.bytes, atMs);
      if (!shouldContinue) return;
    }
  },
};

/**
 * The fault that limits bandwidth splits data into pieces that each take at most this long to send at the
 * configured rate.
 */
const PIECE_MS = 100;

const bandwidth: ToxicKind = {
  attributes: ['rate'],
  async run(stream, { rate = 0 }) {
    if (rate <= 0) return passThrough(stream);
    // The rate is in KB/s, which equals bytes per millisecond.
    const pieceBytes = rate * PIECE_MS;
    for (let next = await stream.next(); typeof next === 'object'; next = await stream.next()) {
      let { bytes } = next;
      while (bytes.length > 0) {
        const piece = bytes.subarray(0, pieceBytes);
        if (!(await stream.sleep(piece.length / rate))) {
          await stream.send(bytes);
          return;
        }
        await stream.send(piece);
        bytes = bytes.subarray(piece.length);
      }
    }
  },
};

const slowClose: ToxicKind = {
  attributes: ['delay'],
  async run(stream, { delay = 0 }) {
    let next = await stream.next();
    for (; typeof next === 'object'; next = await stream.next()) await stream.send(next.bytes, next.atMs);
    if (next === 'closed') await stream.sleep(delay);
  },
};

const timeout: ToxicKind = {
  attributes: ['timeout'],
  closesWhenRemoved: true,
  async run(stream, { timeout: ms = 0 }) {
    const idleMs = ms > 0 ? ms : undefined;
    let next = await stream.next(idleMs);
    // The `timeout` fault discards all incoming data until the connection has been idle for `idleMs`. Each
    // chunk restarts that wait.
    while (typeof next === 'object') next = await stream.next(idleMs);
    if (next === 'idle') stream.close();
  },
};

const resetPeer: ToxicKind = {
  attributes: ['timeout'],
  resets: true,
  async run(stream, { timeout: ms = 0 }) {
    const next = await stream.next();
    if (next === 'interrupted') return;
    await stream.sleepUninterruptibly(ms);
    stream.close();
  },
};

const slicer: ToxicKind = {
  attributes: ['average_size', 'size_variation', 'delay'],
  validate({ average_size: average = 0, size_variation: variation = 0 }) {
    if (average <= 0) return 'average_size must be greater than 0';
    return variation < 0 || variation > average
      ? 'size_variation must be at least 0 and at most average_size'
      : null;
  },
  async run(stream, { average_size: average = 1, size_variation: variation = 0, delay = 0 }) {
    for (let next = await stream.next(); typeof next === 'object'; next = await stream.next()) {
      let shouldContinue = true;
      for (const slice of slicesOf(next.bytes, { average, variation, random: () => stream.random() })) {
        await stream.send(slice, next.atMs);
        shouldContinue = shouldContinue && (await stream.sleep(delay / 1000));
      }
      if (!shouldContinue) return;
    }
  },
};

/**
 * Splits `bytes` recursively near the middle, with a random offset of up to `variation`, until no slice is
 * larger than `average + variation`.
 */
function* slicesOf(
  bytes: Buffer,
  by: { readonly average: number; readonly variation: number; readonly random: () => number },
): Generator<Buffer> {
  const { average, variation, random } = by;
  if (bytes.length <= Math.max(1, average + variation)) {
    yield bytes;
    return;
  }
  const offCentre = Math.round((2 * random() - 1) * variation);
  const middle = Math.min(bytes.length - 1, Math.max(1, Math.floor(bytes.length / 2) + offCentre));
  yield* slicesOf(bytes.subarray(0, middle), by);
  yield* slicesOf(bytes.subarray(middle), by);
}

const limitData: ToxicKind = {
  attributes: ['bytes'],
  async run(stream, { bytes: limit = 0 }) {
    for (let next = await stream.next(); typeof next === 'object'; next = await stream.next()) {
      const left = Math.max(0, limit - stream.state.passed);
      const allowed = next.bytes.subarray(0, left);
      stream.state.passed += allowed.length;
      if (allowed.length > 0) await stream.send(allowed, next.atMs);
      if (stream.state.passed >= limit) {
        stream.close();
        return;
      }
    }
  },
};

/** Drops whole chunks. TCP has acknowledged them already, so the receiver sees a gap in the stream. */
const packetLoss: ToxicKind = {
  attributes: ['loss_rate', 'correlation'],
  attributeType: 'float',
  async run(stream, { loss_rate: rate = 0, correlation = 0 }) {
    const { state } = stream;
    for (let next = await stream.next(); typeof next === 'object'; next = await stream.next()) {
      const chance = Math.max(0, rate) + (state.wasDropped ? Math.max(0, correlation) : 0);
      state.wasDropped = stream.random() < chance;
      if (!state.wasDropped) await stream.send(next.bytes, next.atMs);
    }
  },
};

export const toxicKinds: ReadonlyMap<string, ToxicKind> = new Map(
  Object.entries({
    latency,
    bandwidth,
    slow_close: slowClose,
    timeout,
    reset_peer: resetPeer,
    slicer,
    limit_data: limitData,
    packet_loss: packetLoss,
    noop,
  }),
);
