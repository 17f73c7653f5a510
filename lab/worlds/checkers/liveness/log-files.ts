import type { GroupId } from '../../../../src/raft/identity.ts';

/** Returns the name of the log to which a snapshot file or folder belongs, or null for any other path. */
export function logOfPath(path: string): string | null {
  return /\/snapshots-([^/]+)/.exec(path)?.[1] ?? null;
}

/** Returns the group of a log. A host appends a random suffix to the names of some logs. */
export function groupOfLog(log: string): GroupId {
  return log.replace(/\.[0-9a-f]{16}$/, '');
}

/** Whether a path belongs to a quarantined storage, which only an operator deletes (docs/reference/damage.md#quarantined-copies). */
export const isQuarantined = (path: string): boolean => /\/damaged-\d+(\/|$)/.test(path);
