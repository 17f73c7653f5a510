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

/** Carries each attempt of an errand to the replica that can do it, as soon as there is one. */
export class Courier implements Carrier {
  readonly timers: CommonTimer;
  isClosing = false;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #cluster: ClusterView;
  /** Nobody can be asked at present. */
  readonly #waiting = new Set<Carried>();
  readonly #waitingForLeader = new Set<AwaitedRequest<BootstrapMember>>();
  /** To whom what only a leader can do was sent last. */
  #leader: ReplicaLink | null = null;
  /** To whom it was sent before, until nobody waits for their answers any more. */
  readonly #deposed = new Map<ReplicaLink, TimerHandle>();

  /** @param requestTimeoutMs - of most requests. */
  constructor(members: readonly BootstrapMember[], settings: LinkSettings, requestTimeoutMs: number) {
    this.#clock = settings.clock;
    this.#random = settings.random;
    this.timers = new CommonTimer(settings.clock, requestTimeoutMs);
    this.#cluster = new ClusterView(members, settings, () => this.#onChange());
  }

  now(): number {
    return this.#clock.now();
  }

  /** @param timeoutMs - for the replica. At first all that it has: there, requests of one length share a timer. */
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

  /** Many callers wait a moment for room in their session, again and again: those go on sharing a timer at the replica. */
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

  /** A moment, longer after each failure, and drawn, so that not all who failed together come back together. */
  afterPause(failures: number, goOn: () => void): void {
    this.#clock.setTimer(this.#random.integer(1, 2 + Math.min(PAUSE_MS_MAX, 2 ** failures)), goOn);
  }

  forget(errand: Carried): void {
    if (this.#waiting.size > 0) this.#waiting.delete(errand);
  }

  /** @throws ReadFailed, Closed */
  waitForLeader(limits: RequestLimits): Promise<BootstrapMember> {
    const { leader } = this.#cluster;
    if (leader !== null) return Promise.resolve(leader);
    const request = new AwaitedRequest<BootstrapMember>(this.#clock, limits, this.#noLeader, () =>
      this.#waitingForLeader.delete(request),
    );
    this.#waitingForLeader.add(request);
    return request.promise;
  }

  /** For the error of whoever waited in vain. */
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

  /** A replica holds no place for it once the caller has given up. */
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
   * A leader that handed over answers what it has in its log in a moment. One that the others do not hear any more never may,
   * and what was sent to it has to go to the next.
   */
  #onDeposed(former: ReplicaLink | null, next: ReplicaLink): void {
    this.#leader = next;
    const isBack = this.#deposed.get(next);
    if (isBack !== undefined) this.#clock.clearTimer(isBack);
    this.#deposed.delete(next);
    if (former === null) return;
    const timer = this.#clock.setTimer(LAST_ANSWERS_MS, () => {
      this.#deposed.delete(former);
      former.letGo(`${next.id} is asked now`);
    });
    this.#deposed.set(former, timer);
  }

  readonly #noLeader: GiveUp = (_isSent, why, cause) =>
    new ReadFailed(`nobody could be asked: ${why}; ${this.#cluster.whyNoLeader}`, { cause });
}

const LAST_ANSWERS_MS = 250;
const PAUSE_MS_MAX = 100;
