import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
export const collectGarbage = runInNewContext('gc') as () => void;

/**
 * Collects garbage until at most `expected` of the objects are left, and returns their names. One collection is not
 * enough, because V8 sometimes keeps an unreachable object for a moment, such as while it optimizes a function.
 */
export async function stillHeld(held: Map<string, WeakRef<object>>, expected: number): Promise<string[]> {
  for (let attempt = 1; ; attempt += 1) {
    // A WeakRef keeps its target until the end of the turn in which it was used.
    await sleep(attempt === 1 ? 0 : 100);
    collectGarbage();
    const names = [...held].filter(([, state]) => state.deref() !== undefined).map(([name]) => name);
    if (names.length <= expected || attempt === 20) return names;
  }
}
