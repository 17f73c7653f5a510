import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { Checks } from './checks.ts';
import type { PeerView } from './comparison.ts';
import type { Monitor } from './monitor.ts';
import type { PeerChannel } from './peer-channel.ts';

/** The shortest pause between two checks. */
const PAUSE_MS_MIN = 10_000;
/** A pause is at least this many times as long as the digest before it, so digests take at most a twentieth of the time. */
const PAUSE_PER_DIGEST = 19;

/**
 * Checks the replicas after writes, for as long as their environments differ. Two versions of SQLite can store different values
 * for one statement without refusing it, and no list of such statements can be complete. Only digests show the difference, and
 * the next snapshot may be months away.
 *
 * A member of 0.13.0 reports no environment, and so counts as different. It makes a digest at a check entry like any other
 * member. As a leader it starts no such check, but it appends the entry on request, so its followers start them.
 *
 * The environments travel in the ordinary reports. Once the last write has been compared, there is no timer and no message.
 */
export class EnvironmentChecks {
  readonly #clock: Clock;
  readonly #channel: PeerChannel;
  readonly #monitor: Monitor;
  readonly #checks: Checks;
  readonly #timer: Timer;
  #pauseEndsAt = Number.NEGATIVE_INFINITY;
  /** The check from which the pause was last computed. A check counts whichever member or caller started it. */
  #counted: Monitor['lastCheck'] = null;

  constructor(clock: Clock, channel: PeerChannel, monitor: Monitor, checks: Checks) {
    this.#clock = clock;
    this.#channel = channel;
    this.#monitor = monitor;
    this.#checks = checks;
    this.#timer = new Timer(clock);
  }

  /** Called with every finding, and so soon after a write, a report of a peer, and the end of a digest. */
  review(): void {
    this.#timer.stop();
    const state = this.#channel.current?.boot.core.state;
    if (state === undefined) return;
    this.#countLastCheck();
    const others = this.#others();
    const isInCharge =
      state.role === 'leader' ||
      others.some(([id, view]) => id === state.leader?.id && view.environment === undefined);
    if (!isInCharge || !others.some(([, view]) => this.#isUnchecked(view))) return;
    // Checks must not pile up behind a long digest or a long command. The end of either causes a finding.
    if (this.#checks.isBusy) return;
    const now = this.#clock.now();
    const isDue = now >= this.#pauseEndsAt;
    if (isDue) this.#pauseEndsAt = now + PAUSE_MS_MIN;
    // The timer also repeats a check that was lost.
    this.#timer.start(Math.ceil(this.#pauseEndsAt - now), () => this.review());
    if (isDue) this.#checks.start();
  }

  end(): void {
    this.#timer.stop();
  }

  /** Returns a sentence for the operator of replicas that have diverged, or null if no member has reported another environment. */
  describeDifference(): string | null {
    const others = this.#others().flatMap(([id, { environment }]) =>
      environment === undefined ? [] : `${id} has ${environment}`,
    );
    if (others.length === 0) return null;
    const own = this.#monitor.fingerprinter.environment;
    return `A likely cause is that this member has ${own}, but ${others.join(', and ')}`;
  }

  #countLastCheck(): void {
    const { lastCheck, fingerprinter } = this.#monitor;
    if (lastCheck === null || lastCheck === this.#counted || fingerprinter.isPending(lastCheck.index)) return;
    this.#counted = lastCheck;
    const now = this.#clock.now();
    this.#pauseEndsAt = now + Math.max(PAUSE_MS_MIN, PAUSE_PER_DIGEST * (now - lastCheck.at));
  }

  /** Returns the members with another environment. One that has not reported cannot be compared yet, and reports when it can. */
  #others(): [id: string, view: PeerView][] {
    const own = this.#monitor.fingerprinter.environment;
    if (own === undefined) return [];
    return this.#monitor.peers.flatMap(({ member, view }) =>
      view?.evidence.kind === 'digest' && view.environment !== own ? [[member.id, view]] : [],
    );
  }

  /**
   * A check after the last write settles nothing if a digest failed, or if the peer passed the entry by a restore or a replay. It is
   * then repeated. A peer that has yet to reach the entry needs no second one, so one that is down costs an idle group nothing.
   */
  #isUnchecked({ evidence, lastState }: PeerView): boolean {
    const { writeIndex, lastCheck } = this.#monitor;
    // The digests of a snapshot are no substitute, because any member may skip them.
    if (lastCheck === null || lastCheck.index < writeIndex) return true;
    if (lastState.index >= writeIndex) return false;
    return evidence.restoredAt >= lastCheck.index || evidence.fingerprints.has(lastCheck.index);
  }
}
