import type { Clock, TimerHandle } from '../doors/clock.ts';
import { type ClusterNews, decodeClientAnswer, type RequestOutcome } from '../node/clients/client-answer.ts';
import { type ClientRequest, encodeClientRequest } from '../node/clients/client-request.ts';
import { RenewedMap } from '../node/renewed-map.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import { type Backoff, backoffMs } from '../transport/backoff.ts';
import type { ClientWelcome, Dial, DialledChannel } from '../transport/client-channel.ts';

export interface LinkSettings extends Backoff {
  readonly clock: Clock;
  readonly dial: Dial;
  readonly group: GroupId;
}

/** What a link asks and tells. */
export interface LinkOwner {
  /** Why whoever answers is of no use; null: it is of the cluster that this client knows. */
  doubt(clusterId: ClusterId | null): string | null;
  /** It said something about the cluster, or cannot be asked any more. */
  onNews(): void;
}

/** `lost`: the connection ended first, and the request was carried out or not. */
export type Outcome = RequestOutcome | { readonly kind: 'lost'; readonly why: string };

export interface Asker {
  onOutcome(outcome: Outcome): void;
}

/** The way to one replica. While there is none it dials again, after growing pauses, wherever the replica may be. */
export class ReplicaLink {
  readonly id: NodeId;
  readonly #settings: LinkSettings;
  readonly #owner: LinkOwner;
  /** Where it may be, tried in turn. */
  #addresses: readonly string[] = [];
  #attempts = 0;
  /** Since a connection was made last. */
  #failures = 0;
  #channel: DialledChannel | null = null;
  #messageBytesMax = 0;
  #news: ClusterNews | null = null;
  #timer: TimerHandle | null = null;
  #why = 'it has not answered yet';
  #closed = false;
  #lastRequest = 0;
  readonly #asked = new RenewedMap<number, Asker>();

  constructor(id: NodeId, settings: LinkSettings, owner: LinkOwner) {
    this.id = id;
    this.#settings = settings;
    this.#owner = owner;
  }

  /** What it said last about the cluster; null while it cannot be asked. */
  get news(): ClusterNews | null {
    return this.#news;
  }

  /** Why it cannot be asked. */
  get why(): string {
    return `${this.id} at ${this.#addresses.join(' or ')}: ${this.#why}`;
  }

  /** A connection that stands is kept. */
  reachAt(addresses: readonly string[]): void {
    if (addresses.join(' ') === this.#addresses.join(' ')) return;
    this.#addresses = addresses;
    this.#attempts = 0;
    this.#failures = 0;
    if (this.#channel === null) this.#dial();
  }

  /** Only while there is news. @returns null, or why the request cannot be sent at all. */
  ask(request: ClientRequest, timeoutMs: number, asker: Asker): string | null {
    const id = this.#lastRequest + 1;
    const message = encodeClientRequest({ id, timeoutMs }, request);
    if (message.length > this.#messageBytesMax) {
      return `it has ${message.length} bytes, and ${this.id} takes up to ${this.#messageBytesMax}`;
    }
    this.#lastRequest = id;
    this.#asked.set(id, asker);
    this.#channel?.send(message);
    return null;
  }

  /** Its last word may be the last for ever. */
  expectNews(): void {
    this.#channel?.expectNews?.();
  }

  /** Nobody waits any more for what was asked so far. */
  letGo(why: string): void {
    const waiting = [...this.#asked.values()];
    this.#asked.clear();
    for (const asker of waiting) asker.onOutcome({ kind: 'lost', why });
  }

  /** Its owner hears no more of it. */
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
    const doubt = this.#owner.doubt(clusterId);
    if (doubt !== null) {
      this.#channel?.close(doubt);
      return;
    }
    // Where it was found it is looked for first the next time.
    this.#attempts -= 1;
    this.#messageBytesMax = messageBytesMax;
  }

  #onMessage(message: Uint8Array): void {
    const answer = decodeClientAnswer(message);
    if (answer.kind === 'news') {
      this.#failures = 0;
      this.#news = answer;
      this.#owner.onNews();
      return;
    }
    // Whoever asked may have given up.
    const asker = this.#asked.get(answer.id);
    this.#asked.delete(answer.id);
    asker?.onOutcome(answer);
  }

  #onClosed(reason: string): void {
    this.#channel = null;
    this.#news = null;
    this.#why = reason;
    this.letGo(`the connection to ${this.id} ended: ${reason}`);
    if (this.#closed) return;
    const pauseMs = backoffMs(this.#settings, this.#failures);
    this.#failures += 1;
    this.#timer = this.#settings.clock.setTimer(pauseMs, () => this.#dial());
    this.#owner.onNews();
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#settings.clock.clearTimer(this.#timer);
    this.#timer = null;
  }
}
