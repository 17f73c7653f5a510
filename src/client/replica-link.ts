import {
  decodeClientAnswer,
  failed,
  type RequestOutcome,
  type TopologyUpdate,
} from '../common/client-protocol/client-answer.ts';
import {
  type ClientRequest,
  encodeClientRequest,
  type StreamRequest,
} from '../common/client-protocol/client-request.ts';
import type { AddressedShipment } from '../common/client-protocol/event-message.ts';
import { NO_NOTICE, type Notice } from '../common/client-protocol/notice.ts';
import { RenewedMap } from '../common/collections/renewed-map.ts';
import { ReadFailed } from '../common/errors.ts';
import { backoffMs } from '../platform/backoff.ts';
import type { Clock } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import { Timer } from '../platform/timer.ts';
import type { ClusterId, GroupId, NodeId } from '../raft/identity.ts';
import type { Index } from '../raft/log/entry.ts';
import type { ClientRefusal, ClientWelcome, Dial, DialledChannel } from '../transport/client-channel.ts';
import { AddressHistory } from './address-history.ts';
import type { Refusal } from './obstacle.ts';

export interface LinkSettings {
  readonly reconnectFromMs: number;
  readonly reconnectToMs: number;
  readonly random: Random;
  readonly clock: Clock;
  readonly dial: Dial;
  readonly group: GroupId;
}

/**
 * The callbacks through which a client's connection to one replica (`ReplicaLink`) reports to the
 * `ClusterView` that owns it.
 */
export interface LinkOwner {
  /**
   * The highest applied index in any answer from the client's cluster. Links raise it, and send it with every
   * read, so that a `local` read never sees an earlier state than a call that finished before it.
   */
  readonly progress: { seenIndex: Index };
  /** Called when the replica reports the leader, the members or whether it is stuck, or the connection falls silent, recovers or closes. */
  onTopologyUpdate(): void;
  /** Called with the id of the replica that has accepted the connection. */
  onWelcome?(id: NodeId): void;
}

/**
 * The outcome of sending a request to a replica once. `lost` means that no answer will arrive, and the
 * request may or may not have been executed.
 */
export type Outcome = RequestOutcome | { readonly kind: 'lost'; readonly why: string };

export interface ResponseHandler {
  /** Whether the request is a long query, which is not reported as lost while the replica may be running it. */
  readonly isLong?: boolean;
  readonly isHighPriority?: boolean;
  /** True for a watch, which stays registered until it is cancelled or lost. */
  readonly takesSeveralOutcomes?: boolean;
  onOutcome(outcome: Outcome): void;
  /** Present if the request can be cancelled. */
  onSent?(link: ReplicaLink, id: number): void;
  /** Present for a command. Returns the handler for an answer that arrives after the request was reported as lost. */
  awaitLateAnswer?(): ResponseHandler;
  /** Present for a subscription. */
  onShipment?(shipment: AddressedShipment): void;
}

/** A long query whose connection has ended. */
interface Orphan {
  readonly handler: ResponseHandler;
  readonly address: string;
  readonly why: string;
}

/**
 * A client's connection to one replica. While disconnected, it reconnects with backoff, trying each known
 * address of the replica.
 */
export class ReplicaLink {
  /** Empty for a link that only finds out which replica is at an address. */
  readonly id: NodeId;
  /** Set by the owner once it has accepted the connected replica as one of the client's cluster. */
  isAdmitted = false;
  /** Whether the replica has stopped answering, although the connection is still open. */
  isSilent = false;
  /** The latest notice from the connected replica. */
  notice: Notice = NO_NOTICE;
  readonly #settings: LinkSettings;
  readonly #owner: LinkOwner;
  readonly #history = new AddressHistory();
  /** The address of the current connection, or of the latest attempt. */
  #address = '';
  #hasFailed = false;
  /** The number of connection failures since the replica was last reached. */
  #failures = 0;
  #channel: DialledChannel | null = null;
  #welcome: ClientWelcome | null = null;
  #report: TopologyUpdate | null = null;
  #dialledAt = 0;
  /** The cluster of a replica that the owner has rejected, while its connection is being closed. */
  #rejected: ClusterId | null = null;
  readonly #timer: Timer;
  #timerDueAt = 0;
  #disconnectReason = 'no answer yet';
  #closed = false;
  #lastRequest = 0;
  readonly #handlers = new RenewedMap<number, ResponseHandler>();
  #orphans: Orphan[] = [];
  /** When the latest message arrived. It is kept only if the replica has long queries. */
  #receivedAt = 0;

  constructor(id: NodeId, settings: LinkSettings, owner: LinkOwner) {
    this.id = id;
    this.#settings = settings;
    this.#timer = new Timer(settings.clock);
    this.#owner = owner;
  }

  /** The replica's latest report of the leader and members, or null while the link is not connected. */
  get report(): TopologyUpdate | null {
    return this.#report;
  }

  /** Like `report`, but also null unless the replica is admitted, and may therefore be sent requests. */
  get topology(): TopologyUpdate | null {
    return this.isAdmitted ? this.#report : null;
  }

  /** The cluster of the connected replica, or null if the replica has not named one. */
  get clusterId(): ClusterId | null {
    return this.#report?.clusterId ?? null;
  }

  /** The refusal that keeps the client from this replica, or null if another attempt may succeed. */
  get refusal(): Refusal | null {
    return this.#report === null ? this.#history.refusal : null;
  }

  /** True until the first connection attempt has failed or the replica has sent a report. */
  get isUnheard(): boolean {
    return this.#report === null && !this.#hasFailed;
  }

  get address(): string {
    return this.#address;
  }

  get hasJustAnswered(): boolean {
    return this.#settings.clock.now() - this.#receivedAt <= JUST_ANSWERED_MS;
  }

  /** The id of the oldest request that has no answer yet, or null if there is none. */
  get oldestRequest(): number | null {
    for (const [id] of this.#handlers) return id;
    return null;
  }

  /** Describes why the replica is unreachable, for error messages. */
  get why(): string {
    const state = this.#report === null ? this.#disconnectReason : 'not known to belong to a cluster yet';
    return `${this.id || 'the member'} at ${this.#history.addresses.join(' or ')}: ${state}`;
  }

  /** Sets the addresses to dial. An existing connection is kept. */
  setAddresses(addresses: readonly string[]): void {
    if (this.#history.replace(addresses)) this.reconnect();
  }

  /** Forgets earlier failures, and dials immediately unless there is a connection. */
  reconnect(): void {
    this.#failures = 0;
    this.#history.forgetFailures();
    if (this.#channel === null) this.#dial();
  }

  /** Shortens the wait for the next connection attempt, because a call needs to know whether it is refused. */
  recheck(): void {
    if (!this.#timer.isRunning) return;
    const pauseMs = Math.max(1, this.#dialledAt + RECHECK_INTERVAL_MS - this.#settings.clock.now());
    if (this.#settings.clock.now() + pauseMs < this.#timerDueAt - 1) this.#dialAfter(pauseMs);
  }

  /** Disconnects from a replica that belongs to another cluster. The link keeps reconnecting. */
  reject(clusterId: ClusterId, why: string): void {
    this.isAdmitted = false;
    this.#report = null;
    this.#rejected = clusterId;
    this.#channel?.close(why);
  }

  /** Marks the connected replica as usable. */
  admit(): void {
    if (this.isAdmitted) return;
    this.isAdmitted = true;
    this.#failures = 0;
    this.#history.onReached(this.#address);
  }

  /**
   * Sends a request. Call this only while the link is connected, that is, while `topology` is not null.
   *
   * @returns null on success, or an explanation if the request is too large to send.
   */
  send(request: ClientRequest, timeoutMs: number, handler: ResponseHandler): string | null {
    const id = this.#lastRequest + 1;
    const appliedIndexMin = this.#owner.progress.seenIndex;
    const { isHighPriority } = handler;
    const message = encodeClientRequest({ id, timeoutMs, appliedIndexMin, isHighPriority }, request);
    const bytesMax = this.#welcome?.messageBytesMax ?? 0;
    if (message.length > bytesMax) {
      return `it has ${message.length} bytes, but ${this.id} accepts at most ${bytesMax}`;
    }
    this.#lastRequest = id;
    this.#handlers.set(id, handler);
    handler.onSent?.(this, id);
    this.#channel?.send(message);
    return null;
  }

  /** Ends a read, subscription or watch, if it is still outstanding. Its handler is not called again. */
  cancel(id: number): void {
    if (this.#handlers.delete(id)) this.#notify(id, { kind: 'cancel' });
  }

  /** Lets the replica send more events for a subscription, or one more result for a watch. */
  grant(id: number, credit: number): void {
    this.#notify(id, { kind: 'credit', credit });
  }

  #notify(id: number, request: StreamRequest): void {
    this.#channel?.send(encodeClientRequest({ id, timeoutMs: 1 }, request));
  }

  /**
   * Asks the connection to check that the replica is still alive, although no request is being sent. The
   * client is waiting to hear of a new leader, and would wait forever on a connection that died without being
   * closed.
   */
  expectNews(): void {
    this.#channel?.expectNews?.();
  }

  /**
   * Stops waiting for all outstanding requests, and reports each of them as lost. A long query is only withdrawn,
   * and the replica's answer then shows whether it had started.
   *
   * @param takesLateAnswers - Whether commands still get their answers, until the next call of this method.
   */
  abandonRequests(why: string, takesLateAnswers = false): void {
    const lost: ResponseHandler[] = [];
    for (const [id, handler] of [...this.#handlers]) {
      if (handler.onSent) this.#notify(id, { kind: handler.isLong ? 'withdraw' : 'cancel' });
      if (handler.isLong) continue;
      this.#handlers.delete(id);
      if (takesLateAnswers && handler.awaitLateAnswer) this.#handlers.set(id, handler.awaitLateAnswer());
      lost.push(handler);
    }
    for (const handler of lost) handler.onOutcome({ kind: 'lost', why });
  }

  /**
   * Closes the connection to the replica and stops reconnecting. No `LinkOwner` callback is called
   * afterwards.
   */
  close(): void {
    this.#closed = true;
    this.#timer.stop();
    this.#channel?.close('closed by the client');
    // The client is closing, or the replica is no longer a member.
    this.#releaseOrphans(() => true);
  }

  #dial(): void {
    this.#timer.stop();
    const address = this.#history.next();
    if (address === undefined) return;
    this.#address = address;
    this.#dialledAt = this.#settings.clock.now();
    const { dial, group } = this.#settings;
    let refusal: ClientRefusal | null = null;
    let isAbsent = false;
    this.#channel = dial(
      { id: this.id, address },
      { group },
      {
        opened: (welcome) => {
          this.#welcome = welcome;
          this.#onResponsive();
          this.#owner.onWelcome?.(welcome.id);
        },
        receive: (message) => this.#onMessage(message),
        refused: (reason) => {
          refusal = reason;
        },
        silent: (isSilent) => {
          this.isSilent = isSilent;
          this.#owner.onTopologyUpdate();
        },
        absent: () => {
          isAbsent = true;
        },
        closed: (reason) => this.#onClosed(reason, refusal, isAbsent),
      },
    );
  }

  #onMessage(message: Uint8Array): void {
    if (this.#rejected !== null) return;
    const answer = decodeClientAnswer(message);
    if (answer.kind === 'notice') this.#onNotice(answer.notice);
    if (this.notice.longQueries !== 'none') this.#receivedAt = this.#settings.clock.now();
    if (answer.kind === 'notice') return;
    if (answer.kind === 'news') {
      this.#report = answer;
      this.#owner.onTopologyUpdate();
      return;
    }
    if (answer.kind === 'events') {
      for (const shipment of answer.shipments) {
        const subscription = this.#handlers.get(shipment.id);
        if (subscription === undefined) continue;
        this.#owner.progress.seenIndex = Math.max(this.#owner.progress.seenIndex, answer.appliedIndex);
        subscription.onShipment?.(shipment);
      }
      return;
    }
    // A late answer finds no handler, and is ignored, if the client has already given up its request as lost.
    const handler = this.#handlers.get(answer.id);
    if (handler === undefined) return;
    if (handler.takesSeveralOutcomes !== true) this.#handlers.delete(answer.id);
    const { appliedIndex } = answer;
    if (appliedIndex > this.#owner.progress.seenIndex) this.#owner.progress.seenIndex = appliedIndex;
    handler.onOutcome(answer);
  }

  #onNotice(notice: Notice): void {
    const hasChanged = notice.isStuck !== this.notice.isStuck;
    this.notice = notice;
    if (hasChanged && this.#report !== null) this.#owner.onTopologyUpdate();
  }

  #onClosed(reason: string, refusal: ClientRefusal | null, isAbsent: boolean): void {
    const why = `the connection to ${this.id} ended: ${reason}`;
    this.#keepLongQueries(why, isAbsent);
    this.notice = NO_NOTICE;
    this.#channel = null;
    this.#welcome = null;
    this.#report = null;
    this.isAdmitted = false;
    this.isSilent = false;
    this.#hasFailed = true;
    this.#disconnectReason = reason;
    this.#history.onFailed(this.#address, reason, this.#refusalOf(refusal));
    this.#rejected = null;
    this.abandonRequests(why);
    if (this.#closed) return;
    const { reconnectFromMs: fromMs, reconnectToMs: toMs, random } = this.#settings;
    this.#dialAfter(backoffMs({ fromMs, toMs }, this.#failures, random));
    // Backing off would make it take too long to tell a load balancer from a wrong address.
    if (refusal !== 'other-receiver' || !this.#history.mayBeBalanced) this.#failures += 1;
    this.#owner.onTopologyUpdate();
  }

  /**
   * The end of a connection does not show that the replica is gone: a proxy may have cut it, or the client may have
   * given up on a replica that its own query has blocked. A proxy also accepts and cuts the connections that follow.
   */
  #keepLongQueries(why: string, isAbsent: boolean): void {
    if (isAbsent) this.#releaseOrphans(({ address }) => address === this.#address);
    for (const [id, handler] of [...this.#handlers]) {
      if (!handler.isLong) continue;
      this.#handlers.delete(id);
      this.#orphans.push({ handler, address: this.#address, why });
    }
  }

  /**
   * The replica has accepted a new connection, so no query is blocking it. A query that may have kept it silent
   * would do that to the next replica, and would lose its connection and its answer again.
   */
  #onResponsive(): void {
    this.#releaseOrphans(() => this.#settings.clock.now() - this.#receivedAt < SILENCE_MS);
    for (const { handler, why } of this.#orphans.splice(0)) {
      const message = `the query was not resent, because it may be what kept its replica silent: ${why}`;
      handler.onOutcome(failed(new ReadFailed(message, { reason: 'connection-lost' })));
    }
  }

  #releaseOrphans(mayResend: (orphan: Orphan) => boolean): void {
    const released = this.#orphans.filter(mayResend);
    this.#orphans = this.#orphans.filter((orphan) => !mayResend(orphan));
    for (const { handler, why } of released) handler.onOutcome({ kind: 'lost', why });
  }

  #refusalOf(reason: ClientRefusal | null): Refusal | null {
    const dialledAt = this.#dialledAt;
    if (this.#rejected !== null) return { reason: 'cluster-changed', clusterId: this.#rejected, dialledAt };
    return reason === null ? null : { reason, dialledAt };
  }

  #dialAfter(pauseMs: number): void {
    this.#timerDueAt = this.#settings.clock.now() + pauseMs;
    this.#timer.start(pauseMs, () => this.#dial());
  }
}

/** The shortest interval at which waiting calls make a link dial a replica that refuses the client. */
const RECHECK_INTERVAL_MS = 500;
/** A busy client hears from its replica more often than this, and so needs no extra round trip for a long query. */
export const JUST_ANSWERED_MS = 10;
/** A replica that has sent nothing for this long may have been blocked by a long query. */
const SILENCE_MS = 1000;
