// A stuck script must fail with its line, and not hang the test. Each of these checks catches another mistake:
//
// - `isOver` finds an unfinished script without a wait. It awaits a file, or a promise that nothing settles.
// - `#checkWoken` finds a script that runs in an event that has not answered it. It has awaited real work
//   while a call, sleep or timer was pending too.
// - `#checkPatience` finds a wait that gets no answer, such as a call to a node that stays paused.
// - `#checkLoop` finds a loop that lets time pass but never ends, such as retries against a node that stays down.
// - `StepLimit` finds a loop that lets no time pass, and polls a promise, a status or the clock.
// - `Watchdog` finds a loop that calls nothing that could count its steps, such as `while (!done);`.
import { AsyncResource } from 'node:async_hooks';
import type { HolderHome } from '../../../src/common/leases/holder-home.ts';
import type { TimerHandle } from '../../../src/platform/clock.ts';
import type { SimulatedClock } from '../../worlds/world/simulated/engine/clock.ts';
import type { Simulation } from '../../worlds/world/simulated/engine/simulation.ts';
import { isBug } from '../programs/errors.ts';
import { atLineOf, captureStack, lineOf, ownLineOf } from '../sandbox/call-site.ts';
import { COMPUTATION_US } from '../sandbox/computation.ts';
import { isInEndedEnvironment, type TimerClock } from '../sandbox/environment.ts';
import { realNow } from '../sandbox/real-clock.ts';
import { RealWork } from '../sandbox/real-work.ts';
import type { PackageTimers } from '../sandbox/script/package-timers.ts';
import { ScriptEnvironment } from '../sandbox/script/script-environment.ts';
import { exitFromLoop, StepLimit, silence } from '../sandbox/step-limit.ts';
import { describeThrown, type Failure } from './failure.ts';
import type { Watchdog } from './watchdog.ts';

/** A script is stuck after this long without an answer, a sleep or a planned change of the faults. */
const PATIENCE_MS = 30_000;
/** Every answer takes this long to reach the script, so that time passes in a loop that retries at once. */
export const ANSWER_US = 1_000;
/** A script counts as an endless loop once it has been active for this long. */
const ACTIVE_MAX_MS = 180_000;
/** With `timeMs`, it does so once that real time has passed, and it has been active for this long. */
const TIMED_ACTIVE_MAX_MS = 60_000;
/** A long sleep is no sign of a loop, so only this much of it counts as activity. */
const COUNTED_GAP_MS = 1_000;
/** A wait counts as at least this much, because a minute of instant retries would outlast the test's timeout. */
const COUNTED_WAIT_MS = 10;
/** A call to the cluster counts as this many steps of a busy loop, because it costs more than a promise. */
const STEPS_PER_CALL = 20;
/** The watchdog interrupts a blocked script every second, and this many stacks are searched for the loop's line. */
const INTERRUPTIONS_MAX = 6;
/** An idle cluster needs seconds of real time for a sleep that has this much left. */
const LONG_SLEEP_MS = 240_000;

interface ThreadOptions {
  readonly seed: number;
  readonly timeMs: number | undefined;
  readonly watchdog: Watchdog;
  readonly packageTimers: PackageTimers;
  /** Called once if the script idles in a long sleep or timer, with its description and line. */
  readonly onLongSleep: (what: string) => void;
}

export interface Wait {
  /** An `event` is that of a subscription or a watch, which may rightly never come. */
  readonly kind: 'call' | 'event' | 'sleep' | 'timer' | 'skip';
  readonly sinceMs: number;
  readonly what: () => string;
  readonly site: object;
  /** The time by which the wait ends at the latest, if it has a duration or a timeout. */
  readonly dueMs: number;
}

/**
 * Runs a script inside a simulation, and knows what it waits for. The script runs only in the events that
 * answer it. If it is unfinished after such an event and has no wait in the simulation, no later event can
 * wake it.
 */
export class ScriptThread {
  failure: Failure | null = null;
  /** Set during `skip`, which has a limit of its own, so that the time counts neither as a loop nor as a long sleep. */
  isSkipping = false;
  readonly #simulation: Simulation;
  /** The time at which the last late answer or value arrives. */
  heldUntilMs = 0;
  readonly #timeMs: number | undefined;
  readonly #beganAt = realNow();
  readonly #environment = new ScriptEnvironment({
    isAnswered: () => this.isAnswered,
    timerClock: () => this.#packageTimers.clockFor(this.#timerClock),
    computer: (work, next) => this.#compute(work, next),
    onClockRead: () => this.throwIfBusy(1),
    beforeIoEnds: () => {
      // Quick I/O can end before the next event. The verdict must not depend on that.
      this.#wokenInEvent = -1;
    },
    onContinuation: (resource) => {
      if (this.#steps.count(() => this.#failBusy()) !== null) silence(resource);
    },
  });
  readonly #timerClock: TimerClock = {
    now: () => this.#nowMs,
    setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback),
    clearTimer: ({ timer }) => void this.#waits.delete(timer as Wait),
  };
  #onLongSleep: ThreadOptions['onLongSleep'] | null;
  readonly #packageTimers: PackageTimers;
  readonly #steps: StepLimit;
  readonly #watchdog: Watchdog;
  /** The async context of the lab. A replica that a call starts must not inherit that of the script. */
  readonly #lab = new AsyncResource('KontikiLab');
  readonly #waits = new Set<Wait>();
  /** The calls of `poll` that are in progress. */
  readonly #polls = new Set<{ readonly untilMs: number }>();
  /** Each function finishes one pending computation in real time. These are no waits, because a logger's must change no run. */
  readonly #computations = new Set<() => void>();
  /** The script's stack for each error of a call. The error's own stack shows only the replica. */
  readonly #sites = new WeakMap<object, object>();
  #state: 'new' | 'running' | 'ended' = 'new';
  #lastWait: Wait | null = null;
  #isReleased = false;
  #wokenInEvent = 0;
  #wokenAtMs = 0;
  #changeAtMs = 0;
  #activeMs = 0;

  constructor(simulation: Simulation, { seed, timeMs, watchdog, packageTimers, onLongSleep }: ThreadOptions) {
    this.#packageTimers = packageTimers;
    this.#onLongSleep = onLongSleep;
    this.#simulation = simulation;
    this.#timeMs = timeMs;
    const exit = (message: string): void =>
      this.#lab.runInAsyncScope(() => exitFromLoop(`simulate: With seed ${seed}, ${message}`));
    this.#steps = new StepLimit(simulation, ({ message }) => exit(message));
    this.#watchdog = watchdog;
    let interruptions = 0;
    watchdog.onBlocked = () => {
      if (!this.#environment.isInScript) return;
      interruptions += 1;
      // A loop of promises can be interrupted between two of its steps, where the stack has none of its lines.
      if (lineOf(captureStack()) === null && interruptions < INTERRUPTIONS_MAX) return;
      exit(`${this.#failBusy().message}, or raise \`timeMs\` if it is a long computation`);
    };
  }

  /** The script's stack at its latest wait, or undefined once it has returned. */
  get site(): object | undefined {
    return this.#state === 'running' ? ([...this.#waits].at(-1) ?? this.#lastWait)?.site : undefined;
  }

  get waits(): Wait[] {
    return [...this.#waits];
  }

  get isRunning(): boolean {
    return this.#state === 'running' && this.failure === null;
  }

  /**
   * Whether code that a script has left behind is calling the ended cluster, such as the timer of a package. Nothing
   * could catch its error, which would fail another test, so its calls do nothing.
   */
  get isCalledByLeftover(): boolean {
    return this.#isReleased && isInEndedEnvironment();
  }

  start(script: () => unknown, clock: SimulatedClock): void {
    const random = this.#simulation.random.stream('script');
    this.#simulation.schedule(0, 'the script starts', () => {
      this.#state = 'running';
      this.#wake();
      this.#environment
        .run(clock, random, async () => script())
        .then(
          () => {
            if (this.#checkWoken()) this.#state = 'ended';
          },
          (error) => this.onThrown(error, 'the script threw'),
        );
    });
  }

  /** Returns the services for the leases and the queue workers that the script holds itself, through a client or a node. */
  homeOf(caller: string): HolderHome {
    const setTimer = (delayMs: number, callback: () => void): TimerHandle =>
      this.#setTimer(delayMs, AsyncResource.bind(callback));
    const { now, clearTimer } = this.#timerClock;
    return {
      // A holder reads the wall clock only to notice that its machine was suspended.
      clock: { now, wall: now, setTimer, clearTimer, endOfTurn: (callback) => void setTimer(0, callback) },
      random: this.#simulation.random.stream(`holders of ${caller}`),
      runTask: async (run) => {
        try {
          return await run();
        } catch (error) {
          if (isBug(error)) this.onThrown(error, 'a task of the script threw');
          throw error;
        }
      },
    };
  }

  /** Refuses all further calls, and abandons the script's waits, which then never settle. */
  release(): void {
    this.#isReleased = true;
    this.isSkipping = false;
    this.#state = 'ended';
    this.#endEnvironment();
  }

  /** Only the first failure is kept. */
  fail(failure: Failure): void {
    this.failure ??= failure;
  }

  onThrown(error: unknown, how: string): void {
    const site = this.#sites.get(Object(error)) ?? (ownLineOf(error) === null ? this.site : Object(error));
    this.fail({ message: `${how} ${describeThrown(error)}`, cause: error, site });
  }

  /** Returns whether the script has ended, has failed or is stuck. Call it after every event. */
  isOver(): boolean {
    if (this.isRunning) {
      if (this.#waits.size > 0) this.#checkPatience();
      else if (this.#computations.size === 0) this.#failOutside();
    }
    // A loop that the script has started can outlast its return, so it is watched until that event is over.
    if (this.#state === 'ended') this.#endEnvironment();
    return this.#state === 'ended' || this.failure !== null;
  }

  /** Notes that a fault will begin or end, so that the script may wait for that. */
  expectChangeIn(ms: number): void {
    this.#changeAtMs = Math.max(this.#changeAtMs, this.#nowMs + ms);
  }

  /** Counts a look at something that only a later event can change, and throws to end a busy loop. */
  throwIfBusy(steps = STEPS_PER_CALL): void {
    if (this.isCalledByLeftover) return;
    const error = this.#steps.count(() => this.#failBusy(), steps);
    if (error !== null) throw error;
  }

  /**
   * Makes a synchronous call of the script.
   *
   * @param inert - The result if `isCalledByLeftover`.
   */
  call(work: () => void): void;
  call<Result>(work: () => Result, inert: Result): Result;
  call(work: () => unknown, inert?: unknown): unknown {
    return this.isCalledByLeftover ? inert : this.#call(work);
  }

  #call<Result>(work: () => Result): Result {
    if (this.#isReleased) throw new Error('this simulated cluster has ended: use it only inside its script');
    this.#checkWoken();
    this.throwIfBusy();
    return this.#lab.runInAsyncScope(work);
  }

  /**
   * Makes an asynchronous call of the script.
   *
   * @param what - Returns the words that follow "waits for".
   * @param withinMs - The duration or timeout that the script has chosen.
   */
  wait<Result>(
    what: () => string,
    work: () => Promise<Result>,
    withinMs = 0,
    kind: Wait['kind'] = 'call',
  ): Promise<Result> {
    this.throwIfBusy(1);
    // A failed script may still be woken by real work, and a rejection could make it retry forever.
    if (this.failure !== null || this.isCalledByLeftover) return new Promise(() => {});
    const wait = this.#newWait(kind, what, Number.isFinite(withinMs) ? withinMs : 0);
    return new Promise((resolve, reject) => {
      const onError = (error: unknown): void =>
        this.#answer(wait, () => {
          this.#sites.set(Object(error), wait.site);
          reject(error);
        });
      this.#call(async () => work()).then((result) => this.#answer(wait, () => resolve(result)), onError);
      this.#waits.add(wait);
      this.#checkLoop(wait);
    });
  }

  /** @throws RangeError */
  sleep(ms: number): Promise<void> {
    checkDuration('sleep', ms);
    const delayUs = Math.max(0, Math.round(ms * 1000) - ANSWER_US);
    return this.wait(
      () => `sleep(${ms})`,
      () => this.#simulation.sleep(delayUs),
      ms,
      'sleep',
    );
  }

  /**
   * Runs a loop of waits that gives up by itself at `untilMs`, which may move. Up to then, it counts as one long wait, so that only an
   * endless series of such loops, or a step that overruns their time, counts as an endless loop.
   */
  async poll<Result>(poll: { readonly untilMs: number }, loop: () => Promise<Result>): Promise<Result> {
    this.#activeMs += COUNTED_GAP_MS;
    this.#polls.add(poll);
    try {
      return await loop();
    } finally {
      this.#polls.delete(poll);
    }
  }

  /** Delays an answer, inside the `work` of its wait. The delay is no sign that the script is stuck, or in a loop. */
  async holdUp(ms: number): Promise<void> {
    this.expectChangeIn(ms);
    this.heldUntilMs = Math.max(this.heldUntilMs, this.#nowMs + ms);
    await this.#simulation.sleep(ms * 1000);
    this.#wokenAtMs = this.#nowMs;
  }

  get #nowMs(): number {
    return this.#simulation.nowUs / 1000;
  }

  /** Whether the current event has woken the script. */
  get isAnswered(): boolean {
    return this.#wokenInEvent === this.#simulation.events;
  }

  #newWait(kind: Wait['kind'], what: Wait['what'], withinMs: number): Wait {
    return { kind, what, site: captureStack(), sinceMs: this.#nowMs, dueMs: this.#nowMs + withinMs };
  }

  #setTimer(delayMs: number, callback: () => void): TimerHandle {
    const wait = this.#newWait('timer', () => `a timer of ${delayMs} ms`, delayMs);
    this.#waits.add(wait);
    this.#simulation.schedule(Math.max(0, Math.round(delayMs * 1000)), 'a timer of the script', () => {
      if (this.isRunning && this.#waits.delete(wait)) this.#callBack(wait, callback, 'a timer');
    });
    return { timer: wait };
  }

  #compute(work: Promise<unknown>, callback: () => void): void {
    const wait = this.#newWait('timer', () => 'a computation', 0);
    const finishInRealTime = (): void => void work.then(() => process.nextTick(callback));
    const deliver = (): void => {
      if (this.isRunning && this.#computations.delete(finishInRealTime))
        this.#callBack(wait, callback, 'a callback');
    };
    this.#computations.add(finishInRealTime);
    RealWork.of(this.#simulation).add(async () => {
      await work;
      this.#simulation.schedule(COMPUTATION_US, 'a computation of the script ends', deliver);
    });
  }

  #callBack(wait: Wait, callback: () => void, what: string): void {
    this.#lastWait = wait;
    // A timer that repeats beside a sleep is no sign of a loop, because the sleep will end.
    this.#wake(!this.waits.some(({ kind }) => kind === 'sleep'));
    this.#checkLoop(this.waits.find(({ kind }) => kind !== 'timer') ?? wait);
    try {
      callback();
    } catch (error) {
      this.onThrown(error, `${what} of the script threw`);
    }
  }

  /** A stream or a pool of random bytes can outlive the test, and would be stuck if its pending computation never ended. */
  #endEnvironment(): void {
    this.#environment.end();
    for (const finishInRealTime of this.#computations) finishInRealTime();
    this.#computations.clear();
  }

  #answer(wait: Wait, settle: () => void): void {
    this.#simulation.schedule(ANSWER_US, 'the script is answered', () => {
      if (this.#state === 'ended') return;
      this.#waits.delete(wait);
      this.#lastWait = wait;
      this.#wake();
      settle();
    });
  }

  #wake(isActivity = true): void {
    this.#watchdog.beat();
    const leastMs = this.#waits.size === 0 ? COUNTED_WAIT_MS : 0;
    const isPolling = this.#polls.values().some(({ untilMs }) => this.#nowMs <= untilMs);
    if (isActivity && !this.isSkipping && !isPolling)
      this.#activeMs += Math.min(COUNTED_GAP_MS, Math.max(leastMs, this.#nowMs - this.#wokenAtMs));
    this.#wokenAtMs = this.#nowMs;
    this.#wokenInEvent = this.#simulation.events;
  }

  /** Fails the run if something outside the simulation has woken the script. */
  #checkWoken(): boolean {
    if (!this.isAnswered) this.#failOutside();
    return this.isAnswered;
  }

  #failOutside(): void {
    const { latest } = this.#environment;
    const what =
      latest === null ? 'such as I/O or a promise that is never settled' : `probably ${latest.what}`;
    this.fail({
      message: `the script waits for something outside the simulation, ${what}. Await only the cluster, timers and computations, and do other work before simulate()`,
      site: latest?.site ?? this.site,
    });
  }

  #failBusy(): Error {
    const site = captureStack();
    const message = `the script is in a loop${atLineOf(site)} that lets no simulated time pass. Await cluster.sleep() in it`;
    this.fail({ message, site });
    return new Error(message);
  }

  #checkPatience(): void {
    const sinceMs = this.#nowMs - PATIENCE_MS;
    if (this.#wokenAtMs > sinceMs || this.isSkipping) return;
    this.#noteLongSleep();
    if (this.#changeAtMs > sinceMs) return;
    for (const { dueMs } of this.#waits) if (dueMs > sinceMs) return;
    const awaited = [...new Set([...this.#waits].map(({ what }) => what()))].slice(-3).join(', and for ');
    this.fail({
      message: `after ${PATIENCE_MS / 1000} s of simulated time, the script still waits for ${awaited}. Heal the fault that prevents it, or sleep until it is due`,
      site: this.site,
    });
  }

  #noteLongSleep(): void {
    if (this.#onLongSleep === null) return;
    const [next] = this.waits.filter(isDelay).sort((a, b) => a.dueMs - b.dueMs);
    if (next === undefined || next.dueMs < this.#nowMs + LONG_SLEEP_MS) return;
    this.#onLongSleep(next.what() + atLineOf(next.site));
    this.#onLongSleep = null;
  }

  #checkLoop({ what, site }: Wait): void {
    const timeMs = this.#timeMs;
    if (this.#activeMs < (timeMs === undefined ? ACTIVE_MAX_MS : TIMED_ACTIVE_MAX_MS)) return;
    if (timeMs !== undefined && realNow() - this.#beganAt < timeMs) return;
    this.fail({
      message: `the script has not ended after ${Math.round(this.#nowMs / 1000)} s of simulated time, and now waits for ${what()}. If it is not in an endless loop, ${timeMs === undefined ? 'give it more real time with `runs` and `timeMs`' : `raise \`timeMs\` (${timeMs})`}`,
      site,
    });
  }
}

export function isDelay({ kind }: Wait): boolean {
  return kind === 'sleep' || kind === 'timer';
}

/** @throws RangeError */
export function checkDuration(method: string, ms: number): void {
  if (typeof ms !== 'number' || !(ms >= 0 && ms < 2 ** 40))
    throw new RangeError(`${method}: expected a number of milliseconds, found ${describeThrown(ms)}`);
}
