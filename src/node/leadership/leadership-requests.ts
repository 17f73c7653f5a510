import {
  Closed,
  type LeaderAddress,
  NotLeader,
  StepDownRefused,
  TransferFailed,
} from '../../common/errors.ts';
import { AwaitedRequest } from '../../common/requests/awaited-request.ts';
import { type GiveUp, type RequestLimits, refusalOf, sameRequest } from '../../common/requests/request.ts';
import type { Clock } from '../../platform/clock.ts';
import type { OngoingLeadershipTransfer } from '../../raft/election/state.ts';
import type { RaftEvent } from '../../raft/event.ts';
import type { MemberId, NodeId, RequestId } from '../../raft/identity.ts';
import { isInContact, isLost } from '../../raft/replication/presence.ts';
import { addressOf, leaderOf } from '../base/leader.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';

interface PendingTransfer {
  readonly leadershipTransferId: RequestId;
  readonly to: NodeId;
  readonly request: AwaitedRequest<LeaderAddress>;
  /** True once this replica has stepped down and is waiting to learn who the new leader is. */
  steppedDown: boolean;
  /** Called when the transfer ends on this replica, whether it stepped down or remains the leader. */
  readonly onEnded: () => void;
}

const NOT_SERVING = 'this replica is not the leader; its storage is being reopened';

/** Tracks the callers that wait for a leadership transfer, and settles them from the Raft core's events. */
export class LeadershipRequests {
  readonly #clock: Clock;
  readonly #replica: ReplicaHandle;
  #transfers: PendingTransfer[] = [];

  constructor(clock: Clock, replica: ReplicaHandle) {
    this.#clock = clock;
    this.#replica = replica;
  }

  /**
   * Transfers leadership to the most suitable voter, or joins the transfer in progress. If that voter turns out to be
   * gone, it tries another. Resolves once this replica has stepped down or has given up. Never rejects.
   */
  async relinquishLeadership(timeoutMs: number): Promise<void> {
    const endsAt = this.#clock.now() + timeoutMs;
    for (let leftMs = timeoutMs; leftMs > 0; leftMs = endsAt - this.#clock.now()) {
      const successor = await this.#tryToRelinquish(leftMs);
      const isGone = this.#replica.withCore(
        (_now, { state }) =>
          state.role === 'leader' &&
          successor !== undefined &&
          (isLost(state, successor) || !isInContact(state, successor)),
      );
      if (isGone !== true) return;
    }
  }

  /** Resolves with the target of the transfer when that has ended, or with nothing if none could begin. */
  #tryToRelinquish(timeoutMs: number): Promise<MemberId | undefined> {
    const current = (): OngoingLeadershipTransfer | null =>
      this.#replica.withCore((_now, core) => core.state.leadershipTransfer);
    return new Promise((resolve) => {
      const inProgress = current();
      const onEnded = (): void => resolve(successor);
      const outcome =
        inProgress === null
          ? this.transfer(null, { timeoutMs }, onEnded)
          : this.#await(inProgress.leadershipTransferId, inProgress.to.id, { timeoutMs }, onEnded);
      const successor = current()?.to;
      outcome.then(onEnded, onEnded);
    });
  }

  /** @throws NotLeader if this replica is not the leader, or StepDownRefused if it is the only voter. */
  stepDown(): void {
    const answer = this.#replica.withCore((now, core) => ({
      result: core.stepDown(now),
      leader: leaderOf(core.state),
    }));
    if (answer === null || (!answer.result.accepted && answer.result.reason === 'not-leader')) {
      throw new NotLeader(answer?.leader ?? null);
    }
    if (!answer.result.accepted) throw new StepDownRefused();
  }

  /** Updates the pending transfers from an event of the Raft core. */
  onEvent(event: RaftEvent): void {
    if (event.kind === 'leadership-transfer-ended') this.#onEnded(event);
    else if (event.kind === 'leader-changed' && event.leader !== null) this.#onLeader(event.leader);
  }

  /** Rejects all pending transfers with `Closed`. Called when the node stops. */
  stop(cause: Error | null): void {
    for (const { request } of this.#transfers.splice(0)) request.fail(new Closed(cause));
  }

  /**
   * Transfers leadership to the voter `to`, or to the most suitable voter if `to` is null, and resolves with
   * the new leader.
   *
   * @param onEnded - Called when this replica has stepped down or the transfer has failed, before the new
   *   leader is known.
   */
  transfer(to: NodeId | null, options: RequestLimits, onEnded = (): void => {}): Promise<LeaderAddress> {
    const refused = refusalOf(options, giveUp);
    if (refused !== null) return Promise.reject(refused);
    const answer = this.#replica.withCore((now, core) => ({
      result: core.transferLeadership(now, to),
      leader: leaderOf(core.state),
    }));
    if (answer === null) return Promise.reject(new TransferFailed('not-leader', NOT_SERVING));
    const { result, leader } = answer;
    if (!result.accepted) {
      return Promise.reject(new TransferFailed(result.reason, result.why, { leader }));
    }
    return this.#await(result.leadershipTransferId, result.to, options, onEnded);
  }

  #await(
    leadershipTransferId: RequestId,
    to: NodeId,
    options: RequestLimits,
    onEnded: () => void,
  ): Promise<LeaderAddress> {
    const transfer: PendingTransfer = {
      leadershipTransferId,
      to,
      steppedDown: false,
      onEnded,
      request: new AwaitedRequest<LeaderAddress>(this.#clock, options, giveUp, () => {
        this.#transfers = this.#transfers.filter((one) => one !== transfer);
      }),
    };
    // The Raft core has started the leadership transfer, so a timeout or abort from now on leaves its outcome
    // unknown.
    transfer.request.inLog = true;
    this.#transfers.push(transfer);
    return transfer.request.promise;
  }

  #onEnded(event: Extract<RaftEvent, { readonly kind: 'leadership-transfer-ended' }>): void {
    const { leadershipTransferId: id, outcome, to } = event;
    const matching = this.#transfers.filter((one) => sameRequest(one.leadershipTransferId, id));
    for (const transfer of matching) {
      transfer.onEnded();
      if (outcome === 'stepped-down') transfer.steppedDown = true;
      else {
        const why =
          outcome === 'timed-out'
            ? `${to} did not take over in time, though it still may`
            : `${to} is no longer a voter`;
        transfer.request.fail(new TransferFailed(outcome, `${why}; this replica remains the leader`));
      }
    }
  }

  #onLeader(id: NodeId): void {
    // Events are reported at the end of a turn, when the replica may already know a later leader, or none.
    const state = this.#replica.lastState;
    const elected = (state && addressOf(state, (member) => member.id === id)) ?? { id, address: '' };
    const leader = this.#replica.leader ?? elected;
    for (const { steppedDown, to, request } of [...this.#transfers]) {
      if (!steppedDown) continue;
      if (id === to) request.succeed(elected);
      else
        request.fail(new TransferFailed('another-leads', `${id} was elected instead of ${to}`, { leader }));
    }
  }
}

const giveUp: GiveUp = (isBegun, why, { cause }) =>
  new TransferFailed(
    'gave-up',
    `${isBegun ? 'the transfer may still happen' : 'the transfer was not started'}: ${why}`,
    { cause, isBegun },
  );
