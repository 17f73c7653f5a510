import type { NodeId } from '../../../../src/raft/identity.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import type { ThreadWatcher } from '../../sandbox/application/threads.ts';
import { applicationFrames, captureStack } from '../../sandbox/call-site.ts';
import { type TimerClock, withEnvironment } from '../../sandbox/environment.ts';
import type { Invocation } from '../calls.ts';
import type { RunContext } from '../run-context.ts';

const WOKEN =
  'it awaited a promise of the test, of `world` or of another worker, which a crash cannot take from it. Let a worker await only the cluster, its timers, fetch() and outside()';

/** Makes each timer of a worker a place for faults, and notices if the worker runs on after its death. */
export class WorkerWatcher implements ThreadWatcher {
  readonly #run: RunContext;
  readonly #id: NodeId;
  readonly #thread: SimulatedThread;

  constructor(run: RunContext, id: NodeId, thread: SimulatedThread) {
    this.#run = run;
    this.#id = id;
    this.#thread = thread;
  }

  timerClock(): TimerClock {
    const { now, setTimer, clearTimer } = this.#thread.clock;
    const [site, stack] = [`timer ${applicationFrames()}`, captureStack()];
    const timer: Invocation = { text: 'a timer', shape: 'timer', site, data: [], role: 'timer', stack };
    return {
      now,
      clearTimer,
      setTimer: (delayMs, callback) => {
        this.#run.lastTimerDueMs.set(this.#id, this.#run.nowMs + delayMs);
        return setTimer(delayMs, () => this.#fire(timer, callback));
      },
    };
  }

  /** A package that has waited for the worker can call its code, which shows when that makes a promise. */
  onContinuation(): void {
    if (this.#thread.alive || applicationFrames({ isSynchronous: true }) === '') return;
    // The frames of the hook would use up the usual length of a stack.
    this.onWoken(captureStack());
  }

  /** JavaScript cannot withhold the continuation of a promise that other code settles. */
  onWoken(site: object): void {
    const error = Object.assign(new Error(WOKEN), { stack: Object(site).stack });
    this.#run.fail(`${this.#id} ran after its process had died`, error);
  }

  #fire(timer: Invocation, callback: () => void): void {
    const run = this.#run;
    const call = run.addCall(this.#id, timer);
    call.outcome = { kind: 'ok', text: 'fired', atMs: run.nowMs };
    const inject = run.faultAt(call, 'before');
    if (inject !== null) withEnvironment(undefined, inject);
    // A crash drops the callback, and a pause holds it.
    this.#thread.deliver('the timer continues', 'timer', () => {
      try {
        callback();
      } catch (error) {
        run.fail(`A timer of ${this.#id} threw`, error);
      }
    });
  }
}
