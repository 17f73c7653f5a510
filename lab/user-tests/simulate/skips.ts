import { captureStack } from '../sandbox/call-site.ts';
import { printBriefly } from '../search/print.ts';
import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';
import type { Deadlines } from './deadlines.ts';
import type { ScriptFaults } from './faults/script-faults.ts';
import type { ScriptCheckers } from './script-checkers.ts';
import { ANSWER_US, checkDuration, isDelay, type ScriptThread, type Wait } from './script-thread.ts';

const DEADLINES_MAX = 1_000;
/** A skip stops for this many of the script's delays of a similar length. A worker that polls would never let it jump. */
const STOPS_PER_LENGTH_MAX = 100;
/** A delay of at least this length is taken for a schedule, of which each round matters, and not for polling. */
const SCHEDULE_MS_MIN = 60_000;
/** Timers that are due within this time of a stop fire at that stop. It covers the rounding of the log's time. */
const SLACK_MS = 50;
/** A jump ends this many election timeouts before a deadline. A split vote then only delays that timer a little. */
const RECOVERY_ELECTIONS = 2;
/** At any other stop the nodes may crash, which would lose the jump's time unless a leader has recorded it. */
const SAFE_RECOVERY_ELECTIONS = 8;
/** A skip waits this many election timeouts for something that a lasting fault may prevent. */
const PATIENCE_ELECTIONS = 30;
const POLL_US = 5_000;

interface SkipParts {
  readonly cluster: WitnessedCluster;
  readonly thread: ScriptThread;
  readonly faults: ScriptFaults;
  readonly checkers: ScriptCheckers;
  readonly deadlines: Deadlines;
  /** The longest election timeout. */
  readonly electionMs: number;
}

/**
 * Implements `cluster.skip`. The time moves from one *stop* to the next: a deadline of the state machine, the end of
 * a sleep or timer of the script, or a change of the faults.
 *
 * A jump costs the cluster its leader, as a pause of all machines would. So it ends shortly before the stop, and the
 * rest is simulated as usual. By the stop, a new leader has recorded the time, and the timer fires when it is due.
 */
export class Skips {
  readonly warnings = new Set<string>();
  readonly #parts: SkipParts;
  readonly #recoveryMs: number;
  readonly #patienceMs: number;

  constructor(parts: SkipParts) {
    this.#parts = parts;
    this.#recoveryMs = RECOVERY_ELECTIONS * parts.electionMs;
    this.#patienceMs = PATIENCE_ELECTIONS * parts.electionMs;
  }

  /** @throws RangeError, or Error if another skip is in progress. */
  skip(ms: number): Promise<void> {
    const { thread } = this.#parts;
    checkDuration('skip', ms);
    if (thread.isSkipping)
      throw new Error('skip: another skip is in progress. Await it first, or sleep beside it');
    const work = async (): Promise<void> => {
      thread.isSkipping = true;
      await this.#pass(ms, captureStack());
      thread.isSkipping = false;
      thread.expectChangeIn(0);
    };
    return thread.wait(() => `skip(${ms})`, work, ms, 'skip');
  }

  get #nowMs(): number {
    return this.#parts.cluster.nowMs;
  }

  async #pass(ms: number, site: object): Promise<void> {
    const { thread, faults, deadlines } = this.#parts;
    const endMs = this.#nowMs + ms - ANSWER_US / 1000;
    const stopsByLength = new Map<number, number>();
    const stopsFor = (delay: Wait): number => stopsByLength.get(lengthClassOf(delay)) ?? 0;
    let deadlinesPassed = 0;
    let isStalled = false;
    for (let stopMs = this.#nowMs; stopMs < endMs && thread.isRunning;) {
      await this.#awaitCalm(endMs);
      const { timer, atMs } = deadlines.next;
      const [delay] = thread.waits
        .filter((wait) => isDelay(wait) && stopsFor(wait) < STOPS_PER_LENGTH_MAX)
        .sort((a, b) => a.dueMs - b.dueMs);
      const cannotFire = isStalled && atMs < this.#nowMs - this.#recoveryMs;
      stopMs = Math.min(endMs, cannotFire ? endMs : atMs, delay?.dueMs ?? endMs, faults.nextChangeMs);
      if (stopMs === delay?.dueMs) stopsByLength.set(lengthClassOf(delay), stopsFor(delay) + 1);
      if (stopMs === atMs) deadlinesPassed += 1;
      if (deadlinesPassed > DEADLINES_MAX) {
        const message = `skip(${ms}) has passed ${DEADLINES_MAX} deadlines, and the next is that of the timer ${printBriefly(timer)}. Skip less time at once, or make that timer stop or repeat less often`;
        return thread.fail({ message, site });
      }
      await this.#advanceTo(
        stopMs,
        stopMs === atMs ? this.#recoveryMs : SAFE_RECOVERY_ELECTIONS * this.#parts.electionMs,
      );
      isStalled = stopMs === atMs && !(await this.#awaitTimers());
    }
    await this.#awaitTimers();
  }

  /** Waits until a jump would disturb nothing, or until the skip is over. Failing that, it waits for the followers alone. */
  async #awaitCalm(endMs: number): Promise<void> {
    const { cluster, thread, faults, deadlines } = this.#parts;
    const isRecent = ({ kind, sinceMs }: Wait): boolean =>
      kind === 'call' && this.#nowMs < sinceMs + this.#patienceMs;
    // A subscriber, a waiting query or a worker that polls needs a moment to notice what happened at the last stop.
    const noticedMs = this.#nowMs + (thread.waits.some(({ kind }) => kind !== 'skip') ? this.#recoveryMs : 0);
    const isCalm = (): boolean =>
      this.#nowMs >= noticedMs &&
      // A jump would make a late value hours late. The margin lets the value behind it begin its own delay.
      this.#nowMs >= thread.heldUntilMs + POLL_US / 1000 &&
      this.#nowMs >= faults.changedAtMs + this.#recoveryMs &&
      deadlines.isLeaderCurrent &&
      !deadlines.areEntriesInFlight &&
      !thread.waits.some(isRecent) &&
      cluster.world.settled() !== null;
    await this.#until(() => this.#nowMs >= endMs || isCalm());
    await this.#until(() => this.#nowMs >= endMs || !deadlines.areEntriesInFlight);
  }

  async #advanceTo(stopMs: number, marginMs: number): Promise<void> {
    const { cluster, thread, checkers, deadlines } = this.#parts;
    const { simulation } = cluster;
    const landingMs = stopMs - marginMs;
    if (landingMs > this.#nowMs + this.#recoveryMs && thread.isRunning) {
      if (deadlines.areEntriesInFlight && Number.isFinite(deadlines.next.atMs))
        this.warnings.add(
          'skip() had to jump while a follower was behind, so timers may have fired late: end the calls and the faults first',
        );
      if (thread.waits.some((wait) => isSchedule(wait) && wait.dueMs < landingMs))
        this.warnings.add(
          `skip() stopped for only ${STOPS_PER_LENGTH_MAX} rounds of a timer of the script, and jumped over later ones: skip less time at once`,
        );
      checkers.allowForJumps();
      simulation.jumpTo(Math.round(landingMs * 1000));
    }
    await simulation.sleep(Math.max(0, Math.round(stopMs * 1000) - simulation.nowUs));
  }

  /** Waits for a leader that has fired the timers that are due now. Returns false if none does, as with full disks. */
  #awaitTimers(): Promise<boolean> {
    const { cluster, deadlines } = this.#parts;
    const dueMs = this.#nowMs + SLACK_MS;
    return this.#until(() => cluster.world.leaderHasQuorum && deadlines.next.atMs > dueMs);
  }

  /** Returns false if the patience has run out. */
  async #until(isMet: () => boolean): Promise<boolean> {
    const giveUpMs = this.#nowMs + this.#patienceMs;
    while (!isMet()) {
      if (this.#nowMs >= giveUpMs) return false;
      await this.#parts.cluster.simulation.sleep(POLL_US);
    }
    return true;
  }
}

function isSchedule(wait: Wait): boolean {
  return isDelay(wait) && Math.round(wait.dueMs - wait.sinceMs) >= SCHEDULE_MS_MIN;
}

/** Delays within a factor of about two count as one length, so that jitter makes no difference. */
function lengthClassOf({ sinceMs, dueMs }: Wait): number {
  return Math.round(Math.log2(1 + dueMs - sinceMs));
}
