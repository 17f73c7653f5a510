import type { Context } from '../context.ts';
import { hasSpaceForProposals } from '../replication/disk-space.ts';
import type { RaftState } from '../state.ts';
import { backlogCapacity } from './backlog.ts';
import type { Entry, Index } from './entry.ts';
import { entryMemoryBytes } from './entry-size.ts';
import { memoryBytesAfter } from './log.ts';
import { appendEntry, trimCache, uncommittedBaseIndex } from './log-changes.ts';
import { payloadEntry } from './payload-entry.ts';
import type { Proposal, ProposeResult } from './proposal.ts';

/** Appends either all of the proposals or none of them. See `Raft.propose`. */
export function propose(context: Context, proposals: readonly Proposal[], isReserved = false): ProposeResult {
  const { state } = context;
  if (state.role !== 'leader') return { accepted: false, reason: 'not-leader' };
  if (state.leadershipTransfer !== null) return { accepted: false, reason: 'transferring-leadership' };
  if (!hasSpaceForProposals(state))
    return { accepted: false, reason: 'overloaded', bound: 'disk-nearly-full' };
  const from = state.log.lastIndex + 1;
  const entries = proposals.map((proposal, position) => entryOf(state, proposal, from + position));
  let bytes = 0;
  for (const entry of entries) bytes += entryMemoryBytes(entry);
  if (!isReserved) {
    const uncommitted = uncommittedBytes(state);
    // Accept any size when nothing is uncommitted. Otherwise a command larger than the limit could never be
    // proposed.
    if (uncommitted > 0 && uncommitted + bytes > state.options.uncommittedBytesMax)
      return { accepted: false, reason: 'overloaded', bound: 'uncommitted-bytes' };
    if (bytes > backlogCapacity(state))
      return { accepted: false, reason: 'overloaded', bound: 'disk-backlog' };
  }
  for (const entry of entries) appendEntry(context, entry);
  state.verifiedIndex = state.log.lastIndex;
  trimCache(state);
  return { accepted: true, term: state.hardState.term, from };
}

/**
 * Appends the no-op that starts a leader's term. A leader learns that all earlier entries are committed only
 * by committing an entry of its own term (paper 5.4.2 and 8).
 */
export function appendNoop(context: Context): void {
  const { state } = context;
  const entry = entryOf(state, { kind: 'noop' }, state.log.lastIndex + 1);
  appendEntry(context, entry);
  state.verifiedIndex = entry.index;
}

/**
 * Returns the bytes that this leader has appended and not yet committed, or 0 if this replica is not the
 * leader. The value is derived from the log, so there is no counter that could leak.
 *
 * Uncommitted entries inherited from earlier leaders do not count. Refusing proposals would not shrink them,
 * they are on disk and can be evicted from the cache (`trimCache`), and they are all committed together with
 * the leader's no-op. Counting them would only keep a new leader from accepting proposals until then.
 */
export function uncommittedBytes(state: RaftState): number {
  const before = uncommittedBaseIndex(state);
  return before === null ? 0 : memoryBytesAfter(state.log, before);
}

function entryOf(state: RaftState, proposal: Proposal, index: Index): Entry {
  const { term } = state.hardState;
  return proposal.kind === 'noop'
    ? { kind: 'noop', index, term }
    : payloadEntry(proposal.kind, index, term, proposal.payload);
}
