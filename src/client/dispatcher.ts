import type { ClientRequest } from '../common/client-protocol/client-request.ts';
import type { ReasonOptions, RequestFailureReason, UnusableReason } from '../common/error-reasons.ts';
import { Closed, KontikiError, ProposalDropped, ReadFailed } from '../common/errors.ts';
import { AwaitedRequest } from '../common/requests/awaited-request.ts';
import type { GiveUp, Request, RequestLimits } from '../common/requests/request.ts';
import { SharedTimer } from '../common/requests/shared-timer.ts';
import { backoffMs } from '../platform/backoff.ts';
import type { Clock, TimerHandle } from '../platform/clock.ts';
import type { Random } from '../platform/random.ts';
import { isInstance } from '../platform/thrown-value.ts';
import type { BootstrapMember } from '../raft/message.ts';
import type { ClusterPin } from './cluster-identity.ts';
import { ClusterView, type ViewSettings } from './cluster-view.ts';
import { NearbyMember } from './nearby-member.ts';
import { obstacleTexts } from './obstacle.ts';
import type { ReplicaLink, ResponseHandler } from './replica-link.ts';

/** The reason and cause of a call that ends without a final answer from a replica. */
export type FailureOptions = ReasonOptions<RequestFailureReason>;

/**
 * The parts of a client call (a proposal or read) that `Dispatcher` needs in order to send it to a replica
 * and retry it.
 */
export interface DispatchedCall extends ResponseHandler {
  readonly request: Pick<Request<unknown>, 'settled' | 'inLog'>;
  readonly timeoutMs: number;
  readonly begunAt: number;
  readonly pin?: ClusterPin | undefined;
  /** The connection of the latest attempt. The dispatcher sets it. */
  link: ReplicaLink | null;
  /** The number of attempts that a replica refused because it was behind what the client has seen. */
  readonly timesBehind: number;
  /** Whether the next attempt may go to a follower that is faster than the leader. */
  readonly mayReadNearby?: boolean;
  /** Returns null if the call is not to be sent after all, and has been failed or queued elsewhere. */
  nextRequest(): ClientRequest | null;
  /** Returns the form of the request that suits this replica, if it has several. */
  adaptTo?(link: ReplicaLink, request: ClientRequest): ClientRequest;
  /** Fails the call while none of its attempts is in flight. */
  abandon(why: string, options: FailureOptions): void;
  end(error: KontikiError): void;
}

/**
 * Sends each attempt of a client call to a replica that can serve it, as soon as one is reachable, and
 * schedules retries.
 */
export class Dispatcher {
  readonly timers: SharedTimer;
  /** True once the client is closing. Failed attempts are then not retried. */
  isClosing = false;
  /** Called after the route to the leader, or an obstacle, may have changed. */
  onClusterChange = (): void => {};
  readonly clock: Clock;
  readonly #random: Random;
  readonly cluster: ClusterView;
  readonly #nearby: NearbyMember;
  /** The calls for which no suitable replica is reachable at the moment. */
  readonly #waiting = new Set<DispatchedCall>();
  /** The pending `waitForLeader` calls, with the time at which each began. */
  readonly #waitingForLeader = new Map<AwaitedRequest<BootstrapMember>, number>();
  /**
   * The connection most recently chosen for requests that need the leader. It leads to the leader, or to a
   * replica that forwards to the leader.
   */
  #leader: ReplicaLink | null = null;
  /** When that connection was chosen. */
  #routedAt = Number.NEGATIVE_INFINITY;
  /**
   * The connections that were used to reach the leader before the client switched to another, each with a
   * timer for a short grace period. When the timer fires, the requests still unanswered on that connection
   * are treated as lost.
   */
  readonly #deposed = new Map<ReplicaLink, TimerHandle>();
  readonly #backoffs = new Map<TimerHandle, () => void>();
  #isClosed = false;

  /** @param requestTimeoutMs - The default timeout. Calls with this timeout share one timer. */
  constructor(members: readonly BootstrapMember[], settings: ViewSettings, requestTimeoutMs: number) {
    this.clock = settings.clock;
    this.#random = settings.random;
    this.timers = new SharedTimer(settings.clock, requestTimeoutMs);
    this.cluster = new ClusterView(members, settings, () => this.#onChange());
    this.#nearby = new NearbyMember(this.clock, this.cluster);
  }

  /**
   * Sends an attempt of the call, or queues the call until a suitable replica is reachable.
   *
   * @param timeoutMs - The timeout sent to the replica. A first attempt sends the call's full timeout,
   *   because requests with equal timeouts can share a timer on the replica.
   */
  dispatch(call: DispatchedCall, timeoutMs = call.timeoutMs): void {
    this.remove(call);
    const request = call.nextRequest();
    if (request === null) return;
    const isLocal = request.kind === 'read' && request.consistency === 'local';
    const nearby = call.mayReadNearby === true ? this.#nearby.linkForRead() : null;
    const link = isLocal
      ? this.cluster.linkForLocalRead(call.timesBehind)
      : (nearby ?? this.cluster.routeToLeader);
    if (link === null) {
      const failure = this.failureSince(call.begunAt);
      if (failure !== null) call.abandon(failure.why, { reason: failure.reason });
      else {
        this.#waiting.add(call);
        this.cluster.expectNews();
      }
      return;
    }
    // Every attempt passes this check in the step that sends it, so no change of cluster can come between them.
    const pinned = call.pin?.clusterId ?? null;
    if (pinned !== null && pinned !== this.cluster.clusterId) {
      const why = `it is for cluster ${pinned}, but this client uses cluster ${this.cluster.clusterId}`;
      call.abandon(why, { reason: 'cluster-changed' });
      return;
    }
    this.cluster.isUsed = true;
    call.request.inLog = true;
    call.link = link;
    const tooLarge = link.send(
      call.adaptTo?.(link, request) ?? request,
      Math.min(Math.ceil(timeoutMs), Number.MAX_SAFE_INTEGER),
      call,
    );
    if (tooLarge !== null)
      call.end(new ProposalDropped(`the request was not sent: ${tooLarge}`, { reason: 'too-large' }));
  }

  /**
   * Sends a call that had to wait, such as a proposal whose session was not open or had no room for another
   * command. After a long wait, the request tells the replica how much of the timeout is left. After a wait
   * of under a tenth of the timeout, which is common, it carries the full timeout instead, because requests
   * with equal timeouts can share one timer on the replica.
   */
  dispatchAfterWait(call: DispatchedCall): void {
    if (this.clock.now() - call.begunAt < call.timeoutMs / 10) this.dispatch(call);
    else this.#dispatchWithRemainingTime(call);
  }

  retry(call: DispatchedCall, failures: number): void {
    this.afterBackoff(failures, () => {
      if (this.isClosing) call.end(new Closed(null, 'client'));
      else if (!call.request.settled) this.#dispatchWithRemainingTime(call);
    });
  }

  /**
   * Calls back after an exponential backoff with random jitter, so that calls that failed together do not
   * retry together. Closing ends the wait, so that a closed client has no timers.
   */
  afterBackoff(failures: number, callback: () => void): void {
    if (this.#isClosed) {
      this.clock.endOfTurn(callback);
      return;
    }
    const timer = this.clock.setTimer(backoffMs(RETRY_BACKOFF, failures, this.#random), () => {
      this.#backoffs.delete(timer);
      callback();
    });
    this.#backoffs.set(timer, callback);
  }

  /**
   * Removes a call from the queue of calls that are waiting for a reachable replica. Used when the call is
   * sent or has settled.
   */
  remove(call: DispatchedCall): void {
    if (this.#waiting.size > 0) this.#waiting.delete(call);
  }

  /**
   * A follower can answer pings and still be unable to serve, for example because its state machine hangs. A client that
   * depends on it to reach the leader then tries another. Calls from before the last switch prove nothing about the
   * current follower.
   */
  onCallFailed({ begunAt }: DispatchedCall, error: unknown): void {
    if (!isInstance(error, KontikiError) || !('reason' in error) || begunAt < this.#routedAt) return;
    if (error.reason === 'timed-out' && this.clock.now() - begunAt >= UNANSWERED_MS_MIN)
      this.cluster.passOverFollower(this.cluster.routeToLeader);
  }

  /**
   * Resolves once a leader is known.
   *
   * @throws ReadFailed on timeout or abort, or Closed if the client is closed.
   */
  waitForLeader(limits: RequestLimits): Promise<BootstrapMember> {
    const { leader } = this.cluster;
    if (leader !== null) return Promise.resolve(leader);
    const request = new AwaitedRequest<BootstrapMember>(this.clock, limits, this.#noLeader, () =>
      this.#waitingForLeader.delete(request),
    );
    this.#waitingForLeader.set(request, this.clock.now());
    if (this.cluster.obstacle !== null) this.cluster.expectNews();
    return request.promise;
  }

  close(): void {
    this.#isClosed = true;
    for (const [timer, callback] of this.#backoffs) {
      this.clock.clearTimer(timer);
      this.clock.endOfTurn(callback);
    }
    this.#backoffs.clear();
    for (const call of [...this.#waiting]) call.end(new Closed(null, 'client'));
    for (const request of [...this.#waitingForLeader.keys()]) request.fail(new Closed(null, 'client'));
    this.#nearby.reset();
    this.cluster.close();
    for (const timer of this.#deposed.values()) this.clock.clearTimer(timer);
    this.timers.stop();
  }

  /**
   * Dispatches a call and sends the replica the time that the call has left, not its full timeout, so that
   * the replica drops the request when the caller times out.
   */
  #dispatchWithRemainingTime(call: DispatchedCall): void {
    this.dispatch(call, Math.max(1, call.begunAt + call.timeoutMs - this.clock.now()));
  }

  /**
   * Returns why a call that began at this time cannot succeed, or null if it should keep waiting. A call
   * therefore always waits for a connection attempt, and a program that retries in a loop does not spin.
   */
  failureSince(begunAt: number): { readonly reason: UnusableReason; readonly why: string } | null {
    const { obstacle } = this.cluster;
    if (obstacle === null || obstacle.confirmedAt <= begunAt) return null;
    return {
      reason: obstacle.reason,
      why: `${obstacleTexts[obstacle.reason]} (${this.cluster.whyNoLeader})`,
    };
  }

  #onChange(): void {
    const { leader, routeToLeader } = this.cluster;
    this.#nearby.onClusterChange();
    for (const [request, begunAt] of [...this.#waitingForLeader]) {
      const failure = this.failureSince(begunAt);
      if (leader !== null) request.succeed(leader);
      else if (failure !== null)
        request.fail(new ReadFailed(`no leader was found: ${failure.why}`, { reason: failure.reason }));
      else if (this.cluster.obstacle !== null) this.cluster.expectNews();
    }
    if (routeToLeader !== null && routeToLeader !== this.#leader)
      this.#onDeposed(this.#leader, routeToLeader);
    for (const call of [...this.#waiting]) if (this.#waiting.has(call)) this.#dispatchWithRemainingTime(call);
    this.onClusterChange();
  }

  /**
   * Switches requests for the leader from the connection `former` to `next`. The outstanding requests are retried
   * there, except for long queries. That happens at once if `former` has missed the new term, because it may be
   * frozen or cut off. Otherwise it gets a short grace period: a leader that transferred leadership soon answers
   * the commands in its log, including those whose results are too large for the session to keep for a retry.
   */
  #onDeposed(former: ReplicaLink | null, next: ReplicaLink): void {
    this.#leader = next;
    this.#routedAt = this.clock.now();
    const pendingTimer = this.#deposed.get(next);
    if (pendingTimer !== undefined) this.clock.clearTimer(pendingTimer);
    this.#deposed.delete(next);
    if (former === null) return;
    const hasMissedTerm = (former.topology?.term ?? 0) < (next.topology?.term ?? 0);
    this.#abandon(former, `the client switched to ${next.id} before an answer arrived`, hasMissedTerm);
  }

  #abandon(former: ReplicaLink, why: string, isAtOnce: boolean): void {
    const timer = this.clock.setTimer(isAtOnce ? 0 : FORMER_LEADER_GRACE_MS, () => {
      this.#deposed.delete(former);
      // The connection may only be slow, so its answers to commands count until the grace period ends.
      if (isAtOnce) this.#abandon(former, why, false);
      former.abandonRequests(why, isAtOnce);
    });
    this.#deposed.set(former, timer);
  }

  readonly #noLeader: GiveUp = (_isSent, why, interruption) =>
    new ReadFailed(`no leader was found: ${why}; ${this.cluster.whyNoLeader}`, interruption);
}

const FORMER_LEADER_GRACE_MS = 250;
/** A call with a shorter timeout may fail on any replica. */
const UNANSWERED_MS_MIN = 1000;
const RETRY_BACKOFF = { fromMs: 1, toMs: 100, jitter: 'full' } as const;
