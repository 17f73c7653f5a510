import type { NodeId } from '../../../src/raft/identity.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { randomStream } from './random.ts';

/**
 * The range of one-way latencies, in integer milliseconds. It is slow for a LAN, so that the user can watch
 * messages pass each other.
 */
const LATENCY_MS = { from: 14, to: 30 };

export interface InFlightMessage {
  /** The message's sequence number, starting at 1, in the order in which messages were sent. */
  readonly id: number;
  readonly envelope: Envelope;
  sentAt: number;
  arrivesAt: number;
  /** The time at which the user paused the message, or null while it is moving. */
  heldAt: number | null;
  /**
   * True if the message will not arrive, because the user cut its network link before it was halfway to its
   * recipient.
   */
  lost: boolean;
}

/**
 * The simulated network and its messages in flight. Each link has a constant latency, and so preserves
 * message order.
 */
export class Network {
  inFlight: InFlightMessage[] = [];
  readonly #cuts = new Set<string>();
  readonly #seed: number;
  #sent = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** The links that are cut, each written as `n1-n2`. */
  get cuts(): readonly string[] {
    return [...this.#cuts];
  }

  isCut(a: NodeId, b: NodeId): boolean {
    return this.#cuts.has(linkKey(a, b));
  }

  send(now: number, envelope: Envelope): void {
    const { from, to } = envelope;
    this.#sent += 1;
    this.inFlight.push({
      id: this.#sent,
      envelope,
      sentAt: now,
      arrivesAt: now + this.#latencyMs(from.id, to.id),
      heldAt: null,
      lost: this.isCut(from.id, to.id),
    });
  }

  /** Cuts or restores the link between two replicas. Returns whether its state changed. */
  setCut(now: number, [a, b]: readonly [NodeId, NodeId], cut: boolean): boolean {
    if (this.isCut(a, b) === cut) return false;
    const link = linkKey(a, b);
    if (cut) this.#cuts.add(link);
    else this.#cuts.delete(link);
    for (const message of this.inFlight) {
      const { from, to } = message.envelope;
      if (linkKey(from.id, to.id) === link && progressOf(message, now) < MIDDLE) message.lost = cut;
    }
    return true;
  }

  /** Returns the next message to arrive, the oldest in a tie. Held and lost messages are skipped. */
  next(): InFlightMessage | null {
    let next: InFlightMessage | null = null;
    for (const message of this.inFlight) {
      if (message.heldAt !== null || message.lost) continue;
      if (next === null || message.arrivesAt < next.arrivesAt) next = message;
    }
    return next;
  }

  find(id: number): InFlightMessage | undefined {
    return this.inFlight.find((message) => message.id === id);
  }

  remove(message: InFlightMessage): void {
    this.inFlight = this.inFlight.filter((one) => one !== message);
  }

  hold(now: number, message: InFlightMessage): void {
    message.heldAt = now;
  }

  release(now: number, message: InFlightMessage): void {
    if (message.heldAt === null) return;
    const heldMs = now - message.heldAt;
    message.sentAt += heldMs;
    message.arrivesAt += heldMs;
    message.heldAt = null;
  }

  /**
   * Removes lost messages once they have travelled halfway along their link, which is where the diagram shows
   * that the link is cut.
   */
  removeLost(now: number): void {
    this.inFlight = this.inFlight.filter(
      (message) => !message.lost || message.heldAt !== null || progressOf(message, now) < MIDDLE,
    );
  }

  #latencyMs(a: NodeId, b: NodeId): number {
    return randomStream(this.#seed, linkKey(a, b)).integer(LATENCY_MS.from, LATENCY_MS.to);
  }
}

const MIDDLE = 0.5;

/** Returns the fraction of its link that a message has travelled, from 0 to 1. */
export function progressOf({ sentAt, arrivesAt, heldAt }: InFlightMessage, now: number): number {
  return Math.min(1, ((heldAt ?? now) - sentAt) / (arrivesAt - sentAt));
}

/** Returns the key of a link, which is the same for both directions. */
function linkKey(a: NodeId, b: NodeId): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}
