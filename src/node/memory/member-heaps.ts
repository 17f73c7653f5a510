import type { MemberHeap, WeightLimit } from '../../common/requests/weight-limit.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

/** A member reports the limit of its heap, in MiB, as both versions of this feature. A limit lasts for a boot, as a report does. */
const FEATURE = 'heap-mib';
const MIB = 2 ** 20;

/**
 * Announces this member's heap, and gives a leader's `WeightLimit` the smallest that the other members have announced. It waits for
 * no report, because `ReleaseCheck` asks each member when its first message arrives.
 *
 * Only a leader counts the other heaps. A follower may not hear that another has restarted with a larger one.
 */
export function followMemberHeaps(state: RaftState, negotiation: Negotiation, limit: WeightLimit): void {
  if (limit.heap === null) return;
  const mibOf = (bytes: number): number =>
    Math.max(1, Math.floor(Math.min(bytes, Number.MAX_SAFE_INTEGER) / MIB));
  const own = mibOf(limit.heap.limit());
  let known: { readonly of: Configuration; readonly smallest: MemberHeap | null } | null = null;
  const smallestIn = (configuration: Configuration): MemberHeap | null => {
    let smallest: MemberHeap | null = null;
    for (const member of members(configuration)) {
      const mib = negotiation.reportOf(member)?.features.get(FEATURE)?.min ?? own;
      if (mib * MIB < (smallest?.bytes ?? own * MIB)) smallest = { id: member.id, bytes: mib * MIB };
    }
    return smallest;
  };
  negotiation.offer(FEATURE, { min: own, max: own });
  negotiation.onReport(() => {
    known = null;
  });
  limit.smallestPeer = () => {
    if (state.role !== 'leader') return null;
    const configuration = currentConfiguration(state);
    if (known?.of !== configuration) known = { of: configuration, smallest: smallestIn(configuration) };
    return known.smallest;
  };
}
