/** A due task that has waited longer is reported by `kontiki status` and a service's log. The alert `KontikiTasksWaiting` has the same limit. */
export const TASK_WAIT_MAX_MS = 10 * 60_000;
