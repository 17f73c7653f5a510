/**
 * The date by which a job runs, which one wrong clock cannot move. Neither an instance's own date nor the leader's
 * will do, and the log's time is not a date. So the instances that schedule a job vote: each publishes a reading of
 * its clock at every occurrence, and the job's time is the latest that a majority of the readings has reached. An old
 * reading is only too early, so it can delay an occurrence but never start one.
 *
 * A reading is the name of a shared lock. It therefore disappears with its instance, and makes no revisions.
 *
 * Renewing the lock's lease writes to every member's disk, so while the next occurrence is far away, a reading *rests*
 * on a long lease. It can then outlive its instance by minutes. That is safe, also for a release that counts it like any
 * other, because its time is before the next occurrence, and its lease ends before then. If the votes are needed sooner,
 * as for a new schedule, the running instances return to short leases, and the readings that still rest are ignored.
 */

import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/timer.ts';
import type { Locks } from '../locks.ts';
import { LIMITS } from '../protocol.ts';
import { lockNameOf, type Reading, readingPrefixOf, readingsIn } from './job-readings.ts';
import type { JobRecord } from './job-record.ts';
import { isSameSpec, type Schedule } from './schedule.ts';

/** A job's record, with the schedule that it names. */
export interface JobProgress {
  readonly record: JobRecord | null;
  readonly schedule: Schedule;
  /** Whether a run is in progress, waiting or requested. */
  readonly isBusy: boolean;
}

export interface ClockContext {
  readonly locks: Locks;
  readonly ttlMs: number;
  readonly revokeUnusedLease: () => void;
}

export interface Verdict {
  /** The job's time. It is before the record's `through` only if the clocks agree that the record is wrong. */
  readonly now: number;
  /** The latest date that the majority's clocks can show, given how old a reading may be. */
  readonly latest: number;
  readonly isConfirmed: boolean;
  /** False if no voter declares the record's schedule. `now` is then the time at which the new one starts. */
  readonly isDeclared: boolean;
}

/** These four are multiples of the time to live. Within two, the readings of a crashed instance have gone. */
const ESTABLISHED_TTLS = 2;
const ALONE_TTLS = 30;
const RESTING_TTLS = 30;
export const READING_TTLS = 6;
/** As in cron, a single clock that is set back by less than this does not repeat occurrences. */
const CORRECTION_MS = 3 * 3_600_000;

export class JobClock {
  readonly #locks: Locks;
  readonly #clock: Clock;
  /** The time to live is also the difference up to which two dates agree. */
  readonly #ttlMs: number;
  readonly #prefix: string;
  /** The schedule that this instance declares. */
  readonly #declared: Schedule;
  readonly #revokeUnusedLease: () => void;
  #own: (Pick<Reading, 'lease' | 'isBehind' | 'isResting'> & { readonly renew: () => void }) | null = null;
  /** The monotonic time since which the votes have been needed, or null while the readings may rest. */
  #neededSince: number | null = null;
  #withdraw = async (): Promise<void> => {};
  /** The monotonic times at which each instance was first seen, and since which only one has been. */
  #seenAt = new Map<number, number>();
  #alone: { readonly lease: number; readonly since: number } | null = null;
  /** This instance's lease when it noted those times. */
  #observer: number | undefined;
  /** Added to the monotonic clock, this gives a date that the job's time is known to have reached. */
  #reachedOffset = Number.NEGATIVE_INFINITY;
  #through = Number.NEGATIVE_INFINITY;
  /** The date since which no voter has declared the record's schedule. */
  #undeclaredSince = Number.POSITIVE_INFINITY;

  constructor(
    name: string,
    declared: Schedule,
    clock: Clock,
    { locks, ttlMs, revokeUnusedLease }: ClockContext,
  ) {
    this.#locks = locks;
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#declared = declared;
    this.#revokeUnusedLease = revokeUnusedLease;
    this.#prefix = readingPrefixOf(name);
  }

  /** The longest time until `decide` must be called again. A resting instance must notice in time that it is needed. */
  get checkIntervalMs(): number {
    return this.#neededSince === null ? this.#ttlMs / 2 : READING_TTLS * this.#ttlMs;
  }

  /** This instance's date, as far as earlier votes and the time since then support it. */
  get supportedWall(): number {
    return Math.min(this.#clock.wall(), this.#clock.now() + this.#reachedOffset);
  }

  /** Call it after using a lock, whose short lease a resting job will not need again soon. */
  afterLock(): void {
    if (this.#own?.isResting) this.#revokeUnusedLease();
  }

  /** Whether this instance's clock is behind the record. If that is news, its reading is replaced at once. */
  checkBehind(record: JobRecord | null): boolean {
    const isBehind = record !== null && this.#clock.wall() < record.through - this.#ttlMs;
    if (this.#own?.isBehind === !isBehind) this.#own.renew();
    return isBehind;
  }

  /**
   * Publishes a reading, and resolves when the next is due. The previous one is withdrawn only afterwards, because the
   * other clocks would decide without this one in between.
   */
  publish(progress: JobProgress, signal: AbortSignal, onPublished: () => void): Promise<void> {
    const clock = this.#clock;
    const wall = Math.floor(clock.wall());
    const [isBehind, restUntil] = [this.checkBehind(progress.record), this.#restUntil(progress)];
    const isResting = this.#neededSince === null && !isBehind && wall < restUntil;
    const { spec } = this.#declared;
    const name = lockNameOf(this.#prefix, {
      wall,
      isBehind,
      spec,
      isResting,
      replaces: this.#own?.lease ?? 0,
    });
    const ttlMs = isResting ? Math.min(RESTING_TTLS * this.#ttlMs, LIMITS.ttlMaxMs) : this.#ttlMs;
    const dueAt = isResting ? restUntil : Math.min(progress.schedule.after(wall), this.#declared.after(wall));
    return new Promise((resolve, reject) => {
      const held: Promise<void> = this.#locks.request(
        name,
        { mode: 'shared', signal, ttlMs },
        async (lock) => {
          const [due, withdrawn] = [new AbortController(), new AbortController()];
          const previous = this.#withdraw();
          this.#withdraw = () => {
            withdrawn.abort();
            return held;
          };
          this.#own = { lease: lock.lease, isBehind, isResting, renew: () => due.abort() };
          previous.then(() => this.afterLock(), reject);
          onPublished();
          const waitMs = Math.min(dueAt - clock.wall(), READING_TTLS * ttlMs);
          // Readings would pile up in an overloaded cluster if the next did not wait for that withdrawal.
          sleep(clock, Math.max(0, Math.ceil(waitMs)), due.signal)
            .then(() => previous)
            .then(resolve, reject);
          await new Promise((end) => {
            if (lock.signal.aborted) end(null);
            for (const cause of [lock.signal, withdrawn.signal]) cause.addEventListener('abort', end);
          });
          if (!withdrawn.signal.aborted) this.#own = null;
          due.abort();
        },
      );
      held.catch(reject);
    });
  }

  /** Counts the votes. Returns null if no instance has published a reading. */
  async decide(progress: JobProgress, signal: AbortSignal): Promise<Verdict | null> {
    const { record } = progress;
    const readings = await this.#read(progress, signal);
    const [first, second] = readings;
    if (first === undefined) return null;
    const [at, ttlMs] = [this.#clock.now(), this.#ttlMs];
    const own = readings.find(({ lease }) => lease === this.#own?.lease);
    const isDeclared =
      own === undefined || readings.some(({ spec }) => isSameSpec(spec, record?.schedule ?? spec));
    this.#undeclaredSince = isDeclared
      ? Number.POSITIVE_INFINITY
      : Math.min(this.#undeclaredSince, Math.floor(this.#clock.wall()));
    const { through = Number.NEGATIVE_INFINITY, isConfirmed: wasConfirmed = false } = record ?? {};
    if (through < this.#through || through - at > this.#reachedOffset) this.#reachedOffset = through - at;
    this.#through = through;

    const isBehind = ({ isBehind, wall }: Reading): boolean => isBehind && wall < through - ttlMs;
    // The earlier of two clocks decides, unless it is behind a time that two clocks have reached before.
    const isOutvoted = wasConfirmed && readings.length === 2 && readings.filter(isBehind).length === 1;
    const voters = isOutvoted ? readings.filter((reading) => !isBehind(reading)) : readings;
    const middle = voters.length >> 1;
    const { wall: time } = voters[middle] as Reading;
    const latest = time + READING_TTLS * RESTING_TTLS * ttlMs;
    const goesBack =
      voters.slice(middle).every(isBehind) && (second !== undefined || time < through - CORRECTION_MS);

    // Time that leaps is a wrong date, or follows an outage. A clock must not decide which while the other instances
    // are about to return, or by voting twice because it has restarted and its former reading still exists.
    const isLeap = goesBack || time > at + this.#reachedOffset + ttlMs;
    const isLongAlone = this.#alone !== null && at - this.#alone.since > ALONE_TTLS * ttlMs;
    const established = voters
      .filter((reading) => (goesBack ? isBehind(reading) : reading.wall >= time))
      .filter(({ lease }) => at - (this.#seenAt.get(lease) as number) > ESTABLISHED_TTLS * ttlMs);
    const isEstablished =
      second === undefined ? isLongAlone : established.length >= Math.min(2, voters.length);
    const mayLeap = isEstablished || (isLeap && this.#isRoutine(time, readings, progress));
    if (wasConfirmed && isLeap && !mayLeap)
      return { now: through, latest, isConfirmed: true, isDeclared: true };
    this.#reachedOffset = Math.max(this.#reachedOffset, time - at);

    // A new schedule must neither run its occurrences from before the change, nor lose those during the wait above.
    const now = goesBack ? time : Math.max(Math.min(time, this.#undeclaredSince), through);
    // A reading that is newer than this instance's own cannot be left over from its predecessor.
    const hasCompany = own !== undefined && readings.some(({ token }) => token > own.token);
    const isSeconded = hasCompany && (second as Reading).wall >= now - ttlMs;
    return { now, latest, isConfirmed: isSeconded || (wasConfirmed && !isLongAlone), isDeclared };
  }

  /**
   * Whether a time only looks like a leap because the instances are new, as after a rolling deploy. It must pass at most
   * one occurrence, every reading must agree, and two instances must have run together. A lease that is newer than this
   * instance's own proves that, because a crashed predecessor got its lease earlier.
   */
  #isRoutine(time: number, readings: readonly Reading[], { record, schedule }: JobProgress): boolean {
    const own = readings.find(({ lease }) => lease === this.#own?.lease);
    if (own === undefined || record === null || time < record.through) return false;
    return (
      readings.some(({ lease }) => lease > own.lease) &&
      readings.every(({ wall }) => wall >= time - this.#ttlMs) &&
      time < schedule.after(schedule.after(record.through))
    );
  }

  /** Returns the date before which a reading may rest. */
  #restUntil({ record, schedule, isBusy }: JobProgress): number {
    if (record === null || isBusy || schedule !== this.#declared) return Number.NEGATIVE_INFINITY;
    return schedule.after(record.through) - (RESTING_TTLS + READING_TTLS) * this.#ttlMs;
  }

  /** Decides whether this instance rests, and returns the readings of the instances that may still be running. */
  #withoutAbsent(readings: Reading[], progress: JobProgress): Reading[] {
    const [at, restUntil] = [this.#clock.now(), this.#restUntil(progress)];
    const { spec } = this.#declared;
    const mayRest =
      this.#clock.wall() < restUntil &&
      readings.every((one) => one.wall < restUntil && !one.isBehind && isSameSpec(one.spec, spec));
    this.#neededSince = mayRest ? null : (this.#neededSince ?? at);
    if (this.#own?.isResting === !mayRest) this.#own.renew();
    // A running instance has had as long to stop resting as it would have had to renew a short lease.
    const haveAnswered = this.#own?.isResting === false && at - (this.#neededSince ?? at) > this.#ttlMs;
    return haveAnswered ? readings.filter(({ isResting }) => !isResting) : readings;
  }

  /** Returns the newest reading of each instance, with the latest time first. */
  async #read(progress: JobProgress, signal: AbortSignal): Promise<Reading[]> {
    const locks = await this.#locks.list({ prefix: this.#prefix, consistency: 'linearizable', signal });
    // Leases may not have aged during an outage, so the time counts only while this instance keeps its own.
    if (this.#own === null || this.#own.lease !== this.#observer)
      [this.#seenAt, this.#alone, this.#neededSince] = [new Map(), null, null];
    this.#observer = this.#own?.lease;
    const readings = this.#withoutAbsent(readingsIn(this.#prefix, locks), progress);
    const [at, leases] = [this.#clock.now(), readings.map(({ lease }) => lease)];
    this.#seenAt = new Map(leases.map((lease) => [lease, this.#seenAt.get(lease) ?? at]));
    if (leases.length !== 1) this.#alone = null;
    else if (this.#alone?.lease !== leases[0]) this.#alone = { lease: leases[0] as number, since: at };
    return readings;
  }
}
