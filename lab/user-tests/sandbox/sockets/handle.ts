import { AsyncLocalStorage } from 'node:async_hooks';
import type net from 'node:net';
import { Timer } from '../../../../src/platform/timer.ts';
import type { SocketHandle } from './private-members.ts';
import type { Address, Connection, Owner } from './route.ts';
import { systemError } from './system-error.ts';

/** Takes the place of the native handle of one `net.Socket`, and passes its work to a wire. */
export class Handle implements SocketHandle {
  /** Undefined until a server has made the socket, which it does not for a connection that it drops. */
  socket: net.Socket | undefined;
  /** Called before the socket gets each chunk. */
  beforeData: (() => void) | undefined;
  reading = false;
  bytesRead = 0;
  bytesWritten = 0;
  readonly #owner: Owner;
  readonly #connection: Connection;
  #isClosed = false;
  /** The callback of the write that the kernel has not taken completely. */
  #onSent: ((error?: Error) => void) | undefined;

  constructor(owner: Owner, connection: Connection, socket?: net.Socket) {
    this.#owner = owner;
    this.#connection = connection;
    this.socket = socket;
    const inContext = AsyncLocalStorage.snapshot();
    const on = <Value>(
      event: 'connect' | 'data' | 'end' | 'error',
      react: (socket: net.Socket, value: Value) => void,
    ): unknown =>
      connection.wire.on(event, (value: Value) => {
        if (this.#isClosed || this.socket === undefined) return;
        idleTimers.get(this.socket)?.restart();
        inContext(react, this.socket, value);
      });
    on('connect', (socket) => {
      Object.assign(socket, { connecting: false }).emit('connect');
      socket.emit('ready');
      if (!socket.isPaused()) socket.read(0);
    });
    on<Buffer>('data', (socket, chunk) => {
      this.bytesRead += chunk.length;
      this.beforeData?.();
      if (!socket.push(chunk)) this.readStop();
    });
    on('end', (socket) => {
      socket.push(null);
      socket.read(0);
    });
    on<{ code: string }>('error', (socket, { code }) => {
      const isOfConnect = socket.connecting || code === 'ECONNREFUSED';
      socket.destroy(
        isOfConnect ? systemError(code, 'connect', connection.remote) : systemError(code, 'read'),
      );
    });
  }

  write(bytes: Buffer, done: (error?: Error) => void): void {
    this.bytesWritten += bytes.length;
    idleTimers.get(this.socket as net.Socket)?.restart();
    this.#onSent = done;
    if (bytes.length === 0) this.#endWrite();
    else this.#connection.wire.write(bytes, () => this.#endWrite());
  }

  readStart(): number {
    this.#connection.wire.resume();
    return 0;
  }

  readStop(): number {
    this.reading = false;
    this.#connection.wire.pause();
    return 0;
  }

  shutdown(): number {
    this.#connection.wire.end();
    return 1;
  }

  reset(): void {
    this.#connection.wire.reset();
  }

  close(onClosed?: () => void): void {
    const { thread } = this.#owner;
    this.#isClosed = true;
    if (this.socket !== undefined) idleTimers.get(this.socket)?.stop();
    this.#connection.wire.destroy();
    const finish = (): void => {
      if (this.#onSent !== undefined) this.#endWrite(systemError('ECANCELED', 'write'));
      onClosed?.();
    };
    thread.schedule(0, `${thread.name} closes a socket`, 'input', AsyncLocalStorage.bind(finish));
  }

  getpeername(out: object): number {
    return describeAddress(out, this.#connection.remote);
  }

  getsockname(out: object): number {
    return describeAddress(out, this.#connection.local);
  }

  getAsyncId(): number {
    return 0;
  }

  #endWrite(error?: Error): void {
    const done = this.#onSent;
    this.#onSent = undefined;
    done?.(error);
  }
}

/** Fills `out` as a native handle does, and returns the status of success. */
export function describeAddress(out: object, { host, port }: Address): number {
  Object.assign(out, { address: host, family: 'IPv4', port });
  return 0;
}

const idleTimers = new WeakMap<net.Socket, { restart(): void; stop(): void }>();

/** Does the work of `socket.setTimeout`, whose own timer is a real one. */
export function setIdleTimeout({ thread }: Owner, socket: net.Socket, ms: number): void {
  idleTimers.get(socket)?.stop();
  idleTimers.delete(socket);
  Object.assign(socket, { timeout: ms });
  if (!(ms > 0 && ms < Infinity)) return;
  const timer = new Timer(thread.clock);
  const fire = AsyncLocalStorage.bind(() => void (socket.destroyed || socket.emit('timeout')));
  const restart = (): void => timer.start(ms, fire);
  idleTimers.set(socket, { restart, stop: () => timer.stop() });
  restart();
}
