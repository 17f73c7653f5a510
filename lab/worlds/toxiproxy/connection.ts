import type { Socket } from 'node:net';
import { Link } from './link.ts';
import type { Toxic } from './stage.ts';

export type Direction = 'upstream' | 'downstream';

export interface NamedToxic extends Toxic {
  readonly name: string;
  readonly direction: Direction;
}

/**
 * A proxied connection between a client and the upstream server. When one side closes, the other is closed
 * too, after any delay from injected network faults (toxics).
 */
export class Connection {
  readonly #sockets: readonly [Socket, Socket];
  readonly #links: Readonly<Record<Direction, Link>>;

  constructor(client: Socket, server: Socket, toxics: readonly NamedToxic[], random: () => number) {
    this.#sockets = [client, server];
    const link = (direction: Direction, from: Socket, to: Socket): Link =>
      new Link(
        { from, to },
        toxics.filter((toxic) => toxic.direction === direction),
        random,
        (socket) => this.#close(socket),
      );
    this.#links = {
      upstream: link('upstream', client, server),
      downstream: link('downstream', server, client),
    };
  }

  add(toxic: NamedToxic): Promise<void> {
    return this.#links[toxic.direction].add(toxic.name, toxic);
  }

  update(toxic: NamedToxic): Promise<void> {
    return this.#links[toxic.direction].update(toxic.name, toxic);
  }

  remove({ name, direction }: NamedToxic): Promise<void> {
    return this.#links[direction].remove(name);
  }

  get isClosed(): boolean {
    return this.#sockets.every((socket) => socket.closed);
  }

  /** Closes both sockets, discarding any data that injected network faults (toxics) are still delaying. */
  close(): void {
    for (const socket of this.#sockets) this.#close(socket);
  }

  /** Closes a socket. Data already written is still delivered, unless the connection ends with a reset. */
  #close(socket: Socket): void {
    if (this.#links.upstream.resets || this.#links.downstream.resets) socket.resetAndDestroy();
    else socket.destroySoon();
  }
}
