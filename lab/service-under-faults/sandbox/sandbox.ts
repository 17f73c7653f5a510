import { syncBuiltinESMExports } from 'node:module';
import { countLooksAtSignals } from './busy-loops.ts';
import { simulateClocks } from './clocks.ts';
import { simulateComputation } from './computation.ts';
import { callbackContext, Patches, threadContext } from './context.ts';
import { routeFetch } from './fetch.ts';
import { simulateRandomness } from './randomness.ts';
import { allowOutput, ignoreProcessListeners, refuseRealEffects, watchForRealWork } from './real-io.ts';
import { simulateTimers } from './timers.ts';

let users = 0;
let uninstall = (): void => {};

/**
 * While `work` lasts, code on simulated threads gets simulated time and randomness from the globals and the built-in
 * modules, and cannot do real I/O. Other code notices nothing. Calls may overlap.
 */
export async function withSandbox<Result>(work: () => Promise<Result>): Promise<Result> {
  if (users === 0) uninstall = install();
  users += 1;
  try {
    return await work();
  } finally {
    users -= 1;
    if (users === 0) uninstall();
  }
}

function install(): () => void {
  const patches = new Patches(() => threadContext.getStore());
  for (const patch of [
    simulateTimers,
    simulateClocks,
    simulateRandomness,
    simulateComputation,
    routeFetch,
    refuseRealEffects,
    ignoreProcessListeners,
    allowOutput,
    countLooksAtSignals,
  ])
    patch(patches);
  syncBuiltinESMExports();
  const hook = watchForRealWork();
  return () => {
    hook.disable();
    threadContext.disable();
    callbackContext.disable();
    patches.restore();
    syncBuiltinESMExports();
  };
}
