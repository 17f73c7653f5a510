import type { DialChild, DirectConnection } from '../../../platform/processes.ts';
import type { SqlQuery } from '../protocol/protocol.ts';
import type { ClusterLink } from './cluster-link.ts';

export interface LineOwner {
  /** The query with which the replica gives the address of the process. */
  readonly query: SqlQuery;
  onMessage(message: never): void;
  /** Called when the line closes, or could not be opened. No message of that connection follows. */
  onClosed(): void;
}

const REDIAL_MS = 1000;

/** A connection from the application's thread to a child process of its member's replica, which is opened on demand. */
export class DirectLine {
  /** The address of the latest connection. */
  address = '';
  readonly #link: ClusterLink;
  readonly #dial: DialChild;
  readonly #owner: LineOwner;
  #connection: DirectConnection | null = null;
  #dialsFrom = Number.NEGATIVE_INFINITY;
  /** Counts the calls of `close`, so that the callbacks of an earlier connection do nothing. */
  #generation = 0;

  constructor(link: ClusterLink, dial: DialChild, owner: LineOwner) {
    this.#link = link;
    this.#dial = dial;
    this.#owner = owner;
  }

  /** Returns the connection. If there is none, it returns null, and begins to open one for later calls. */
  use(): DirectConnection | null {
    if (this.#connection === null && this.#link.clock.now() >= this.#dialsFrom) void this.#open();
    return this.#connection;
  }

  close(): void {
    this.#generation += 1;
    this.#dialsFrom = this.#link.clock.now() + REDIAL_MS;
    this.#connection?.close();
    this.#connection = null;
    this.#owner.onClosed();
  }

  async #open(): Promise<void> {
    const generation = this.#generation;
    const isCurrent = (): boolean => generation === this.#generation;
    this.#dialsFrom = Number.POSITIVE_INFINITY;
    // The call that caused this one meets the same error, and reports it.
    const address = await this.#link
      .read<string | null>(this.#owner.query, { consistency: 'local' })
      .catch(() => null);
    if (!isCurrent()) return;
    if (address === null) return this.close();
    this.address = address;
    this.#connection = this.#dial(address, {
      onMessage: (message) => isCurrent() && this.#owner.onMessage(message),
      onClosed: () => isCurrent() && this.close(),
    });
  }
}
