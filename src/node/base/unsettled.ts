import type { Clock } from '../../platform/clock.ts';

/**
 * Waits up to `ms` for all promises to settle, and resolves with the names of those still pending. Never
 * rejects.
 */
export function unsettledAfter<Name extends string>(
  clock: Clock,
  ms: number,
  parts: Readonly<Record<Name, Promise<unknown>>>,
): Promise<Name[]> {
  const pending = new Set(Object.keys(parts) as Name[]);
  return new Promise((resolve) => {
    const timer = clock.setTimer(ms, () => resolve([...pending]));
    for (const name of pending) {
      const settled = (): void => {
        pending.delete(name);
        if (pending.size > 0) return;
        clock.clearTimer(timer);
        resolve([]);
      };
      parts[name].then(settled, settled);
    }
  });
}
