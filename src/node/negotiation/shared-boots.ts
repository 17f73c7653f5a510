import { backoffMs } from '../../platform/backoff.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { Clock } from '../../platform/clock.ts';
import { type MemberId, type NodeId, type ReplicaId, sameBoot, sameMember } from '../../raft/identity.ts';
import { isMember, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { Envelope } from '../../raft/message.ts';
import { bootOf } from '../../raft/replication/boots.ts';
import type { RaftState } from '../../raft/state.ts';
import type { BootActions } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';
import type { Negotiation } from './negotiation.ts';
import { RollbackWatch } from './rollback-watch.ts';

/** The body has one line of UTF-8 for each member: its boot number, incarnation and id, separated by spaces. */
const REPORT = 'boots';
/** The body repeats that of the report. */
const RECEIPT = 'boots-noted';
const LINE = /^(\d{1,15}) (\S+) (.+)$/gm;
const RETRY_MAX_MS = 60_000;

/** The progress of reporting to one boot of a peer. */
interface Delivery {
  readonly to: ReplicaId;
  confirmed: string;
  attempts: number;
  dueAt: number;
}

/**
 * Spreads the highest boot number of each member through the cluster.
 *
 * A replica drops the messages of a member whose boot number has gone back, but only a leader has that member replaced
 * (raft/replication/rollback-detection.ts). If a follower alone knew the higher number, the cluster would look healthy, and
 * elect no leader after its next failure. So the leader and each follower exchange their numbers, which then last for as long
 * as any other member runs. `recordReportedBoot` explains why a replica may believe them.
 *
 * A report is sent only when a message arrives, so a quiescent group stays quiescent.
 */
export class SharedBoots implements BootService {
  readonly receives = ['Heartbeat', 'HeartbeatResponse', 'RequestPreVote', 'RequestVote'] as const;
  readonly rollbacks: RollbackWatch;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  readonly #deliveries = new Map<NodeId, Delivery>();
  #broadcastAt = Number.NEGATIVE_INFINITY;

  constructor(
    state: RaftState,
    clock: Clock,
    negotiation: Negotiation,
    { input, emit }: Pick<BootActions, 'input' | 'emit'>,
  ) {
    this.rollbacks = new RollbackWatch(state, clock, emit);
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    negotiation.handle(REPORT, (from, body) => {
      if (!isMember(currentConfiguration(state), from)) return;
      for (const [, boot, incarnation = '', id = ''] of bufferOf(body).toString().matchAll(LINE)) {
        const replica = { id, incarnation, boot: Number(boot) };
        if (sameMember(replica, state.self)) this.rollbacks.saw(state.self, replica.boot);
        else input((now, core) => core.bootReported(now, replica));
      }
      negotiation.send(from, RECEIPT, body);
    });
    negotiation.handle(RECEIPT, (from, body) => {
      const delivery = this.#deliveries.get(from.id);
      if (delivery === undefined || !sameBoot(delivery.to, from)) return;
      delivery.confirmed = bufferOf(body).toString();
      delivery.attempts = 0;
      delivery.dueAt = clock.now();
    });
  }

  receive({ clusterId, from }: Envelope): boolean {
    const state = this.#state;
    if (clusterId !== state.clusterId || !isMember(currentConfiguration(state), from)) return false;
    if (from.boot < (bootOf(state, from) ?? 0)) this.#broadcast();
    else this.#deliver(this.#deliveryTo(from));
    // This comes last, because a listener of its event may close the node.
    this.rollbacks.saw(from);
    return false;
  }

  /**
   * The stale member may itself be the leader. Its other followers must then learn the number from this one. It gets the
   * report too, so that it can tell its operator which members are intact.
   */
  #broadcast(): void {
    const { self, options } = this.#state;
    if (this.#clock.now() - this.#broadcastAt < options.electionTimeoutMinMs) return;
    this.#broadcastAt = this.#clock.now();
    for (const peer of members(currentConfiguration(this.#state))) {
      if (!sameMember(peer, self)) this.#negotiation.send(peer, REPORT, Buffer.from(this.#reportFor(null)));
    }
  }

  #deliver(delivery: Delivery): void {
    const now = this.#clock.now();
    if (now < delivery.dueAt) return;
    const fromMs = this.#state.options.heartbeatIntervalMs;
    delivery.dueAt = now + backoffMs({ fromMs, toMs: RETRY_MAX_MS }, delivery.attempts);
    const report = this.#reportFor(delivery.to);
    if (report === delivery.confirmed) return;
    delivery.attempts += 1;
    this.#negotiation.send(delivery.to, REPORT, Buffer.from(report));
  }

  #deliveryTo(to: ReplicaId): Delivery {
    const known = this.#deliveries.get(to.id);
    if (known !== undefined && sameBoot(known.to, to)) return known;
    for (const [id, other] of this.#deliveries)
      if (!isMember(currentConfiguration(this.#state), other.to)) this.#deliveries.delete(id);
    const delivery = { to, confirmed: '', attempts: 0, dueAt: Number.NEGATIVE_INFINITY };
    this.#deliveries.set(to.id, delivery);
    return delivery;
  }

  /** A first boot is left out, because no number is lower. So is the number of `peer`, which it knows. */
  #reportFor(peer: MemberId | null): string {
    const configuration = currentConfiguration(this.#state);
    return this.#state.boots
      .filter(
        ({ member, boot }) =>
          boot > 1 && !(peer && sameMember(member, peer)) && isMember(configuration, member),
      )
      .map(({ member, boot }) => `${boot} ${member.incarnation} ${member.id}\n`)
      .join('');
  }
}
