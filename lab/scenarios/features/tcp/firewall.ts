import type { Link } from '../../../worlds/faults/world.ts';
import type { SimulatedNetwork } from '../../../worlds/world/simulated/network/network.ts';
import type { Segment } from './pipe.ts';

/** What the firewall knows of a connection. */
export interface Flow {
  readonly link: Link;
  /** Describes the connection in a violation. */
  readonly name: string;
  /** Whether the dialling process still has the connection. */
  isOpen(): boolean;
  /** Whether the dialling process reads its sockets, and a running process listens at the other end. */
  couldBeReplaced(): boolean;
}

/** The hooks through which the two directions of a connection pass the firewall. */
export interface FlowFilter {
  /** Returns false if the segment is dropped. */
  passes(segment: Segment, isFromDialler: boolean): boolean;
  noteArrival(): void;
}

interface Forgotten {
  endStall: () => void;
  /** The time since which nothing has kept the dialling process from replacing the connection. */
  replaceableSinceUs: number;
}

/**
 * Forgets idle connections, and then drops their segments without a reset. It forgets one only when the dialling side
 * sends data again. Until then the kernel's keep-alive probes, which are not simulated, would keep it alive.
 */
export class Firewall {
  readonly #network: SimulatedNetwork;
  readonly #idleUs: number;
  readonly #judge: (problem: string | null) => void;
  readonly #forgotten = new Map<Flow, Forgotten>();

  /** @param judge - Called when a forgotten connection has closed, and with a problem if one stays open too long. */
  constructor(network: SimulatedNetwork, idleMs: number, judge: (problem: string | null) => void) {
    this.#network = network;
    this.#idleUs = idleMs * 1000;
    this.#judge = judge;
  }

  filterFor(flow: Flow): FlowFilter {
    const { simulation } = this.#network;
    let [usedAtUs, isAnswered, isForgotten] = [simulation.nowUs, false, false];
    return {
      passes: (segment, isFromDialler) => {
        const isData = typeof segment !== 'string';
        isAnswered ||= isData && !isFromDialler;
        if (
          !isForgotten &&
          isData &&
          isFromDialler &&
          isAnswered &&
          simulation.nowUs - usedAtUs >= this.#idleUs
        ) {
          isForgotten = true;
          this.#forget(flow);
        }
        usedAtUs = simulation.nowUs;
        return !isForgotten;
      },
      noteArrival: () => {
        usedAtUs = simulation.nowUs;
      },
    };
  }

  /** The link counts as stalled meanwhile, so that the other checks expect no service over it. */
  #forget(flow: Flow): void {
    const { simulation } = this.#network;
    if (this.#forgotten.size === 0) simulation.schedule(POLL_US, 'firewall', () => this.#poll());
    const endStall = this.#network.noteStall(flow.link);
    this.#forgotten.set(flow, { endStall, replaceableSinceUs: simulation.nowUs });
  }

  #poll(): void {
    const { simulation } = this.#network;
    const { nowUs } = simulation;
    // The firewall's own stalls must not excuse a connection.
    for (const { endStall } of this.#forgotten.values()) endStall();
    for (const [flow, forgotten] of this.#forgotten) {
      if (!flow.isOpen()) {
        this.#forgotten.delete(flow);
        this.#judge(null);
      } else if (!this.#isReplaceable(flow)) forgotten.replaceableSinceUs = nowUs;
      else if (nowUs - forgotten.replaceableSinceUs > REPLACED_WITHIN_MS * 1000)
        this.#judge(
          `${flow.name} is still open ${REPLACED_WITHIN_MS} ms after a firewall began to drop its data`,
        );
    }
    for (const [{ link }, forgotten] of this.#forgotten) forgotten.endStall = this.#network.noteStall(link);
    if (this.#forgotten.size > 0) simulation.schedule(POLL_US, 'firewall', () => this.#poll());
  }

  #isReplaceable({ link, couldBeReplaced }: Flow): boolean {
    const links = [link, { from: link.to, to: link.from }];
    return couldBeReplaced() && links.every((one) => this.#network.isHealthy(one, LATENCY_MAX_US));
  }
}

/** A client with a large request waits for 4 s, and the keep-alive check alone would take at least 6 s. */
const REPLACED_WITHIN_MS = 5500;
/** The transport takes a connection for idle after 3 s, which it measures in steps of 250 ms. */
export const IDLE_MS_MIN = 4000;
const LATENCY_MAX_US = 50_000;
const POLL_US = 100_000;
