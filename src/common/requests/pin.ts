import { KontikiError } from '../errors.ts';

/** The only cluster that may receive a call. If it is null, the answer sets it to the cluster that it came from. */
export interface Pin {
  clusterId: string | null;
}

export const unpinned = (): Pin => ({ clusterId: null });

export function isClusterChange(error: unknown): error is KontikiError {
  return error instanceof KontikiError && 'reason' in error && error.reason === 'cluster-changed';
}
