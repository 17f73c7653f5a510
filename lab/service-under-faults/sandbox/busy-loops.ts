// Fails the run of an application whose loop never yields to the event loop, and then ends the loop.
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { enterThread, loadingThreads, type Patches, threadContext } from './context.ts';
import { refuse } from './refusal.ts';
import { exitFromLoop, StepLimit, silence } from './step-limit.ts';

const LOOP = 'a loop that never yields to the event loop';
const ADVICE = 'It would block a real instance too: wait with a timer, or for an event';

const limits = new WeakMap<object, StepLimit>();

/** Counts a step of the code that is executing. @throws NotSimulated once the event has taken too many. */
export function throwIfBusy(what = LOOP, advice = ADVICE): void {
  const error = countStep(threadContext.getStore(), what, advice);
  if (error !== null) throw error;
}

/** Counts a new promise, microtask or `nextTick`. */
export function countContinuation(resource: object): void {
  if (countStep(threadContext.getStore(), LOOP, ADVICE) !== null) silence(resource);
}

export function countLooksAtSignals(patches: Patches): void {
  patches.beforeGet(AbortSignal.prototype, 'aborted', throwIfBusy);
}

/** Returns the failure of the run if the thread is in a busy loop. */
function countStep(thread: SimulatedThread | undefined, what: string, advice: string): Error | null {
  if (thread === undefined || loadingThreads.has(thread)) return null;
  const { simulation } = thread;
  let limit = limits.get(simulation);
  if (limit === undefined) {
    limit = new StepLimit(simulation, exitWith);
    limits.set(simulation, limit);
  }
  return limit.count(() => refuse(thread, what, advice));
}

function exitWith({ message }: Error): void {
  enterThread(undefined, () => exitFromLoop(`serviceUnderFaults: ${message}`));
}
