import type { Clock } from '../doors/clock.ts';

/**
 * Waits up to `ms` for all promises to settle, and resolves with the names of those still pending. Never
 * rejects.
 */
export function unsettledAfter<Name extends string>(
  clock: Clock,
  ms: number,
  parts: Readonly<Record<Name, Promise<unknown>>>,
): Promise<Name[]> {
  const left = new Set(Object.keys(parts) as Name[]);
  return new Promise((resolve) => {
    const timer = clock.setTimer(ms, () => resolve([...left]));
    for (const name of left) {
      const settled = (): void => {
        left.delete(name);
        if (left.size > 0) return;
        clock.clearTimer(timer);
        resolve([]);
      };
      parts[name].then(settled, settled);
    }
  });
}
