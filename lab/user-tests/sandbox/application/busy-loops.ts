// Fails the run of an application whose loop never yields to the event loop, and then ends the loop.
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { withEnvironment } from '../environment.ts';
import type { Patches } from '../patches.ts';
import { exitFromLoop, StepLimit, silence } from '../step-limit.ts';
import { refuse } from './refusal.ts';
import { currentThread, loadingThreads } from './threads.ts';

const LOOP = 'a loop that never yields to the event loop';
const ADVICE = 'It would block a real instance too: wait with a timer, or for an event';

const limits = new WeakMap<object, StepLimit>();

/** Counts a step of the code that is executing. @throws NotSimulated once the event has taken too many. */
export function throwIfBusy(what = LOOP, advice = ADVICE): void {
  const error = countStep(currentThread(), what, advice);
  if (error !== null) throw error;
}

/** Counts a new promise, microtask or `nextTick`. */
export function countContinuation(resource: object): void {
  if (countStep(currentThread(), LOOP, ADVICE) !== null) silence(resource);
}

export function countLooksAtSignals(patches: Patches<SimulatedThread>): void {
  const { get } = Object.getOwnPropertyDescriptor(AbortSignal.prototype, 'aborted') as PropertyDescriptor;
  patches.define(AbortSignal.prototype, 'aborted', {
    get() {
      throwIfBusy();
      return get?.call(this);
    },
  });
}

/** Returns the failure of the run if the thread is in a busy loop. */
function countStep(thread: SimulatedThread | undefined, what: string, advice: string): Error | null {
  if (thread === undefined || loadingThreads.has(thread)) return null;
  const { simulation } = thread;
  const limit = limits.getOrInsertComputed(simulation, () => new StepLimit(simulation, exitWith));
  return limit.count(() => refuse(thread, what, advice));
}

function exitWith({ message }: Error): void {
  withEnvironment(undefined, () => exitFromLoop(`kontiki/lab: ${message}`));
}
