import { setTimeout as sleep } from 'node:timers/promises';

/** Each caller pauses for this long, so that the load leaves processor time for a member that starts. */
const PAUSE_MS = 40;

/** Starts a background load, and returns a function that stops it. A call may fail, because members are killed meanwhile. */
export function startCallers(count: number, call: () => Promise<unknown>): () => Promise<unknown> {
  let isStopped = false;
  const callers = Array.from({ length: count }, async () => {
    while (!isStopped) await Promise.allSettled([call(), sleep(PAUSE_MS)]);
  });
  return () => {
    isStopped = true;
    return Promise.all(callers);
  };
}
