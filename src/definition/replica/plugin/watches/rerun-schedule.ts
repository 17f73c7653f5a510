import { WorkSet } from '../../../../common/collections/work-set.ts';
import type { Clock } from '../../../../platform/clock.ts';
import { Timer } from '../../../../platform/timer.ts';

/** Each lane gets this share of the time, and can save up `BURST_MS` of it. */
const SHARE = 0.2;
const BURST_MS = 50;
/** A query whose last two runs took this long is slow. A single run may have met a garbage collection. */
const SLOW_MS = 5;
/** After a run, a query rests for this multiple of its duration, so that one query takes at most a tenth of the time. */
const REST = 9;
const WAIT_MS_MIN = 5;

interface Lane<Query> {
  readonly due: WorkSet<Query>;
  /** The time at which the lane's share will have paid for its work so far. */
  paidAt: number;
}

const newLane = <Query>(): Lane<Query> => ({ due: new WorkSet(), paidAt: Number.NEGATIVE_INFINITY });

interface History<Query> {
  lane: Lane<Query>;
  lastRunMs: number;
  restsUntil: number;
  rest: Timer | null;
}

/**
 * Decides when a stale query runs again, so that watches cannot starve commands. Quick and slow queries wait in separate lanes,
 * each in the order of arrival. In a single lane, a quick query would wait until the share had paid for every slow one.
 * A query that has not run here yet, as after a leader change, may be either, and waits in a third lane.
 */
export class RerunSchedule<Query> {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  readonly #timer: Timer;
  readonly #quick = newLane<Query>();
  readonly #slow = newLane<Query>();
  readonly #untried = newLane<Query>();
  readonly #lanes = [this.#slow, this.#untried, this.#quick];
  readonly #histories = new Map<Query, History<Query>>();

  /** @param onDue - Called when `next` may return a query. */
  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
    this.#timer = new Timer(clock);
  }

  add(query: Query): void {
    const history = this.#histories.get(query);
    const restMs = history === undefined ? 0 : Math.floor(history.restsUntil - this.#clock.now());
    if (history !== undefined && restMs > 0) {
      history.rest ??= new Timer(this.#clock);
      history.rest.startIfIdle(restMs, () => this.#enqueue(query));
    } else this.#enqueue(query);
  }

  /** Removes and returns a query whose lane has time left. If queries must wait for that, `onDue` is called later. */
  next(): Query | undefined {
    let waitMs = Number.POSITIVE_INFINITY;
    for (const { due, paidAt } of this.#lanes) {
      if (due.size === 0) continue;
      waitMs = Math.min(waitMs, paidAt - this.#clock.now() - BURST_MS / SHARE);
      if (waitMs <= 0) return due.take();
    }
    if (waitMs < Number.POSITIVE_INFINITY) this.#timer.start(Math.max(WAIT_MS_MIN, waitMs), this.#onDue);
    return undefined;
  }

  /** Ends the query's wait for a run. */
  cancel(query: Query): void {
    this.#histories.get(query)?.rest?.stop();
    this.#laneOf(query).due.delete(query);
  }

  /**
   * Records a run that has just ended. The caller has cancelled the query's wait before it.
   *
   * @param isScheduled - Whether `next` has returned the query. No share limits other runs, so their debt could grow without bound.
   * @param sharedRunMs - The duration of another query's run that this one has taken over. Its own next run may take as long.
   */
  onRun(query: Query, beganAt: number, isScheduled: boolean, sharedRunMs?: number): void {
    const now = this.#clock.now();
    const lastRunMs = sharedRunMs ?? now - beganAt;
    const earlier = this.#histories.get(query);
    const usualMs = Math.min(lastRunMs, earlier?.lastRunMs ?? lastRunMs);
    const lane = usualMs >= SLOW_MS ? this.#slow : this.#quick;
    this.#histories.set(query, { lane, lastRunMs, restsUntil: now + REST * usualMs, rest: null });
    if (isScheduled) this.#chargeLane(earlier === undefined ? this.#untried : lane, beganAt);
  }

  /** Counts the time since `beganAt` against the share of the query's lane. */
  charge(query: Query, beganAt: number): void {
    this.#chargeLane(this.#laneOf(query), beganAt);
  }

  forget(query: Query): void {
    this.cancel(query);
    this.#histories.delete(query);
    if (this.#lanes.every(({ due }) => due.size === 0)) this.#timer.stop();
  }

  #laneOf(query: Query): Lane<Query> {
    return this.#histories.get(query)?.lane ?? this.#untried;
  }

  #chargeLane(lane: Lane<Query>, beganAt: number): void {
    lane.paidAt = Math.max(lane.paidAt, beganAt) + (this.#clock.now() - beganAt) / SHARE;
  }

  #enqueue(query: Query): void {
    this.#laneOf(query).due.add(query);
    this.#onDue();
  }
}
