import type { Obstacle } from '../../common/status/bootstrap.ts';
import type { Clock } from '../../platform/clock.ts';
import {
  type ClusterId,
  type GroupId,
  type NodeId,
  type ReplicaId,
  sameMember,
} from '../../raft/identity.ts';
import type { Envelope, JoinOutcome } from '../../raft/message.ts';
import type { Transport } from '../../transport/contract.ts';
import { type Notice, noticeIn } from './notices.ts';

export interface LastJoinAnswer {
  readonly from: NodeId;
  readonly answer: JoinOutcome;
}

/**
 * How long a peer's statement is believed. Bootstrap queries and join requests are repeated many times within
 * this period, so an older statement comes from a process that has stopped or no longer holds it.
 */
export const REPORT_VALID_MS = 3_000;
const PEERS_MAX = 64;

interface Dated<T> {
  readonly value: T;
  readonly at: number;
}

interface Report {
  readonly from: ReplicaId;
  /** The group and cluster of the peer's latest message. */
  readonly latest: Dated<{ readonly group: GroupId; readonly clusterId: ClusterId | null }>;
  readonly notice: Dated<Notice> | null;
  readonly answer: Dated<JoinOutcome> | null;
}

/** Remembers what each peer has recently said about itself, in order to explain why this replica waits. */
export class PeerReports {
  readonly #group: GroupId;
  readonly #clock: Clock;
  readonly #transport: Pick<Transport, 'whyUnreachable'>;
  /** The reports by peer, least recently heard first. */
  readonly #reports = new Map<NodeId, Report>();

  constructor(group: GroupId, clock: Clock, transport: Pick<Transport, 'whyUnreachable'>) {
    this.#group = group;
    this.#clock = clock;
    this.#transport = transport;
  }

  observe({ from, group, clusterId, message }: Envelope): void {
    const at = this.#clock.now();
    const known = this.#reports.get(from.id);
    const isSameBoot = known !== undefined && sameMember(known.from, from) && known.from.boot === from.boot;
    const before = isSameBoot ? known : { notice: null, answer: null };
    const notice = noticeIn(message);
    // Any other message from a host shows that it has opened the group.
    const earlier = before.notice?.value.reason === 'group-not-open' ? null : before.notice;
    this.#reports.delete(from.id);
    this.#reports.set(from.id, {
      from,
      latest: { value: { group, clusterId }, at },
      notice: notice === null ? earlier : { value: notice, at },
      answer: before.answer,
    });
    const [oldest] = this.#reports.size > PEERS_MAX ? this.#reports.keys() : [];
    if (oldest !== undefined) this.#reports.delete(oldest);
  }

  /** Records the answer to this replica's join request, after `observe` has seen its envelope. */
  onJoinAnswer(id: NodeId, answer: JoinOutcome): void {
    const report = this.#reports.get(id);
    if (report !== undefined)
      this.#reports.set(id, { ...report, answer: { value: answer, at: report.latest.at } });
  }

  /** The latest decision on this replica's join request, or null if there is no recent one. */
  get joinAnswer(): LastJoinAnswer | null {
    for (const [from, report] of [...this.#reports].reverse()) {
      const answer = this.#recent(report.answer);
      if (answer !== null && answer !== 'ask-leader') return { from, answer };
    }
    return null;
  }

  /** The peers that have recently sent a message for another group. */
  get inOtherGroups(): NodeId[] {
    return [...this.#reports.keys()].filter((id) => this.obstacleOf(id)?.reason === 'other-group').sort();
  }

  wasHeard(id: NodeId): boolean {
    return this.#recent(this.#reports.get(id)?.latest) !== null;
  }

  noticeOf(id: NodeId): Notice | null {
    return this.#recent(this.#reports.get(id)?.notice);
  }

  /** Returns null if nothing is known against the peer, which may simply be silent. */
  obstacleOf(id: NodeId): Obstacle | null {
    const latest = this.#recent(this.#reports.get(id)?.latest);
    const notice = this.noticeOf(id);
    if (latest !== null && latest.group !== this.#group) {
      const message = `${id} serves group ${latest.group}, but this replica serves ${this.#group}`;
      return { id, reason: 'other-group', message };
    }
    const failure = this.#transport.whyUnreachable?.(id) ?? null;
    if (failure !== null) return { id, reason: 'unreachable', message: `${id} is unreachable (${failure})` };
    if (notice !== null) return { id, reason: notice.reason, message: `${id} ${this.#describe(notice)}` };
    if (latest === null || latest.clusterId === null) return null;
    return { id, reason: 'in-cluster', message: `${id} belongs to cluster ${latest.clusterId}` };
  }

  #describe({ reason, ids }: Notice): string {
    const names = ids.join(', ');
    switch (reason) {
      case 'other-group':
        return 'serves another group';
      case 'group-not-open':
        return `is a host that has not opened group ${this.#group}`;
      case 'quarantined':
        return 'lost its durable state, and has quarantined its files';
      case 'orphaned-state':
        return "has an empty storage, but its state machine holds an earlier cluster's state";
      case 'known-to-cluster':
        return `has no data, but is known to ${names} of an existing cluster`;
      case 'joining':
        return 'has no data, and was opened with `join`';
      case 'unconfigured':
        return 'has no data, and was opened with neither `bootstrap` nor `join`';
      case 'bootstrapping':
        return `has not bootstrapped a cluster yet${names === '' ? '' : `, because of ${names}`}`;
      case 'awaiting-bootstrap':
        return `has no data, and waits for ${names} to bootstrap a cluster`;
    }
  }

  #recent<T>(dated: Dated<T> | null | undefined): T | null {
    return dated != null && this.#clock.now() - dated.at <= REPORT_VALID_MS ? dated.value : null;
  }
}
