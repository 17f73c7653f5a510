import { EventEmitter } from 'node:events';
import { types } from 'node:util';
import type { Port } from '../../../../../src/service/platform.ts';
import type { SimulatedProcess } from '../engine/process.ts';

const LATENCY_US = 50;
const CLOSED = Symbol('closed');

/** Returns the two ends of a simulated `MessageChannel`. Each end's listeners run in the given process or thread. */
export function simulatedChannel(
  first: SimulatedProcess,
  second: SimulatedProcess,
): { readonly port1: Port; readonly port2: Port } {
  const [port1, port2] = [new SimulatedPort(first), new SimulatedPort(second)];
  port1.peer = port2;
  port2.peer = port1;
  return { port1, port2 };
}

/** A real port copies its messages. `PortChannel` posts bytes in both of these forms. */
function copyOfBytes(message: unknown): unknown {
  if (types.isUint8Array(message)) return new Uint8Array(message);
  return types.isArrayBuffer(message) ? message.slice(0) : message;
}

class SimulatedPort extends EventEmitter implements Port {
  /** Null once either end has been closed. */
  peer: SimulatedPort | null = null;
  readonly #owner: SimulatedProcess;
  readonly #label: string;
  /** Each event takes the oldest message, so messages stay in order even if a pause reorders the events. */
  readonly #inbox: unknown[] = [];

  constructor(owner: SimulatedProcess) {
    super();
    this.#owner = owner;
    this.#label = `${owner.name} port`;
  }

  postMessage(message: unknown): void {
    if (this.peer !== null) this.peer.#enqueue(copyOfBytes(message));
  }

  close(): void {
    if (this.peer === null) return;
    for (const port of [this, this.peer]) {
      port.peer = null;
      port.#enqueue(CLOSED);
    }
  }

  #enqueue(message: unknown): void {
    this.#inbox.push(message);
    this.#owner.schedule(LATENCY_US, this.#label, 'input', () => {
      const oldest = this.#inbox.shift();
      this.emit(oldest === CLOSED ? 'close' : 'message', oldest);
    });
  }
}
