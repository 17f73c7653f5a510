import type { Clock } from '../platform/clock.ts';
import { Timer } from '../platform/timer.ts';
import type { ClusterView } from './cluster-view.ts';
import type { ReplicaLink } from './replica-link.ts';

/** A race starts after this many reads and this much time, so that races are a small share of any client's load. */
const RACE_EVERY = { reads: 16, ms: 1000 };
const RACE_TIMEOUT_MS = 2000;
/** A follower wins a race if it needs at most this share of the leader's time, and saves at least this much. */
const CLEARLY_FASTER = { ratio: 0.75, ms: 1 };
const WINS_NEEDED = 3;
/** The chosen member is given up if it finishes this long after the leader. */
const LAG_MAX_MS = 20;
/** A read that stays unanswered from one check to the next starts a race. */
const CHECK_INTERVAL_MS = 50;

/** One barrier sent to the leader and to followers at the same time. */
interface Race {
  readonly beganAt: number;
  /** The time that each member took, in the order of their answers. */
  readonly times: Map<ReplicaLink, number>;
}

/**
 * Chooses a follower that serves this client's linearizable reads clearly faster than the leader does. Such a read is
 * correct on any member, so the choice affects only speed.
 *
 * The members race to answer a barrier, which is a linearizable read without a query. Its time includes the distance
 * to the member, the member's own exchange with the leader, and the entries that it has yet to apply. A race also
 * tells a slow query from a member that is frozen, cut off or behind.
 */
export class NearbyMember {
  readonly #clock: Clock;
  readonly #cluster: ClusterView;
  readonly #lagTimer: Timer;
  readonly #checkTimer: Timer;
  /** The links with an unanswered barrier. They are sent no other, so barriers cannot pile up. */
  readonly #busy = new Set<ReplicaLink>();
  #leader: ReplicaLink | null = null;
  #chosen: ReplicaLink | null = null;
  /** The follower that has won the latest races, and the leader's best time in them. */
  #streak: { readonly link: ReplicaLink; readonly wins: number; readonly leaderMs: number } | null = null;
  #losses = 0;
  #race: Race | null = null;
  #racedAt = Number.NEGATIVE_INFINITY;
  #reads = 0;

  constructor(clock: Clock, cluster: ClusterView) {
    this.#clock = clock;
    this.#cluster = cluster;
    this.#lagTimer = new Timer(clock);
    this.#checkTimer = new Timer(clock);
  }

  /** Returns the link for a linearizable read that is about to be sent, or null if it should go to the leader. */
  linkForRead(): ReplicaLink | null {
    this.#reads += 1;
    if (this.#reads % RACE_EVERY.reads === 0 && this.#clock.now() - this.#racedAt >= RACE_EVERY.ms)
      this.#startRace();
    if (this.#chosen !== null && !this.#checkTimer.isRunning) this.#checkLater(null);
    return this.#chosen;
  }

  onClusterChange(): void {
    const { leaderLink, routeToLeader, followerLinks } = this.#cluster;
    const leader = leaderLink === routeToLeader ? leaderLink : null;
    if (leader !== this.#leader || (this.#streak !== null && !followerLinks.includes(this.#streak.link))) {
      this.#leader = leader;
      this.#giveUp();
    }
  }

  /** Forgets the choice and the race in progress, and stops the timers. */
  reset(): void {
    this.#chosen = null;
    this.#streak = null;
    this.#race = null;
    this.#losses = 0;
    this.#lagTimer.stop();
    this.#checkTimer.stop();
  }

  #giveUp(): void {
    const chosen = this.#chosen;
    this.reset();
    if (chosen !== this.#cluster.routeToLeader)
      chosen?.abandonRequests(`the client stopped reading from ${chosen.id} before an answer arrived`);
  }

  #checkLater(previous: number | null): void {
    this.#checkTimer.start(CHECK_INTERVAL_MS, () => {
      const oldest = this.#chosen?.oldestRequest ?? null;
      if (oldest === null) return;
      this.#checkLater(oldest);
      if (oldest === previous) this.#startRace();
    });
  }

  #startRace(): void {
    const leader = this.#leader;
    const canRace = (link: ReplicaLink): boolean => link.notice.takesBarriers && !this.#busy.has(link);
    if (leader === null || this.#race !== null || !canRace(leader)) return;
    this.#racedAt = this.#clock.now();
    // Once a follower has won, only it races the leader. Two that are equally near would end each other's streaks.
    const favourite = this.#streak?.link;
    const followers = this.#cluster.followerLinks.filter(
      (link) => canRace(link) && link === (favourite ?? link),
    );
    if (followers.length === 0) return;
    const race: Race = { beganAt: this.#racedAt, times: new Map() };
    this.#race = race;
    for (const link of [leader, ...followers]) {
      this.#busy.add(link);
      link.send({ kind: 'barrier' }, RACE_TIMEOUT_MS, {
        onOutcome: ({ kind }) => {
          this.#busy.delete(link);
          if (this.#race !== race) return;
          if (kind === 'answered') this.#onFinished(race, link, leader);
          else if (link === leader || link === this.#chosen) this.#giveUp();
        },
      });
    }
  }

  #onFinished({ beganAt, times }: Race, link: ReplicaLink, leader: ReplicaLink): void {
    times.set(link, this.#clock.now() - beganAt);
    const leaderMs = times.get(leader);
    const [first] = times;
    if (leaderMs === undefined || first === undefined) return;
    if (this.#chosen !== null && !times.has(this.#chosen)) {
      this.#lagTimer.start(LAG_MAX_MS, () => this.#giveUp());
      return;
    }
    this.#race = null;
    this.#lagTimer.stop();
    const [winner, ms] = first;
    if (this.#chosen === null) this.#countWin(winner, ms, leaderMs);
    else this.#losses = winner === leader ? this.#losses + 1 : 0;
    if (this.#losses === WINS_NEEDED) this.#giveUp();
  }

  #countWin(link: ReplicaLink, ms: number, latestLeaderMs: number): void {
    const streak = this.#streak ?? { wins: 0, leaderMs: latestLeaderMs };
    const leaderMs = Math.min(streak.leaderMs, latestLeaderMs);
    const isClear = ms <= Math.min(leaderMs * CLEARLY_FASTER.ratio, leaderMs - CLEARLY_FASTER.ms);
    const hasWon = isClear && this.#cluster.followerLinks.includes(link);
    this.#streak = hasWon ? { link, wins: streak.wins + 1, leaderMs } : null;
    if (this.#streak?.wins === WINS_NEEDED) this.#chosen = link;
    else if (hasWon) this.#startRace();
  }
}
