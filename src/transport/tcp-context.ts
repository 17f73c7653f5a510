import type { GroupId, NodeId } from '../raft/identity.ts';
import type { Envelope } from '../raft/message.ts';
import type { AcceptClient } from './client-channel.ts';
import type { LocalEndpoint, TransportEvent, TransportIdentity } from './contract.ts';
import type { Counters } from './counters.ts';
import { encodeFrame } from './frame.ts';
import { News } from './news.ts';
import type { TcpSettings } from './tcp-settings.ts';

/** The state shared by all connections of one TCP endpoint. */
export class TcpContext {
  readonly settings: TcpSettings;
  readonly counters: Counters;
  /** The callback that accepts clients, for each group that serves them. */
  readonly servedGroups: ReadonlyMap<GroupId, AcceptClient>;
  /** The current local identity, which is sent in handshakes. */
  identity: TransportIdentity;
  readonly #local: LocalEndpoint;
  readonly #news: News;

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
    this.#local = local;
    this.#news = new News(settings.clock);
  }

  receive(envelope: Envelope): void {
    this.#local.receive(envelope);
  }

  /** Emits an event, unless the same event was emitted recently. */
  tell(event: TransportEvent): void {
    if (this.#news.isNews(event)) this.#local.observe(event);
  }

  /** Records a successful handshake with `peer`, in either direction. */
  welcomed(peer: NodeId): void {
    this.#news.forget(peer);
  }
}

/** An empty frame, used as both the keep-alive ping and its reply. */
export const lifeFrame: Uint8Array = encodeFrame(new Uint8Array(0));
