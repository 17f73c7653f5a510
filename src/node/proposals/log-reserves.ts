import type { NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import { commandMemoryBytes } from '../../raft/log/entry-size.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import type { RaftOptions } from '../../raft/options.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Appended, Appender } from '../base/leader-stage.ts';

/** The batches of one source that are not both committed and durable yet, oldest first. */
interface Share {
  readonly batches: { readonly lastIndex: Index; readonly bytes: number }[];
  bytes: number;
}

/** The source of all high-priority commands. No member has this id. */
const HIGH_PRIORITY = '';
/** Even under very small limits, the renewals of many holders must fit at the same time. */
const PRIORITY_BYTES_MIN = 32 * 1024;

/** Returns how many bytes of one source's commands a leader accepts even if the other sources have filled its limits. */
export function reserveBytes(options: RaftOptions, isHighPriority: boolean): number {
  const bytes = Math.min(options.uncommittedBytesMax, options.diskBacklogBytesMax) / 32;
  return isHighPriority ? Math.max(bytes, PRIORITY_BYTES_MIN) : bytes;
}

/**
 * Keeps the sources of a leader's commands from starving each other. The sources are the callers of each member,
 * and all high-priority commands together.
 *
 * `uncommittedBytesMax` and `diskBacklogBytesMax` admit commands in the order of arrival, so the leader's own callers
 * could take all the room that a commit frees before a forwarded command arrives. A source that has no more than its
 * reserve outstanding is therefore exempt from both limits. As with every limit, one batch of any size fits.
 *
 * The reserve counts all of a source's outstanding commands, however they were admitted. A source that has filled
 * the limits itself thus gains nothing, and the limits are exceeded by at most one reserve per source.
 */
export class LogReserves implements Appender {
  readonly #state: RaftState;
  readonly #next: Appender;
  readonly #shares = new Map<NodeId, Share>();
  #term: Term = 0;

  constructor(state: RaftState, next: Appender) {
    this.#state = state;
    this.#next = next;
  }

  propose(
    now: number,
    proposals: readonly CommandProposal[],
    forwardedBy?: ReplicaId | null,
    isHighPriority = false,
  ): Appended {
    const { self, hardState, options, commitIndex, durable } = this.#state;
    // The entries of an earlier term may have been truncated, and do not count toward a leader's limits.
    if (hardState.term !== this.#term) this.#shares.clear();
    this.#term = hardState.term;
    const source = isHighPriority ? HIGH_PRIORITY : (forwardedBy ?? self).id;
    const share = this.#shares.get(source) ?? { batches: [], bytes: 0 };
    const settledIndex = Math.min(commitIndex, durable.index);
    for (
      let oldest = share.batches[0];
      oldest && oldest.lastIndex <= settledIndex;
      oldest = share.batches[0]
    ) {
      share.bytes -= oldest.bytes;
      share.batches.shift();
    }
    let bytes = 0;
    for (const { payload } of proposals) bytes += commandMemoryBytes(payload);
    const isReserved = share.bytes === 0 || share.bytes + bytes <= reserveBytes(options, isHighPriority);
    const result = this.#next.propose(now, proposals, forwardedBy, isReserved);
    if (!result.accepted) return result;
    share.batches.push({ lastIndex: result.from + proposals.length - (result.left ?? 0) - 1, bytes });
    share.bytes += bytes;
    this.#shares.set(source, share);
    return result;
  }
}
