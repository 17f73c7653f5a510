import { brief, type Call, placeOf } from '../calls.ts';

/** Returns a sentence for each step of a cycle of lock holders that wait for each other, or nothing if there is no cycle. */
export function describeDeadlock(calls: readonly Call[]): string[] {
  const open = calls.filter(({ lock, outcome }) => lock !== undefined && outcome === null);
  const holders = open.filter(({ role }) => role === 'callback');
  // A request and its callback have the same stack.
  const waiters = open.filter(({ stack }) => !holders.some((holder) => holder.stack === stack));
  const visited = new Set<Call>();

  function follow(holder: Call, path: readonly (readonly [holder: Call, waiter: Call])[]): typeof path {
    const start = path.findIndex(([one]) => one === holder);
    if (start >= 0) return path.slice(start);
    if (visited.has(holder)) return [];
    visited.add(holder);
    for (const waiter of waiters.filter((call) => isInside(call, holder))) {
      for (const next of holders.filter(({ lock }) => lock === waiter.lock)) {
        const cycle = follow(next, [...path, [holder, waiter]]);
        if (cycle.length > 0) return cycle;
      }
    }
    return [];
  }

  const cycle = holders.map((holder) => follow(holder, [])).find(({ length }) => length > 0) ?? [];
  return cycle.map(
    ([{ instance, lock }, waiter]) => `${instance} holds ${brief(lock)} and waits in ${placeOf(waiter)}`,
  );
}

function isInside({ parent }: Call, callback: Call): boolean {
  return parent !== undefined && (parent === callback || isInside(parent, callback));
}
