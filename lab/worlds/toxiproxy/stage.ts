import { Channel, type Chunk } from './channel.ts';
import { callLater, Gate } from './gate.ts';
import { type Attributes, noop, type Stream, type ToxicKind } from './toxics.ts';

/**
 * An injected network fault, which Toxiproxy calls a toxic: its kind, such as latency or a bandwidth limit,
 * and its current settings.
 */
export interface Toxic {
  readonly kind: ToxicKind;
  readonly attributes: Attributes;
  /** The probability, from 0 to 1, that this injected fault (toxic) affects a given connection. */
  readonly toxicity: number;
}

const CAPACITY = 16;

/**
 * Applies one injected network fault (toxic) to one direction of one connection. Each time the stage starts,
 * the fault is activated with the probability `toxicity`; otherwise data passes through unchanged.
 */
export class Stage implements Stream {
  readonly state = { passed: 0, wasDropped: false };
  readonly random: () => number;
  readonly input: Channel;
  output: Channel;
  #toxic: Toxic;
  readonly #gate = new Gate();
  #running: Promise<void> = Promise.resolve();
  #isInterrupted = false;
  #isActive = false;
  /** Whether this stage has closed its output for a reset, which a later draw must not take back. */
  #hasReset = false;

  constructor(toxic: Toxic, output: Channel, random: () => number) {
    this.#toxic = toxic;
    this.random = random;
    this.input = new Channel(toxic.kind.capacity ?? CAPACITY);
    this.input.onReadable = () => this.#gate.open();
    this.output = output;
    output.onWritable = () => this.#gate.open();
  }

  /**
   * Whether removing the injected network fault (toxic) that this stage applies must also close the
   * connection.
   */
  get closesWhenRemoved(): boolean {
    return this.#isActive && this.#toxic.kind.closesWhenRemoved === true;
  }

  /** Whether this stage asks for a TCP reset. A fault (toxic) that was not drawn does not. */
  get resets(): boolean {
    return this.#hasReset || (this.#isActive && this.#toxic.kind.resets === true);
  }

  start(toxic: Toxic = this.#toxic): void {
    this.#toxic = toxic;
    this.#isInterrupted = false;
    this.output.onWritable = () => this.#gate.open();
    this.#isActive = this.random() < toxic.toxicity;
    const kind = this.#isActive ? toxic.kind : noop;
    this.#running = kind.run(this, toxic.attributes).then(() => {
      if (!this.#isInterrupted) this.close();
    });
  }

  /**
   * Interrupts the injected network fault (toxic) so that it can be changed or removed. Resolves when it has
   * stopped and has forwarded the data that it was delaying.
   */
  halt(): Promise<void> {
    this.#isInterrupted = true;
    this.#gate.open();
    return this.#running;
  }

  async next(idleMs?: number): Promise<Chunk | 'closed' | 'interrupted' | 'idle'> {
    const untilMs = idleMs === undefined ? null : performance.now() + idleMs;
    while (true) {
      if (this.#isInterrupted) return 'interrupted';
      const next = this.input.take();
      if (next !== null) return next;
      const leftMs = untilMs === null ? null : untilMs - performance.now();
      if (leftMs !== null && leftMs <= 0) return 'idle';
      await this.#gate.wait(leftMs);
    }
  }

  async sleep(ms: number): Promise<boolean> {
    const untilMs = performance.now() + ms;
    while (!this.#isInterrupted) {
      const leftMs = untilMs - performance.now();
      if (!(leftMs > 0)) return true;
      await this.#gate.wait(leftMs);
    }
    return false;
  }

  async sleepUninterruptibly(ms: number): Promise<void> {
    const untilMs = performance.now() + ms;
    for (let leftMs = ms; leftMs > 0; leftMs = untilMs - performance.now())
      await new Promise<void>((resolve) => callLater(resolve, leftMs));
  }

  /**
   * Writes a chunk to the output queue, first waiting while that queue is full. If the stage is interrupted,
   * the wait ends and the chunk is queued beyond the capacity, so that a stalled reader cannot block a
   * request to change or remove the injected fault (toxic).
   */
  async send(bytes: Buffer, atMs = performance.now()): Promise<void> {
    while (this.output.isFull && !this.#isInterrupted) await this.#gate.wait();
    this.output.put({ bytes, atMs });
  }

  close(): void {
    this.#hasReset = this.resets;
    this.output.close();
  }
}
