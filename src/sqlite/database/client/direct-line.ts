import type { Clock } from '../../../platform/clock.ts';
import type { DialChild, DirectConnection } from '../../../platform/processes.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { AddressOf, DirectTarget } from '../protocol/direct-address.ts';

/** The means by which the client of a replica in the same process reaches its child processes. */
export interface DirectAccess {
  readonly addressOf: AddressOf;
  readonly dial: DialChild;
  /** The client's record of the highest index that its calls have seen. */
  readonly progress: { seenIndex: Index };
}

export interface LineOwner {
  readonly target: DirectTarget;
  onMessage(message: never): void;
  /** Called when the line closes, or could not be opened. No message of that connection follows. */
  onClosed(): void;
}

const REDIAL_MS = 1000;

/**
 * A connection from the application's thread to a child process of its member's replica, which is opened on
 * demand.
 */
export class DirectLine {
  /** The address of the latest connection. */
  address = '';
  readonly #clock: Clock;
  readonly #access: DirectAccess;
  readonly #owner: LineOwner;
  #connection: DirectConnection | null = null;
  #dialsFrom = Number.NEGATIVE_INFINITY;
  /** Counts the calls of `close`, so that the callbacks of an earlier connection do nothing. */
  #generation = 0;

  constructor(clock: Clock, access: DirectAccess, owner: LineOwner) {
    this.#clock = clock;
    this.#access = access;
    this.#owner = owner;
  }

  /** Returns the connection. If there is none, it returns null, and begins to open one for later calls. */
  use(): DirectConnection | null {
    if (this.#connection === null && this.#clock.now() >= this.#dialsFrom) void this.#open();
    return this.#connection;
  }

  close(): void {
    this.#generation += 1;
    this.#dialsFrom = this.#clock.now() + REDIAL_MS;
    this.#connection?.close();
    this.#connection = null;
    this.#owner.onClosed();
  }

  async #open(): Promise<void> {
    const generation = this.#generation;
    const isCurrent = (): boolean => generation === this.#generation;
    this.#dialsFrom = Number.POSITIVE_INFINITY;
    const address = await this.#access.addressOf(this.#owner.target);
    if (!isCurrent()) return;
    if (address === null) return this.close();
    this.address = address;
    this.#connection = this.#access.dial(address, {
      onMessage: (message) => isCurrent() && this.#owner.onMessage(message),
      onClosed: () => isCurrent() && this.close(),
    });
  }
}
