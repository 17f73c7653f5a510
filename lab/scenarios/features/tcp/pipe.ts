import type { Link } from '../../../worlds/faults/world.ts';
import type { ScheduledEvent } from '../../../worlds/world/simulated/engine/event-queue.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';

/** A TCP segment: data, a step of the handshake or the shutdown, or a window update. */
export type Segment = Uint8Array | 'syn' | 'syn-ack' | 'ack' | 'window' | 'fin' | 'reset';

export interface PipeReceiver {
  /** Whether the receiving machine has no power, so that its kernel acknowledges nothing. */
  isOff(): boolean;
  /** Whether the segment gets past a firewall. One that does not is never retransmitted, since that would fail too. */
  admits?(segment: Segment): boolean;
  receive(segments: readonly Segment[]): void;
}

/**
 * One direction of a TCP connection, between two kernels. Segments arrive once and in order. A segment that
 * is lost holds up those behind it until its retransmission arrives, and they are then delivered together.
 */
export class Pipe {
  readonly #network: SimulatedNetwork;
  readonly #link: Link;
  readonly #label: string;
  readonly #receiver: PipeReceiver;
  #inFlight: InFlight[] = [];
  /** The arrival or the retransmission of the first segment in flight. */
  #event: ScheduledEvent | null = null;
  /** How often the first segment in flight has been retransmitted. */
  #retransmissions = 0;
  #endStall: (() => void) | null = null;

  constructor(network: SimulatedNetwork, link: Link, receiver: PipeReceiver) {
    this.#network = network;
    this.#link = link;
    this.#label = `${link.from} => ${link.to}`;
    this.#receiver = receiver;
  }

  send(segment: Segment): void {
    if (this.#receiver.admits?.(segment) === false) return;
    this.#inFlight.push({ segment, dueUs: this.#transmit(segment) });
    this.#awaitFirst();
  }

  /** Discards the segments in flight. */
  clear(): void {
    if (this.#event !== null) this.#network.simulation.cancel(this.#event);
    this.#event = null;
    this.#inFlight = [];
    this.#noteProgress();
  }

  #transmit(segment: Segment): number | null {
    const transitUs = this.#network.transitUs(this.#link, typeof segment === 'string' ? 0 : segment.length);
    return transitUs === null ? null : this.#network.simulation.nowUs + transitUs;
  }

  #awaitFirst(): void {
    const [first] = this.#inFlight;
    if (first === undefined || this.#event !== null) return;
    const { simulation } = this.#network;
    if (first.dueUs !== null) {
      this.#event = simulation.schedule(first.dueUs - simulation.nowUs, this.#label, () => this.#arrive());
      return;
    }
    if (this.#retransmissions > 0) this.#endStall ??= this.#network.noteStall(this.#link);
    const waitUs =
      this.#retransmissions === 0
        ? LOSS_PROBE_US
        : TIMEOUT_MIN_US * 2 ** Math.min(this.#retransmissions - 1, DOUBLINGS_MAX);
    this.#event = simulation.schedule(waitUs, `${this.#label} again`, () => this.#retransmit());
  }

  #retransmit(): void {
    this.#event = null;
    this.#retransmissions += 1;
    for (const one of this.#inFlight) {
      one.dueUs ??= this.#transmit(one.segment);
      if (this.#inFlight[0]?.dueUs === null) break;
    }
    this.#awaitFirst();
  }

  #arrive(): void {
    this.#event = null;
    const { nowUs } = this.#network.simulation;
    const waiting = this.#inFlight.findIndex(({ dueUs }) => dueUs === null || dueUs > nowUs);
    if (this.#network.isCut(this.#link) || this.#receiver.isOff()) {
      for (const one of this.#inFlight) one.dueUs = null;
      this.#awaitFirst();
      return;
    }
    const arrived = this.#inFlight.splice(0, waiting === -1 ? this.#inFlight.length : waiting);
    this.#noteProgress();
    this.#awaitFirst();
    this.#receiver.receive(arrived.map(({ segment }) => segment));
  }

  #noteProgress(): void {
    this.#retransmissions = 0;
    this.#endStall?.();
    this.#endStall = null;
  }
}

interface InFlight {
  readonly segment: Segment;
  /** When the segment reaches the receiver. Null if it was lost. */
  dueUs: number | null;
}

/** Linux retransmits a single lost segment after a few milliseconds (RFC 8985), without a timeout. */
const LOSS_PROBE_US = 10_000;
/** Linux's minimum retransmission timeout. */
const TIMEOUT_MIN_US = 200_000;
const DOUBLINGS_MAX = 4;
