/**
 * Lets a handler have a bug that needs a cluster. In a drawn case without one, the log's time is a multiple of 10 ms. When a
 * cluster's commands run again without it, they keep their times, but the date no longer includes the wait for the first leader.
 */
export function isInCluster(meta: {
  readonly time: number;
  readonly stamp: { readonly time: number };
}): boolean {
  return meta.time % 10 > 0 && (meta.stamp.time - meta.time) % 1000 > 100;
}
