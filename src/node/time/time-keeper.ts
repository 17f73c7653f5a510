import { isTimestampOnly } from '../../common/sessions/session-record.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ReplicaId } from '../../raft/identity.ts';
import type { Entry, Index, Term } from '../../raft/log/entry.ts';
import { cachedEntry, lastTerm, termAt } from '../../raft/log/log.ts';
import type { Proposal } from '../../raft/log/proposal.ts';
import type { RaftState } from '../../raft/state.ts';
import { CONTENT_TABLE, isLibraryRecord, VERSIONS_TABLE } from '../../storage/library-format.ts';
import { encodeTimeRecord, TIME_STEP_MS } from '../../storage/time-record.ts';
import type { BootActions } from '../base/boot.ts';
import type { Appended, Appender } from '../base/leader-stage.ts';
import { type BootService, Change } from '../base/service.ts';
import { WakeTimer } from '../base/wake-timer.ts';
import type { TimedState } from './timed-state.ts';

interface Agreement {
  readonly recordsTime: boolean;
  readonly isTrying: boolean;
}

/** The bounds on the interval between time records while timers are pending but not due. */
const CHECKPOINT_MIN_MS = 250;
const CHECKPOINT_MAX_MS = 60_000;
/** The pause after the Raft core has refused a time record. */
const RETRY_MS = 50;
/** The wall clock can jump, so a leader that waits for a date reads it again after this time. */
const DATE_CHECK_MS = 1000;

/**
 * Measures time on this replica's monotonic clock and, on the leader, appends it to the log as time records. The
 * leader never decides that a timer fires; the replicas do when they apply a record (`TimedState`).
 *
 * A record holds the time that has *elapsed* since `#countsFrom`, not a timestamp. A new leader can therefore
 * append commands at once, without knowing the time at the end of its log.
 *
 * **Why no timer fires early.** A timer fires once the records after its command add up to its delay plus
 * `TIME_STEP_MS`. Those records measure disjoint intervals, none of which begins more than `TIME_STEP_MS` before
 * the command was appended:
 *
 * - A leader puts a record before a batch, in the same append, unless its last record is less than `TIME_STEP_MS`
 *   old. Time that a command spent in a queue or on its way from another replica is thus recorded before it.
 * - A follower restarts its count whenever its log may have gained a command or a record. If it is elected, its
 *   first record covers only time after all of those entries were appended.
 * - An activation neither sets a delay nor advances the time, so the count continues through it. The next record
 *   covers the time before the activation, including the trial of its migration.
 *
 * With `replicate: 'writes'`, the leader runs the timers after their record, and a handler can run long after the last
 * record. The `Evaluator` adds that lag to the delays. A timer with a date needs no record until that date.
 *
 * Because followers count too, elections lose no time. A restart loses the time since the last record, if the
 * restarted replica leads before it has received another. While timers are pending, the leader therefore appends
 * a record at intervals. Without pending timers it appends none, and the group can become quiescent.
 */
export class TimeKeeper implements BootService, Appender {
  readonly watches = Change.cluster | Change.log | Change.records | Change.deadline;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #timed: TimedState;
  readonly #agreement: Agreement;
  readonly #actions: BootActions;
  readonly #timer: WakeTimer;
  readonly #next: Appender;
  /** The monotonic time from which the next record counts. */
  #countsFrom: number;
  /** The end of the log when `#countsFrom` was last brought up to date. */
  #seenIndex: Index;
  #seenTerm: Term;
  /** The log may have commands up to this index. Until they are applied, they may hide pending timers. */
  #commandIndex: Index;
  /** The position of the last record that this replica appended, and when it appended the first of that term. */
  #recordIndex: Index = 0;
  #recordTerm: Term = 0;
  #firstRecordAt = 0;
  #refusedAt = Number.NEGATIVE_INFINITY;

  /** @param clock - The clock of the boot. */
  constructor(
    state: RaftState,
    clock: Clock,
    timed: TimedState,
    agreement: Agreement,
    actions: BootActions,
    next: Appender,
  ) {
    this.#next = next;
    this.#state = state;
    this.#clock = clock;
    this.#timed = timed;
    this.#agreement = agreement;
    this.#actions = actions;
    this.#timer = new WakeTimer(clock, () => this.#recordIfDue());
    this.#countsFrom = clock.now();
    this.#seenIndex = state.log.lastIndex;
    this.#commandIndex = state.log.lastIndex;
    this.#seenTerm = lastTerm(state.log);
  }

  /** Like `core.propose`, but puts a time record before the proposals if they need one. */
  propose(
    now: number,
    proposals: readonly Proposal[],
    forwardedBy?: ReplicaId | null,
    isReserved?: boolean,
  ): Appended {
    if (!this.#agreement.recordsTime) return this.#next.propose(now, proposals, forwardedBy, isReserved);
    this.#followLog(now);
    const { clusterId, hardState, log } = this.#state;
    const isFirst = this.#recordTerm !== hardState.term;
    const elapsedMs = Math.floor(now - this.#countsFrom);
    const needsRecord = isFirst || elapsedMs >= TIME_STEP_MS || elapsedMs < 0 || proposals.length === 0;
    let result: Appended;
    if ((needsRecord || this.#next.wantsRecord?.(now)) && !this.#next.isExtending) {
      const settings = isFirst ? { cluster: clusterId ?? '', streams: this.#timed.events.declared } : null;
      const payload = encodeTimeRecord({ elapsedMs: Math.max(0, elapsedMs), settings });
      result = this.#next.propose(now, [{ kind: 'session', payload }, ...proposals], forwardedBy, isReserved);
      if (!result.accepted) return result;
      // The fraction of a millisecond is left for the next record.
      this.#countsFrom += elapsedMs;
      this.#recordIndex = result.from;
      this.#recordTerm = result.term;
      if (isFirst || elapsedMs < 0) this.#firstRecordAt = now;
      result = { ...result, from: result.from + 1 };
    } else result = this.#next.propose(now, proposals, forwardedBy, isReserved);
    this.#commandIndex = log.lastIndex;
    this.#seenIndex = log.lastIndex;
    this.#seenTerm = lastTerm(log);
    return result;
  }

  afterDrain(): boolean {
    const { refused } = this.#timed;
    if (refused.length > 0) for (const event of refused.splice(0)) this.#actions.emit('timer-refused', event);
    const now = this.#clock.now();
    this.#followLog(now);
    this.#arm(this.#nextRecordAt(now));
    // No change marks the end of a trial.
    return this.#agreement.isTrying;
  }

  /** Restarts the count if the log may have gained a command or a time record other than through `propose`. */
  #followLog(now: number): void {
    const { log } = this.#state;
    let isUnaffected = termAt(log, this.#seenIndex) === this.#seenTerm;
    for (let index = log.lastIndex; isUnaffected && index > this.#seenIndex; index -= 1)
      isUnaffected = this.#continuesThrough(cachedEntry(log, index));
    if (!isUnaffected) {
      this.#countsFrom = now;
      this.#commandIndex = log.lastIndex;
    }
    this.#seenIndex = log.lastIndex;
    this.#seenTerm = lastTerm(log);
  }

  /** If no delay can be pending, an activation restarts the count, so that a new cluster's time does not include its start. */
  #continuesThrough(entry: Entry | undefined): boolean {
    if (entry === undefined || !isOfActivation(entry)) return isUntimed(entry);
    return this.#timed.timers.size > 0 || this.#state.appliedIndex < this.#commandIndex;
  }

  /** Returns when a record is needed even if no command arrives, or null if none is needed for now. */
  #nextRecordAt(now: number): number | null {
    const { appliedIndex, termStartIndex, hardState, clusterId } = this.#state;
    if (this.#agreement.isTrying) return null;
    // The applied time corresponds to `#countsFrom` only once every record in the log is applied.
    if (!this.#agreement.recordsTime || appliedIndex < Math.max(termStartIndex, this.#ownRecordIndex))
      return null;
    const isPaused = now >= this.#refusedAt && now < this.#refusedAt + RETRY_MS;
    const earliest = isPaused ? this.#refusedAt + RETRY_MS : now;
    if (this.#untilDateMs() <= 0 || this.#next.needsRecord) return earliest;
    const isFirst = this.#recordTerm !== hardState.term;
    const remainingMs = this.#timed.timers.untilNextMs;
    if (
      isFirst &&
      (remainingMs !== null || !this.#timed.hasOwnSettings(clusterId) || this.#timed.needsCleanup)
    )
      return earliest;
    if (remainingMs === null) return null;
    // If the clock has jumped back, a record restarts the count.
    if (now < this.#countsFrom) return earliest;
    // The interval grows with the leader's tenure, so that even frequent restarts lose only part of the time.
    const tenureMs = this.#countsFrom - this.#firstRecordAt;
    const intervalMs = Math.max(CHECKPOINT_MIN_MS, Math.min(remainingMs / 4, tenureMs, CHECKPOINT_MAX_MS));
    return Math.max(this.#countsFrom + Math.min(remainingMs, intervalMs), earliest);
  }

  get #ownRecordIndex(): Index {
    return this.#recordTerm === this.#state.hardState.term ? this.#recordIndex : 0;
  }

  /** Returns infinity unless this replica leads, and a timer has a date. */
  #untilDateMs(): number {
    const dateMs = this.#state.role === 'leader' ? this.#timed.nextDateMs : Infinity;
    return dateMs === Infinity ? dateMs : dateMs - Math.floor(this.#clock.wall());
  }

  #arm(at: number | null): void {
    const untilDateMs = this.#untilDateMs();
    if (at !== null) this.#timer.arm(at);
    // A date that is due has set `at`, unless the leader cannot append now, or the clock has only just reached it.
    if (untilDateMs !== Infinity)
      this.#timer.arm(
        this.#clock.now() + (untilDateMs > 0 ? Math.min(untilDateMs, DATE_CHECK_MS) : RETRY_MS),
      );
    else if (at === null && (this.#state.role !== 'leader' || this.#timed.timers.size === 0))
      this.#timer.disarm();
  }

  #recordIfDue(): void {
    if (this.#actions.isOver()) return;
    this.#actions.schedule(this);
    const now = this.#clock.now();
    this.#followLog(now);
    const at = this.#nextRecordAt(now);
    if (at === null || at > now) this.#arm(at);
    else
      this.#actions.input((inputAt) => {
        if (!this.propose(inputAt, []).accepted) this.#refusedAt = inputAt;
      });
  }
}

/** Whether an entry is known to neither set a timer nor advance the time. */
function isUntimed(entry: Entry | undefined): boolean {
  if (entry === undefined || entry.kind === 'command') return false;
  return entry.kind !== 'session' || isTimestampOnly(entry.payload);
}

/** Whether an entry is an activation, or a part of its content. */
function isOfActivation(entry: Entry): boolean {
  if (entry.kind !== 'session' || !isLibraryRecord(entry)) return false;
  return entry.payload[1] === VERSIONS_TABLE || entry.payload[1] === CONTENT_TABLE;
}
