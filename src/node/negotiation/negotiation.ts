import type { VersionRange } from '../../common/status/node-status.ts';
import { envelopeOf } from '../../raft/context.ts';
import { type MemberId, type ReplicaId, sameMember } from '../../raft/identity.ts';
import type { Envelope, Message } from '../../raft/message.ts';
import { bootOf } from '../../raft/replication/boots.ts';
import type { RaftState } from '../../raft/state.ts';
import type { BootService } from '../base/service.ts';
import { extensionIn, wrapExtension } from './extension-message.ts';
import { encodeFeatureReport, type Features, parseFeatureReport } from './feature-report.ts';

/** The features and versions that one boot of a peer reported. */
export interface PeerReport {
  readonly from: ReplicaId;
  readonly features: Features;
  /** The round of the query that the peer answered. See `Negotiation.beginRound`. */
  readonly round: number;
}

/** Handles the body of an extension message. The body comes from a peer, so the handler must validate it. */
export type TopicHandler = (from: ReplicaId, body: Uint8Array) => void;

const QUERY = 'features?';
const REPORT = 'features';
const FIRST_VERSION: VersionRange = { min: 1, max: 1 };
/** More than any cluster has members and newcomers. The oldest report is evicted, and can be requested again. */
const REPORTS_MAX = 256;

/**
 * Finds out which features each peer supports, and exchanges the messages that have a topic instead of
 * a wire code (see `ExtensionMessage`). It lives for one boot, and works over any transport.
 *
 * A report is valid for one boot of the peer, because an upgrade or a rollback needs a restart. A peer that has not
 * reported must be treated as one that supports nothing.
 *
 * Nothing here sets a timer, sends unasked or involves the Raft core, so a quiescent group stays quiescent.
 * Messages can be lost, duplicated and reordered. A feature that needs an answer repeats its request.
 */
export class Negotiation implements BootService {
  readonly receives = ['RepairAnswer'] as const;
  readonly #state: RaftState;
  readonly #send: (envelope: Envelope) => void;
  readonly #features = new Map<string, VersionRange>();
  readonly #handlers = new Map<string, TopicHandler>();
  readonly #listeners: ((report: PeerReport) => void)[] = [];
  #reports: PeerReport[] = [];
  #round = 0;

  constructor(state: RaftState, send: (envelope: Envelope) => void) {
    this.#state = state;
    this.#send = send;
  }

  /**
   * Adds a feature to this replica's reports. Call it before the boot begins, because peers cache a report.
   *
   * @param feature - 1 to 64 characters of `A-Z a-z 0-9 . _ -`.
   */
  offer(feature: string, versions: VersionRange = FIRST_VERSION): void {
    this.#features.set(feature, versions);
  }

  /** Passes this cluster's messages on `topic` to `handler`, and offers the topic as a feature. */
  handle(topic: string, handler: TopicHandler): void {
    this.offer(topic);
    this.#handlers.set(topic, handler);
  }

  /** Sends an extension message. This is safe without asking: a peer that lacks the topic ignores it. */
  send(to: Envelope['to'], topic: string, body: Uint8Array): void {
    this.#send(envelopeOf(this.#state, to, wrapExtension({ topic, body })));
  }

  /** Sends one query for the peer's features. */
  ask(peer: MemberId): void {
    const queryId = { boot: this.#state.self.boot, sequence: this.#round };
    this.send(peer, QUERY, encodeFeatureReport({ queryId, features: new Map() }));
  }

  /** Starts a new round of queries. A report of this round or a later one was made after this call. */
  beginRound(): number {
    this.#round += 1;
    return this.#round;
  }

  onReport(listener: (report: PeerReport) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns the peer's latest report, or null if there is none or the peer is known to have restarted since. */
  reportOf(peer: MemberId): PeerReport | null {
    const { self } = this.#state;
    if (sameMember(peer, self)) return { from: self, features: this.#features, round: this.#round };
    const report = this.lastReportOf(peer);
    return report === null || this.#hasRestarted(report.from) ? null : report;
  }

  /** Like `reportOf` for another member, but the report may be from before its restart. */
  lastReportOf(peer: MemberId): PeerReport | null {
    return this.#reports.find(({ from }) => sameMember(from, peer)) ?? null;
  }

  /** @returns true if the envelope was an extension message, which no other component needs. */
  receive({ clusterId, group, from, to, message }: Envelope): boolean {
    const extension = extensionIn(message);
    if (extension === null) return false;
    const state = this.#state;
    const isNamed =
      to.id === state.self.id && (to.incarnation ?? state.self.incarnation) === state.self.incarnation;
    if (!isNamed || group !== state.group || sameMember(from, state.self) || this.#hasRestarted(from))
      return true;
    // A server that waits to be added has no cluster id yet, but the leader needs its report.
    const isJoining = clusterId === null || state.clusterId === null;
    if (!isJoining && clusterId !== state.clusterId) return true;
    const { topic, body } = extension;
    if (topic === QUERY) this.#onQuery(from, body);
    else if (topic === REPORT) this.#onReport(from, body);
    else if (!isJoining) this.#handlers.get(topic)?.(from, body);
    return true;
  }

  #onQuery(from: ReplicaId, body: Uint8Array): void {
    const query = parseFeatureReport(body);
    if (query !== null) this.send(from, REPORT, encodeFeatureReport({ ...query, features: this.#features }));
  }

  #onReport(from: ReplicaId, body: Uint8Array): void {
    const parsed = parseFeatureReport(body);
    if (parsed === null || parsed.queryId.boot !== this.#state.self.boot) return;
    const report = { from, features: parsed.features, round: parsed.queryId.sequence };
    const last = this.reportOf(from);
    // A delayed report must not replace a later one.
    if (last !== null && (report.round - last.round || from.boot - last.from.boot) < 0) return;
    const others = this.#reports.filter((one) => !sameMember(one.from, from));
    this.#reports = [...others.slice(1 - REPORTS_MAX), report];
    for (const listener of this.#listeners) listener(report);
  }

  #hasRestarted(peer: ReplicaId): boolean {
    return peer.boot < (bootOf(this.#state, peer) ?? 0);
  }
}

export function isFeatureQuery(message: Message): boolean {
  return extensionIn(message)?.topic === QUERY;
}
