import type { Link } from '../../../faults/world.ts';
import type { SimulatedNetwork } from './network.ts';

/**
 * One direction of a simulated TCP connection between two machines. Data arrives exactly once and in order.
 * Lost segments are retransmitted with exponential backoff, so a partition delays data but does not lose it.
 */
export class SimulatedStream {
  readonly #network: SimulatedNetwork;
  readonly #link: Link;
  /**
   * The label of this stream's simulation events. It is hashed into the run digest, which identifies a
   * simulated run.
   */
  readonly #label: string;
  readonly #inFlight: Segment[] = [];

  constructor(network: SimulatedNetwork, link: Link, label: string) {
    this.#network = network;
    this.#link = link;
    this.#label = label;
  }

  /** Sends one segment. The caller must not modify the bytes afterwards. */
  send(bytes: Uint8Array, deliver: () => void): void {
    const segment: Segment = { bytes: bytes.length, deliver, hasArrived: false };
    this.#network.simulation.recordBytes(bytes);
    this.#inFlight.push(segment);
    this.#attempt(segment, 0);
  }

  #attempt(segment: Segment, failures: number): void {
    const { simulation } = this.#network;
    const retransmit = (): void => {
      const backoffUs = INITIAL_BACKOFF_US * 2 ** Math.min(failures, DOUBLINGS_MAX);
      simulation.schedule(backoffUs, `${this.#label} again`, () => this.#attempt(segment, failures + 1));
    };
    const transitUs = this.#network.transitUs(this.#link, segment.bytes);
    if (transitUs === null) retransmit();
    else {
      simulation.schedule(transitUs, this.#label, () => {
        if (this.#network.isCut(this.#link)) retransmit();
        else this.#arrive(segment);
      });
    }
  }

  #arrive(segment: Segment): void {
    segment.hasArrived = true;
    while (this.#inFlight[0]?.hasArrived === true) this.#inFlight.shift()?.deliver();
  }
}

interface Segment {
  readonly bytes: number;
  readonly deliver: () => void;
  /**
   * Whether the segment has reached the receiver. Its delivery may still be waiting for an earlier segment.
   */
  hasArrived: boolean;
}

/**
 * How long a simulated TCP stream waits before it first retransmits a lost segment. The value equals Linux's
 * minimum retransmission timeout.
 */
const INITIAL_BACKOFF_US = 200_000;
const DOUBLINGS_MAX = 5;
/** The longest wait between two attempts to deliver a segment. */
export const BACKOFF_MS_MAX: number = (INITIAL_BACKOFF_US * 2 ** DOUBLINGS_MAX) / 1000;
