import type { Socket } from 'node:net';
import { formatAddress } from '../address.ts';
import { encodeFrame } from '../frame.ts';
import { encodeRefusal, type Refusal } from '../handshake.ts';
import type { TcpContext } from './context.ts';
import { HandshakeSlots } from './handshake-slots.ts';
import { remoteAddressOf } from './listen.ts';
import { ioTimer } from './liveness/io-timer.ts';

/** The limit on accepted connections that have not finished their handshakes, TLS and Kontiki's own. */
export const PENDING_HANDSHAKES_MAX = 1024;

/**
 * Looks after accepted connections until they have identified themselves: limits their number, and runs the
 * TLS handshake if the endpoint has one.
 */
export class TcpAdmission {
  readonly #context: TcpContext;
  readonly #slots = new HandshakeSlots<Pending>(PENDING_HANDSHAKES_MAX);

  constructor(context: TcpContext) {
    this.#context = context;
  }

  /**
   * @param onReady - Receives the socket on which to run the Kontiki handshake, and must limit its duration.
   *   The connection keeps its slot until it closes or `onWelcomed` is called.
   */
  admit(socket: Socket, onReady: (ready: Socket, onWelcomed: () => void) => void): void {
    const { tls, clock, handshakeTimeoutMs } = this.#context.settings;
    const { host, port } = remoteAddressOf(socket, this.#context.settings);
    let isReported = false;
    const report = (refusal: Refusal | null): void => {
      const isFirst = !isReported;
      isReported = true;
      if (isFirst && refusal !== null)
        this.#context.reportRefusal(null, formatAddress({ host, port }), refusal);
    };
    const timer = ioTimer(clock);
    if (tls !== null)
      timer.start(handshakeTimeoutMs, () =>
        pending.drop({ reason: 'timeout', message: `no TLS handshake within ${handshakeTimeoutMs} ms` }),
      );
    const release = (): void => {
      timer.stop();
      this.#slots.release(pending);
    };
    const pending: Pending = {
      host,
      drop: (refusal) => {
        release();
        socket.destroy();
        report(refusal);
      },
    };
    socket.on('error', () => {}).once('close', release);
    const evicted = this.#slots.take(pending);
    if (tls === null) onReady(socket, release);
    else {
      tls.accept(socket, {
        onReady: (ready) => {
          timer.stop();
          onReady(ready, release);
        },
        // The other side closes the connection once it has read the refusal. If it does not, the timer does.
        onRefused: (message, open, hasHungUp = false) => {
          // A dialler also hangs up during the handshake if its process is being stopped.
          const refusal = {
            reason: 'not-trusted',
            message,
            isTemporary: hasHungUp,
          } as const;
          open?.end(encodeFrame(encodeRefusal(refusal)));
          report(refusal);
        },
      });
    }
    evicted?.drop({
      reason: 'overloaded',
      message: `${PENDING_HANDSHAKES_MAX} handshakes are already in progress`,
    });
  }

  /** Destroys the connections that have not finished their handshakes. */
  close(): void {
    for (const pending of this.#slots.holders()) pending.drop(null);
  }
}

interface Pending {
  readonly host: string;
  /** Destroys the connection, and reports `refusal` unless it is null or another was reported before. */
  drop(refusal: Refusal | null): void;
}
