import type { Clock } from '../../src/platform/clock.ts';

interface Polling {
  /** Describes the condition in the error message. */
  readonly what?: string;
  readonly withinMs?: number;
  readonly everyMs?: number;
}

/** Polls in real time, and resolves with the first result of `probe` that is not undefined. */
export async function eventually<T>(
  probe: () => T | undefined | Promise<T | undefined>,
  { what = 'a condition', withinMs = 10_000, everyMs = 5 }: Polling = {},
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const value = await probe();
    if (value !== undefined) return value;
    if (performance.now() > deadline) throw new Error(`timed out after ${withinMs} ms waiting for: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}

/** Polls in real time until the condition holds. */
export async function until(condition: () => boolean, polling?: Polling): Promise<void> {
  await eventually(() => condition() || undefined, polling);
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export const sleepOn = (clock: Clock, ms: number): Promise<void> =>
  new Promise((resolve) => clock.setTimer(ms, resolve));

/** Returns a promise, and the function that resolves it. */
export function gate<T = void>(): [opened: Promise<T>, open: (value: T) => void] {
  let open = (_value: T): void => {};
  const opened = new Promise<T>((resolve) => {
    open = resolve;
  });
  return [opened, open];
}
