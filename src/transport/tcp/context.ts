import type { GroupId, NodeId } from '../../raft/identity.ts';
import type { Envelope } from '../../raft/message.ts';
import { formatAddress } from '../address.ts';
import type { AcceptClient } from '../client-channel.ts';
import type { LocalEndpoint, TransportEvent, TransportIdentity } from '../contract.ts';
import { type Counters, countRefusal } from '../counters.ts';
import { encodeFrame } from '../frame.ts';
import type { Refusal } from '../handshake.ts';
import type { ElectionTimeouts } from '../node-hooks.ts';
import type { TcpSettings } from '../tcp-settings.ts';
import { ClientRoom } from './client-room.ts';
import { ConnectedCallers } from './connected-callers.ts';
import { EventThrottle } from './event-throttle.ts';
import { TemporaryRefusals } from './temporary-refusals.ts';

/** The state shared by all connections of one TCP endpoint. */
export class TcpContext {
  readonly settings: TcpSettings;
  readonly counters: Counters;
  /** For each Raft group that serves clients, the callback that takes over a new client connection. */
  readonly servedGroups: ReadonlyMap<GroupId, AcceptClient>;
  readonly callers: ConnectedCallers;
  readonly room: ClientRoom;
  /** The current local identity, which is sent in handshakes. */
  identity: TransportIdentity;
  readonly #local: LocalEndpoint & ElectionTimeouts;
  readonly #throttle: EventThrottle;
  readonly #temporary: TemporaryRefusals;

  constructor(
    settings: TcpSettings,
    counters: Counters,
    local: LocalEndpoint,
    servedGroups: ReadonlyMap<GroupId, AcceptClient>,
  ) {
    this.settings = settings;
    this.counters = counters;
    this.servedGroups = servedGroups;
    this.identity = local.identity;
    this.room = new ClientRoom(settings.clientConnectionsMax, settings.heap);
    this.#local = local;
    this.#throttle = new EventThrottle(settings.clock);
    this.#temporary = new TemporaryRefusals(settings.clock);
    this.callers = new ConnectedCallers(settings.revocations, settings.clock, (message) =>
      this.emit({
        kind: 'certificate',
        peer: null,
        address: formatAddress(settings.listen),
        reason: 'revoked-list',
        message,
      }),
    );
  }

  receive(envelope: Envelope): void {
    this.#local.receive(envelope);
  }

  peerLost(peer: NodeId): void {
    this.#local.peerLost?.(peer);
  }

  electionTimeoutMinMs(peer: NodeId): number {
    return this.#local.electionTimeoutMinMs?.(peer) ?? 0;
  }

  mayServeLater(group: GroupId): boolean {
    return this.#local.mayServeLater?.(group) ?? true;
  }

  /** Emits an event, unless the same event was emitted recently. */
  emit(event: TransportEvent): void {
    if (this.#throttle.shouldEmit(event)) this.#local.observe(event);
  }

  /** Counts and reports a connection from `address` that this endpoint refused. */
  reportRefusal(peer: NodeId | null, address: string, refusal: Refusal): void {
    countRefusal(this.counters, refusal.reason);
    this.emitRefusal(peer, address, refusal);
  }

  /** Reports a refusal by either side. */
  emitRefusal(peer: NodeId | null, address: string, { reason, message, isTemporary }: Refusal): void {
    const event = { kind: 'refused', peer, address, reason, message } as const;
    const mayPass = isTemporary === true || reason === 'timeout' || reason === 'overloaded';
    // The key omits the address, so that a refusal also lasts if it meets one short-lived client after another.
    const isPassing = mayPass && this.#temporary.record(`${peer} ${reason} ${message}`);
    this.emit(isPassing ? { ...event, isTemporary: true } : event);
  }

  /**
   * Records a successful handshake with `peer`, whichever side dialled, so that the next failure for that
   * peer is reported and not suppressed as a repeat.
   */
  noteHandshake(peer: NodeId): void {
    this.#throttle.reset(peer);
  }
}

/** An empty frame, used as both the keep-alive ping and its reply. */
export const keepAliveFrame: Uint8Array = encodeFrame(new Uint8Array(0));
