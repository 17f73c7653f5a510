import type { Link, SimulatedNetwork } from './network.ts';

/**
 * One direction of a simulated TCP connection between two machines. Data arrives exactly once and in order.
 * Lost segments are retransmitted with exponential backoff, so a partition delays data but does not lose it.
 */
export class SimulatedStream {
  readonly #network: SimulatedNetwork;
  readonly #link: Link;
  /** The event label, which is part of the run digest. */
  readonly #label: string;
  readonly #underWay: Piece[] = [];

  constructor(network: SimulatedNetwork, link: Link, label: string) {
    this.#network = network;
    this.#link = link;
    this.#label = label;
  }

  /** Sends one segment. The caller must not modify the bytes afterwards. */
  send(bytes: Uint8Array, deliver: () => void): void {
    const piece: Piece = { bytes: bytes.length, deliver, hasArrived: false };
    this.#network.simulation.recordBytes(bytes);
    this.#underWay.push(piece);
    this.#attempt(piece, 0);
  }

  #attempt(piece: Piece, failures: number): void {
    const { simulation } = this.#network;
    const again = (): void => {
      const pauseUs = FIRST_PAUSE_US * 2 ** Math.min(failures, DOUBLED_MAX);
      simulation.schedule(pauseUs, `${this.#label} again`, () => this.#attempt(piece, failures + 1));
    };
    const flightUs = this.#network.flightUs(this.#link, piece.bytes);
    if (flightUs === null) again();
    else {
      simulation.schedule(flightUs, this.#label, () => {
        if (this.#network.isCut(this.#link)) again();
        else this.#arrive(piece);
      });
    }
  }

  #arrive(piece: Piece): void {
    piece.hasArrived = true;
    while (this.#underWay[0]?.hasArrived === true) this.#underWay.shift()?.deliver();
  }
}

interface Piece {
  readonly bytes: number;
  readonly deliver: () => void;
  /**
   * Whether the segment has reached the receiver. Its delivery may still be waiting for an earlier segment.
   */
  hasArrived: boolean;
}

/** The first retransmission timeout, equal to Linux's minimum. */
const FIRST_PAUSE_US = 200_000;
const DOUBLED_MAX = 5;
