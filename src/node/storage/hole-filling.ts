import type { ClusterId } from '../../raft/identity.ts';
import type { Entry, Term } from '../../raft/log/entry.ts';
import type { LogHole } from '../../storage/contract.ts';
import { validateRepair } from '../../storage/validate-write.ts';

/** The facts from the surrounding log against which entries for a hole are validated. */
export interface HoleContext {
  /** The term of the entry before the hole, or 0 if there is none. */
  readonly termBefore: Term;
  readonly clusterId: ClusterId | null;
}

/**
 * Whether the entries that a peer supplied are valid as the end of the hole. The repairer uses this to avoid
 * submitting entries that the storage would refuse. It cannot prove that they are the original entries; that
 * relies on the peer being honest.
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
