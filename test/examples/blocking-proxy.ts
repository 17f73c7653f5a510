import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/**
 * A TCP proxy to one address. Blocking it resets all connections, so data in flight is lost and no new data
 * gets through.
 */
export class BlockingProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #to: { readonly host: string; readonly port: number };
  #isBlocked = false;

  private constructor(to: string) {
    this.#to = parseAddress(to);
    this.#server = createServer((from) => this.#forward(from));
  }

  static async open(at: string, to: string): Promise<BlockingProxy> {
    const proxy = new BlockingProxy(to);
    const { host, port } = parseAddress(at);
    proxy.#server.listen(port, host);
    await once(proxy.#server, 'listening');
    return proxy;
  }

  block(): void {
    this.#isBlocked = true;
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  unblock(): void {
    this.#isBlocked = false;
  }

  close(): void {
    this.block();
    this.#server.close();
  }

  #forward(from: Socket): void {
    if (this.#isBlocked) {
      from.resetAndDestroy();
      return;
    }
    const to = connect(this.#to);
    for (const [socket, other] of [
      [from, to],
      [to, from],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
      socket.pipe(other);
    }
  }
}

function parseAddress(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
}
