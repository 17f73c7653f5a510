import type { Clock } from '../../../../src/platform/clock.ts';
import { FrameReader } from '../../../../src/transport/frame.ts';
import { handshakeBytesMax } from '../../../../src/transport/handshake.ts';
import type { SimulatedNet } from './net.ts';
import type { SimulatedSocket } from './socket.ts';

/**
 * Checks that the transport of one replica does not give up on a connection too soon. The transport must get its clock
 * and its sockets from this object.
 */
export class KeptConnections {
  readonly clock: Clock;
  readonly net: SimulatedNet;
  readonly #name: string;
  readonly #judge: (problem: string | null) => void;
  /** For each dialled connection that has been answered, the time of the first write since the last answer, or null. */
  readonly #waitsSince = new WeakMap<SimulatedSocket, number | null>();
  /** The time of each such connection's last answer. */
  readonly #answeredAt = new WeakMap<SimulatedSocket, number>();

  /**
   * @param patienceMs - How long a connection in use must have been silent before the replica may dial its replacement.
   * @param judge - Called whenever the replica could have been too quick, with a problem if it was.
   */
  constructor(clock: Clock, net: SimulatedNet, patienceMs: number, judge: (problem: string | null) => void) {
    this.#name = net.process.name;
    this.#judge = judge;
    this.clock = {
      ...clock,
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, () => this.#checkTimer(callback)),
    };
    this.net = {
      ...net,
      connect: (options) => {
        this.#checkDial(options.host, patienceMs);
        const socket = net.connect(options);
        if (patienceMs > 0) this.#watch(socket as unknown as SimulatedSocket);
        return socket;
      },
    };
  }

  /** Input waits during a timer only after a pause, when the timers run first. */
  #checkTimer(callback: () => void): void {
    const { sockets } = this.net;
    const unread = [...sockets].filter(({ hasUnreadInput, isEnding }) => hasUnreadInput && !isEnding);
    callback();
    for (const socket of unread) {
      this.#judge(
        sockets.has(socket)
          ? null
          : `a timer of ${this.#name} closed its connection with ${socket.remoteAddress}, although input had arrived on it`,
      );
    }
  }

  #watch(socket: SimulatedSocket): void {
    const reader = new FrameReader(handshakeBytesMax);
    const write = socket.write.bind(socket);
    socket.write = (bytes) => {
      if (this.#waitsSince.get(socket) === null) this.#waitsSince.set(socket, this.clock.now());
      write(bytes);
    };
    socket.on('data', (chunk: Uint8Array) => {
      reader.push(chunk);
      while (reader.next() !== null) {
        this.#waitsSince.set(socket, null);
        this.#answeredAt.set(socket, this.clock.now());
      }
    });
  }

  /** A third connection to a peer is meant to replace one of the two whose handshakes have been answered. */
  #checkDial(host: string | undefined, patienceMs: number): void {
    const now = this.clock.now();
    const open = [...this.net.sockets].filter(
      (one) => one.remoteAddress === host && this.#waitsSince.has(one),
    );
    if (open.length < 2) return;
    const silentMs = Math.round(now - Math.min(...open.map((one) => this.#waitsSince.get(one) ?? now)));
    this.#judge(
      silentMs >= patienceMs || open.some((one) => this.#mayBeForgotten(one))
        ? null
        : `${this.#name} began to replace a connection to ${host} after ${silentMs} ms of silence, although its election timeout is ${patienceMs} ms`,
    );
  }

  /** Whether a connection was idle, and has been silent since. It may then be replaced within the election timeout. */
  #mayBeForgotten(socket: SimulatedSocket): boolean {
    const now = this.clock.now();
    const sentAt = this.#waitsSince.get(socket) ?? now;
    return sentAt - (this.#answeredAt.get(socket) ?? now) >= IDLE_MS && now - sentAt >= IDLE_PATIENCE_MS;
  }
}

/** A connection that has had no answer for this long before a write is idle. */
const IDLE_MS = 3000;
/** The transport gives an idle connection a second, which it counts in ticks of 250 ms. */
const IDLE_PATIENCE_MS = 750;
