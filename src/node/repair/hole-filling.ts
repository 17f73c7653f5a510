import type { ClusterId } from '../../raft/identity.ts';
import type { Entry, Term } from '../../raft/log/entry.ts';
import type { LogHole } from '../../storage/contract.ts';
import { validateRepair } from '../../storage/validate-write.ts';

/**
 * The facts used to validate the entries that a peer supplies for a hole (a range of entries lost from the
 * log).
 */
export interface HoleContext {
  /** The term of the entry before the missing range, or 0 if there is none. */
  readonly termBefore: Term;
  readonly clusterId: ClusterId | null;
}

/**
 * Whether the entries that a peer supplied are valid as the last part of a hole (a range of entries lost from
 * the log). The repairer uses this to avoid submitting entries that the storage would refuse. It cannot prove
 * that they are the original entries; that relies on the peer being honest.
 */
export function fillsEnd(
  hole: LogHole,
  entries: readonly Entry[],
  { termBefore, clusterId }: HoleContext,
): boolean {
  const isOurs = (entry: Entry): boolean => entry.kind !== 'configuration' || entry.clusterId === clusterId;
  return (
    entries.length > 0 &&
    entries.every((entry) => Number.isSafeInteger(entry.term) && isOurs(entry)) &&
    validateRepair(entries, hole, termBefore) === null
  );
}
