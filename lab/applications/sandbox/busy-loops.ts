/**
 * Simulated time passes only between two events, so a loop that never yields to the event loop would hang the test, and
 * its timeout too. It would also block a real instance. This file counts the steps of each event, fails the run after too
 * many, and then ends the loop.
 */

import { writeSync } from 'node:fs';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { applicationFrames } from './call-site.ts';
import { enterThread, loadingThreads, type Patches, threadContext } from './context.ts';
import { refuse } from './refusal.ts';

/** A step is a promise, a microtask, or a look at a clock, a signal or the service. */
const STEPS_MAX = 2_000_000;
/** The number of further steps in which the loop's line is looked for. */
const SEARCH_STEPS = 1000;
const LOOP = 'a loop that never yields to the event loop';
const ADVICE = 'It would block a real instance too: wait with a timer, or for an event';
/** A test runner replaces `process.exit`. */
const { reallyExit } = process as unknown as { reallyExit(code: number): never };

const IGNORED: PropertyDescriptor = { get: () => itself, set: () => {} };
/** `await` calls `then` only if the promise has another constructor. */
// biome-ignore lint/suspicious/noThenProperty: This replaces the method of a promise.
const SILENCED = { constructor: { value: undefined }, then: IGNORED, callback: IGNORED };

const progress = new WeakMap<object, { event: number; steps: number; error: Error | null }>();

/** Counts a step of the code that is executing. @throws NotSimulated once the event has taken too many. */
export function throwIfBusy(what = LOOP, advice = ADVICE): void {
  const error = countStep(threadContext.getStore(), what, advice);
  if (error !== null) throw error;
}

/** Counts a new promise, microtask or `nextTick`. An async hook must not throw, so in a busy loop it never calls back instead. */
export function countContinuation(resource: object): void {
  if (countStep(threadContext.getStore(), LOOP, ADVICE) !== null) Object.defineProperties(resource, SILENCED);
}

export function countLooksAtSignals(patches: Patches): void {
  patches.beforeGet(AbortSignal.prototype, 'aborted', throwIfBusy);
}

function itself(this: unknown): unknown {
  return this;
}

/** Returns the failure of the run if the thread is in a busy loop. */
function countStep(thread: SimulatedThread | undefined, what: string, advice: string): Error | null {
  if (thread === undefined || loadingThreads.has(thread)) return null;
  const { simulation } = thread;
  let current = progress.get(simulation);
  if (current?.event !== simulation.events) {
    current = { event: simulation.events, steps: 0, error: null };
    progress.set(simulation, current);
  }
  current.steps += 1;
  if (current.steps <= STEPS_MAX) return null;
  // The first steps may be those of a library or of Kontiki, whose stacks do not show the loop.
  if (current.error === null && (current.steps > STEPS_MAX + SEARCH_STEPS || applicationFrames() !== ''))
    current.error = refuse(thread, what, advice);
  if (current.steps > 2 * STEPS_MAX) exitWith(current.error);
  return current.error;
}

/** JavaScript cannot end a loop such as `while (!done) await null`. Exiting is then the only alternative to a hang. */
function exitWith(error: Error | null): void {
  enterThread(undefined, () => {
    writeSync(2, `serviceUnderFaults: ${error?.message}. The loop cannot be ended, so the process exits.\n`);
    process.emit('exit', 1);
    reallyExit(1);
  });
}
