import type http from 'node:http';
import type net from 'node:net';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { onRequestHeaders } from './private-members.ts';

type Limits = Pick<http.Server, 'requestTimeout' | 'headersTimeout'> & {
  readonly connectionsCheckingInterval?: number;
};

/** The request that a connection is receiving, or has received last. */
interface Progress {
  beganAtMs: number;
  /** Null until the headers are complete. */
  request: http.IncomingMessage | null;
}

/** Applies the `requestTimeout` and `headersTimeout` of one HTTP server in simulated time. Node.js would use the real clock. */
export class RequestTimeouts {
  readonly #clock: Clock;
  readonly #server: Limits;
  readonly #connections = new Map<net.Socket, Progress>();
  #isCheckDue = false;

  constructor({ clock }: SimulatedThread, server: Limits) {
    this.#clock = clock;
    this.#server = server;
  }

  /** Returns the function to call before the socket gets each chunk. */
  watch(socket: net.Socket): () => void {
    const progress: Progress = { beganAtMs: this.#clock.now(), request: null };
    this.#connections.set(socket, progress);
    socket.once('close', () => this.#connections.delete(socket));
    onRequestHeaders(socket, (request) => {
      progress.request = request;
      // The connection now speaks another protocol.
      if (request.method === 'CONNECT' || request.headers.upgrade !== undefined)
        this.#connections.delete(socket);
    });
    this.#scheduleCheck();
    return () => {
      if (progress.request?.complete)
        Object.assign(progress, { beganAtMs: this.#clock.now(), request: null });
    };
  }

  #scheduleCheck(): void {
    if (this.#isCheckDue || this.#connections.size === 0) return;
    this.#isCheckDue = true;
    this.#clock.setTimer(this.#server.connectionsCheckingInterval || 30_000, () => {
      this.#isCheckDue = false;
      for (const [socket, progress] of this.#connections)
        if (this.#hasExpired(progress)) this.#expire(socket);
      this.#scheduleCheck();
    });
  }

  #hasExpired({ beganAtMs, request }: Progress): boolean {
    const { requestTimeout, headersTimeout } = this.#server;
    const limits = request === null ? [requestTimeout, headersTimeout] : [requestTimeout];
    return !request?.complete && limits.some((ms) => ms > 0 && this.#clock.now() - beganAtMs > ms);
  }

  /** Node's listener emits `clientError`, or else answers with the status 408. */
  #expire(socket: net.Socket): void {
    this.#connections.delete(socket);
    socket.emit('error', Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }));
  }
}
