import {
  decodeClientAnswer,
  type RequestOutcome,
  type TopologyUpdate,
} from '../common/client-protocol/client-answer.ts';
import { type ClientRequest, encodeClientRequest } from '../common/client-protocol/client-request.ts';
import { RenewedMap } from '../common/collections/renewed-map.ts';
import type { Clock, TimerHandle } from '../platform/clock.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import { type Backoff, backoffMs } from '../transport/backoff.ts';
import type { ClientWelcome, Dial, DialledChannel } from '../transport/client-channel.ts';

export interface LinkSettings extends Backoff {
  readonly clock: Clock;
  readonly dial: Dial;
  readonly group: GroupId;
}

/**
 * The callbacks through which a client's connection to one replica (`ReplicaLink`) reports to the
 * `ClusterView` that owns it.
 */
export interface LinkOwner {
  /** Returns why the connected replica must not be used, or null if it belongs to this client's cluster. */
  checkClusterId(clusterId: ClusterId | null): string | null;
  /** Called when the replica reports its view of the leader and members, or the connection closes. */
  onTopologyUpdate(): void;
}

/**
 * The outcome of sending a request to a replica once. `lost` means that no answer will arrive, and the
 * request may or may not have been executed.
 */
export type Outcome = RequestOutcome | { readonly kind: 'lost'; readonly why: string };

export interface ResponseHandler {
  onOutcome(outcome: Outcome): void;
}

/**
 * A client's connection to one replica. While disconnected, it reconnects with backoff, trying each known
 * address of the replica.
 */
export class ReplicaLink {
  readonly id: NodeId;
  readonly #settings: LinkSettings;
  readonly #owner: LinkOwner;
  /** The known addresses of the replica, tried in rotation. */
  #addresses: readonly string[] = [];
  #attempts = 0;
  /** The number of connection failures since the replica was last reached. */
  #failures = 0;
  #channel: DialledChannel | null = null;
  #messageBytesMax = 0;
  #topology: TopologyUpdate | null = null;
  #timer: TimerHandle | null = null;
  #disconnectReason = 'no answer yet';
  #closed = false;
  #lastRequest = 0;
  readonly #handlers = new RenewedMap<number, ResponseHandler>();

  constructor(id: NodeId, settings: LinkSettings, owner: LinkOwner) {
    this.id = id;
    this.#settings = settings;
    this.#owner = owner;
  }

  /** The replica's latest report of the leader and members, or null while the link is not connected. */
  get topology(): TopologyUpdate | null {
    return this.#topology;
  }

  /** Describes why the replica is unreachable, for error messages. */
  get why(): string {
    return `${this.id} at ${this.#addresses.join(' or ')}: ${this.#disconnectReason}`;
  }

  /** Sets the addresses to dial. An existing connection is kept. */
  setAddresses(addresses: readonly string[]): void {
    if (addresses.join(' ') === this.#addresses.join(' ')) return;
    this.#addresses = addresses;
    this.#attempts = 0;
    this.#failures = 0;
    if (this.#channel === null) this.#dial();
  }

  /**
   * Sends a request. Call this only while the link is connected, that is, while `topology` is not null.
   *
   * @returns null on success, or an explanation if the request is too large to send.
   */
  send(request: ClientRequest, timeoutMs: number, handler: ResponseHandler): string | null {
    const id = this.#lastRequest + 1;
    const message = encodeClientRequest({ id, timeoutMs }, request);
    if (message.length > this.#messageBytesMax) {
      return `it has ${message.length} bytes, but ${this.id} accepts at most ${this.#messageBytesMax}`;
    }
    this.#lastRequest = id;
    this.#handlers.set(id, handler);
    this.#channel?.send(message);
    return null;
  }

  /**
   * Asks the connection to check that the replica is still alive, although no request is being sent. The
   * client is waiting to hear of a new leader, and would wait forever on a connection that died without being
   * closed.
   */
  expectNews(): void {
    this.#channel?.expectNews?.();
  }

  /** Stops waiting for all outstanding requests, and reports each of them as lost. */
  abandonRequests(why: string): void {
    const waiting = [...this.#handlers.values()];
    this.#handlers.clear();
    for (const handler of waiting) handler.onOutcome({ kind: 'lost', why });
  }

  /**
   * Closes the connection to the replica and stops reconnecting. No `LinkOwner` callback is called
   * afterwards.
   */
  close(): void {
    this.#closed = true;
    this.#clearTimer();
    this.#channel?.close('closed by the client');
  }

  #dial(): void {
    this.#clearTimer();
    const address = this.#addresses[this.#attempts % this.#addresses.length];
    if (address === undefined) return;
    this.#attempts += 1;
    const { dial, group } = this.#settings;
    this.#channel = dial(
      { id: this.id, address },
      { group },
      {
        opened: (welcome) => this.#onOpened(welcome),
        receive: (message) => this.#onMessage(message),
        closed: (reason) => this.#onClosed(reason),
      },
    );
  }

  #onOpened({ clusterId, messageBytesMax }: ClientWelcome): void {
    const problem = this.#owner.checkClusterId(clusterId);
    if (problem !== null) {
      this.#channel?.close(problem);
      return;
    }
    // The attempt count selects the address to dial. Undo its increment, so that the next reconnect starts
    // with the address that just worked.
    this.#attempts -= 1;
    this.#messageBytesMax = messageBytesMax;
  }

  #onMessage(message: Uint8Array): void {
    const answer = decodeClientAnswer(message);
    if (answer.kind === 'news') {
      this.#failures = 0;
      this.#topology = answer;
      this.#owner.onTopologyUpdate();
      return;
    }
    // A late answer finds no handler, and is ignored, if the client has already given up its request as lost.
    const handler = this.#handlers.get(answer.id);
    this.#handlers.delete(answer.id);
    handler?.onOutcome(answer);
  }

  #onClosed(reason: string): void {
    this.#channel = null;
    this.#topology = null;
    this.#disconnectReason = reason;
    this.abandonRequests(`the connection to ${this.id} ended: ${reason}`);
    if (this.#closed) return;
    const pauseMs = backoffMs(this.#settings, this.#failures);
    this.#failures += 1;
    this.#timer = this.#settings.clock.setTimer(pauseMs, () => this.#dial());
    this.#owner.onTopologyUpdate();
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#settings.clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}
