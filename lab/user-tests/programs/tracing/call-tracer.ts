import { AsyncLocalStorage } from 'node:async_hooks';
import { OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { Schedule } from '../../../../src/coordination/jobs/schedule.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { RequestCourse } from '../../../model/scenario/feature-specs.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { callbackContext } from '../../sandbox/application/thread-environment.ts';
import {
  type Call,
  FIRST_CALL,
  failureOf,
  type Invocation,
  LATER_CALL,
  outcomeOf,
  placeOf,
} from '../calls.ts';
import { isBug, noteOwnAbort } from '../errors.ts';
import type { Sighting } from '../explanation/key-sightings.ts';
import type { Edge } from '../planning/plan.ts';
import type { RunContext } from '../run-context.ts';
import type { Tracer } from './traced-service.ts';

/** A fault during a call occurs within this time, which is about as long as a commit takes. */
const DURING_US = 4000;
/** Recording a call is slow, so a loop of failing calls gets a lower limit than other busy loops. */
const RETRIES_PER_EVENT_MAX = 2000;
/** The limit for calls with any arguments, because each attempt may have a new id or counter. */
const FAILURES_PER_EVENT_MAX = 20_000;
const ANY_CALL = '';

/** The sites that the innermost task or callback has called so far. */
const sitesOfCallback = new AsyncLocalStorage<Set<string>>();

/** Records the calls of one process, and stops at their edges for the faults that are due. */
export class CallTracer implements Tracer {
  readonly instance: NodeId;
  readonly pending = new Set<Call>();
  /** Whether the application has closed its service, or one of the service's clients. */
  hasClosed = false;
  readonly #run: RunContext;
  readonly #thread: SimulatedThread;
  /** The sites that the process has called outside any task or callback. */
  readonly #sites = new Set<string>();
  /** Pending while a call waits for its fault. Later calls wait too, so that they do not overtake it. */
  #gate: Promise<void> | null = null;
  /** For the calls of the current event, by their text: how often one was retried, and the run's calls at its last failure. */
  #retries = { event: 0, byText: new Map<string, { count: number; calls: number }>() };

  constructor(run: RunContext, instance: NodeId, thread: SimulatedThread) {
    this.#run = run;
    this.instance = instance;
    this.#thread = thread;
  }

  async trace<Result>(
    invocation: Invocation,
    perform: (call: Call) => Result | PromiseLike<Result>,
  ): Promise<Result> {
    const run = this.#run;
    // This also ends a loop that would never let the simulation reach its next event.
    if (run.failure !== null) return new Promise(() => {});
    const sites = sitesOfCallback.getStore() ?? this.#sites;
    const marks = [...(invocation.marks ?? []), sites.has(invocation.site) ? LATER_CALL : FIRST_CALL];
    sites.add(invocation.site);
    const call = run.addCall(this.instance, { ...invocation, marks });
    const [position, { events }] = [run.calls.length, run.simulation];
    this.pending.add(call);
    if (this.#stopsAt(call, 'before')) await this.#gate;
    const inject = run.faultAt(call, 'during');
    if (inject !== null) run.simulation.schedule(this.#thread.random.integer(0, DURING_US), 'fault', inject);
    let settle: () => Result;
    try {
      const result = await (call.role === 'callback'
        ? sitesOfCallback.run(new Set(), () => callbackContext.run(call, perform, call))
        : perform(call));
      call.outcome = outcomeOf(call, result, run.nowMs);
      settle = () => result;
    } catch (error) {
      call.outcome = failureOf(error, run.nowMs);
      noteOwnAbort(error, call.signal);
      if (isBug(error)) run.failThrown(this.instance, error);
      if (events === run.simulation.events) this.#countRetry(call, position, error);
      settle = () => {
        throw error;
      };
    }
    if (this.#stopsAt(call, 'after')) await this.#gate;
    this.pending.delete(call);
    const course = call.destination === undefined ? run.disturbances.get(call) : undefined;
    if (course !== undefined) await this.#disturbAnswer(call, course);
    return settle();
  }

  async judge(run: () => unknown): Promise<unknown> {
    try {
      return await sitesOfCallback.run(new Set(), run);
    } catch (error) {
      if (isBug(error)) this.#run.failThrown(this.instance, error);
      throw error;
    }
  }

  /** Delays or loses an answer of the cluster. That happens above the client, whose session would hide a loss by retrying. */
  async #disturbAnswer(call: Call, { answer, answerAfterMs = 0 }: RequestCourse): Promise<void> {
    const outcome = call.outcome as NonNullable<Call['outcome']>;
    if (answer === undefined) {
      await sleep(this.#thread.clock, answerAfterMs);
      call.outcome = { ...outcome, atMs: this.#run.nowMs };
      return;
    }
    call.outcome = {
      ...outcome,
      kind: 'unknown',
      text: `${outcome.text}, but its caller got OutcomeUnknown`,
    };
    throw new OutcomeUnknown('the command was committed, but the simulation lost its answer', {
      reason: 'timed-out',
    });
  }

  /** Called when the process has ended. */
  onEnded(): void {
    for (const call of this.pending)
      call.outcome ??= {
        kind: 'unknown',
        text: 'was cut short by the end of its process',
        atMs: this.#run.nowMs,
      };
  }

  onSchedule(name: string, schedule: Schedule): void {
    const { jobs, nowMs } = this.#run;
    if (!jobs.has(name)) jobs.set(name, { schedule, atMs: nowMs });
  }

  onSkip(message: string): void {
    this.#run.notDone.onSkip(this.instance, message, this.#run.nowMs);
  }

  onLockAnswer(request: Invocation, isGranted: boolean): void {
    this.#run.notDone.onLockAnswer(this.instance, request, isGranted, this.#run.nowMs);
  }

  onSighting(sighting: Sighting): void {
    this.#run.sightings.record(this.instance, sighting, this.#run.nowMs);
  }

  onLease(ttlMs: number): void {
    this.#run.outlast(ttlMs);
  }

  onClose(): void {
    this.hasClosed = true;
  }

  isEnding(): boolean {
    return this.#run.isEnding;
  }

  /** Returns whether the call must wait for the gate. */
  #stopsAt(call: Call, edge: Edge): boolean {
    if (this.#gate !== null) return true;
    const inject = this.#run.faultAt(call, edge);
    if (inject === null) return false;
    this.#gate = new Promise((resolve) => {
      this.#run.simulation.schedule(0, 'fault', () => {
        inject();
        // As the first of the timers, the interrupted code continues before anything else when a pause ends.
        this.#thread.deliver('the call continues', 'timer', () => {
          this.#gate = null;
          resolve();
        });
      });
    });
    return true;
  }

  /** Counts a call that has failed at once, if it began after the last failure of the same call. Concurrent calls do not count. */
  #countRetry(call: Call, position: number, error: unknown): void {
    const run = this.#run;
    const event = run.simulation.events;
    if (this.#retries.event !== event) this.#retries = { event, byText: new Map() };
    const retriesOf = (text: string): number => {
      const { count, calls } = this.#retries.byText.get(text) ?? { count: 0, calls: 0 };
      if (position > calls) this.#retries.byText.set(text, { count: count + 1, calls: run.calls.length });
      return count;
    };
    if (retriesOf(call.text) >= RETRIES_PER_EVENT_MAX || retriesOf(ANY_CALL) >= FAILURES_PER_EVENT_MAX)
      run.fail(
        `The application retries ${placeOf(call)} without a delay, which blocks its event loop`,
        error,
      );
  }
}
