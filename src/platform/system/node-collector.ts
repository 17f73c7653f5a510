import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

let collector: (() => void) | undefined;

/** Runs a major garbage collection on this thread. Returns false if the runtime offers none. */
export function collectGarbage(): boolean {
  collector ??= globalThis.gc ?? collectorOfNewContext() ?? exposedCollector();
  collector?.();
  return collector !== undefined;
}

/** V8 gives the function only to a context that is created under this flag. The flag belongs to the program, so it is restored. */
function exposedCollector(): (() => void) | undefined {
  try {
    setFlagsFromString('--expose-gc');
    const exposed = collectorOfNewContext();
    setFlagsFromString('--no-expose-gc');
    return exposed;
  } catch {
    return undefined;
  }
}

function collectorOfNewContext(): (() => void) | undefined {
  return runInNewContext('globalThis.gc');
}
