/** A due task that has waited longer is reported by `kontiki status` and a service's log. The alert `KontikiTasksWaiting` has the same limit. */
export const TASK_WAIT_MAX_MS = 10 * 60_000;

/** A worker without a free place is hung once it has begun no task for this long, although one is due. */
export const WORKER_HUNG_MS = 30_000;
