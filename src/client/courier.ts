import type { Clock, TimerHandle } from '../doors/clock.ts';
import type { Random } from '../doors/random.ts';
import { Closed, ProposalDropped, ReadFailed } from '../node/errors.ts';
import { AwaitedRequest } from '../node/requests/awaited-request.ts';
import { CommonTimer } from '../node/requests/common-timer.ts';
import type { GiveUp, RequestLimits } from '../node/requests/request.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { ClusterView } from './cluster-view.ts';
import type { Carried, Carrier } from './errand.ts';
import type { LinkSettings, ReplicaLink } from './replica-link.ts';

/**
 * Sends each attempt of a client call to a replica that can serve it, as soon as one is reachable, and
 * schedules retries.
 */
export class Courier implements Carrier {
  readonly timers: CommonTimer;
  isClosing = false;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #cluster: ClusterView;
  /** The calls for which no suitable replica is reachable at the moment. */
  readonly #waiting = new Set<Carried>();
  readonly #waitingForLeader = new Set<AwaitedRequest<BootstrapMember>>();
  /** The link most recently chosen for requests that need the leader. */
  #leader: ReplicaLink | null = null;
  /**
   * Links previously used to reach the leader, each with the timer after which its unanswered requests count
   * as lost.
   */
  readonly #deposed = new Map<ReplicaLink, TimerHandle>();

  /** @param requestTimeoutMs - The default timeout. Calls with this timeout share one timer. */
  constructor(members: readonly BootstrapMember[], settings: LinkSettings, requestTimeoutMs: number) {
    this.#clock = settings.clock;
    this.#random = settings.random;
    this.timers = new CommonTimer(settings.clock, requestTimeoutMs);
    this.#cluster = new ClusterView(members, settings, () => this.#onChange());
  }

  now(): number {
    return this.#clock.now();
  }

  /**
   * Sends an attempt of the call, or queues the call until a suitable replica is reachable.
   *
   * @param timeoutMs - The timeout sent to the replica. A first attempt sends the call's full timeout,
   *   because requests with equal timeouts can share a timer on the replica.
   */
  carry(errand: Carried, timeoutMs = errand.timeoutMs): void {
    const what = errand.what();
    const isLocal = what.kind === 'read' && what.consistency === 'local';
    const link = isLocal ? this.#cluster.anyLink : this.#cluster.wayToLeader;
    if (link === null) {
      this.#waiting.add(errand);
      this.#cluster.expectNews();
      return;
    }
    this.forget(errand);
    errand.request.inLog = true;
    const tooLarge = link.ask(what, Math.min(Math.ceil(timeoutMs), Number.MAX_SAFE_INTEGER), errand);
    if (tooLarge !== null) errand.end(new ProposalDropped(`the request was not sent: ${tooLarge}`));
  }

  /**
   * Dispatches a call that waited for space in the session window. Short waits are common, so after a wait of
   * under a tenth of the timeout the full timeout is still sent, and the call can share a timer on the
   * replica.
   */
  carryAfterWait(errand: Carried): void {
    if (this.now() - errand.begunAt < errand.timeoutMs / 10) this.carry(errand);
    else this.#carryLate(errand);
  }

  carryAgain(errand: Carried, failures: number): void {
    this.afterPause(failures, () => {
      if (this.isClosing) errand.end(new Closed(null, 'client'));
      else if (!errand.request.settled) this.#carryLate(errand);
    });
  }

  /**
   * Calls back after an exponential backoff with random jitter, so that calls that failed together do not
   * retry together.
   */
  afterPause(failures: number, goOn: () => void): void {
    this.#clock.setTimer(this.#random.integer(1, 2 + Math.min(PAUSE_MS_MAX, 2 ** failures)), goOn);
  }

  forget(errand: Carried): void {
    if (this.#waiting.size > 0) this.#waiting.delete(errand);
  }

  /**
   * Resolves once a leader is known.
   *
   * @throws ReadFailed on timeout or abort, or Closed if the client is closed.
   */
  waitForLeader(limits: RequestLimits): Promise<BootstrapMember> {
    const { leader } = this.#cluster;
    if (leader !== null) return Promise.resolve(leader);
    const request = new AwaitedRequest<BootstrapMember>(this.#clock, limits, this.#noLeader, () =>
      this.#waitingForLeader.delete(request),
    );
    this.#waitingForLeader.add(request);
    return request.promise;
  }

  /** Describes the known leader and the state of each link, for the error of a call that timed out. */
  get whyNoLeader(): string {
    return this.#cluster.whyNoLeader;
  }

  close(): void {
    for (const errand of [...this.#waiting]) errand.end(new Closed(null, 'client'));
    for (const request of [...this.#waitingForLeader]) request.fail(new Closed(null, 'client'));
    for (const timer of this.#deposed.values()) this.#clock.clearTimer(timer);
    this.#cluster.close();
    this.timers.stop();
  }

  /**
   * Dispatches a call with only its remaining time, so that the replica drops the request when the caller
   * times out.
   */
  #carryLate(errand: Carried): void {
    this.carry(errand, Math.max(1, errand.begunAt + errand.timeoutMs - this.now()));
  }

  #onChange(): void {
    const { leader, wayToLeader } = this.#cluster;
    if (leader !== null) for (const request of [...this.#waitingForLeader]) request.succeed(leader);
    if (wayToLeader !== null && wayToLeader !== this.#leader) this.#onDeposed(this.#leader, wayToLeader);
    for (const errand of [...this.#waiting]) if (this.#waiting.has(errand)) this.#carryLate(errand);
  }

  /**
   * Switches to a new route to the leader, and gives the old link a short grace period. A leader that
   * transferred leadership soon answers the requests in its log. A leader that is cut off may never answer,
   * and its requests must then be retried on the new link.
   */
  #onDeposed(former: ReplicaLink | null, next: ReplicaLink): void {
    this.#leader = next;
    const isBack = this.#deposed.get(next);
    if (isBack !== undefined) this.#clock.clearTimer(isBack);
    this.#deposed.delete(next);
    if (former === null) return;
    const timer = this.#clock.setTimer(LAST_ANSWERS_MS, () => {
      this.#deposed.delete(former);
      former.letGo(`the client switched to ${next.id} before an answer arrived`);
    });
    this.#deposed.set(former, timer);
  }

  readonly #noLeader: GiveUp = (_isSent, why, cause) =>
    new ReadFailed(`no leader was found: ${why}; ${this.#cluster.whyNoLeader}`, { cause });
}

const LAST_ANSWERS_MS = 250;
const PAUSE_MS_MAX = 100;
