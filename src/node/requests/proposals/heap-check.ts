import { ASK_MEMBERS_FROM_BYTES, ROW_COPIES, SMALL_REQUEST_BYTES } from '../../../common/memory-factors.ts';
import type { RequestHooks } from '../../../common/memory-hooks.ts';
import type { CommandProposal } from '../../../raft/log/proposal.ts';
import type { MemberHeaps } from '../../peers/memory/member-heaps.ts';
import type { ReplicaMemory } from '../../peers/memory/replica-memory.ts';
import { noRoom, type RequestHeap, roomIn, tooLarge } from '../../peers/memory/request-heap.ts';
import type { AppliedVersions } from '../../state/applied-versions.ts';
import type { ProposalList } from './proposal-list.ts';
import { decodedSizeOf } from './proposal-size.ts';

export interface HeapCheckParts {
  readonly versions: Pick<AppliedVersions, 'defined'>;
  readonly memory: ReplicaMemory | null;
  /** Only Kontiki's own state machines have them. */
  readonly requestHooks: RequestHooks | undefined;
}

/** The refusal of a command, null if it may be appended, or `unknown` until the members have reported their heaps. */
export type HeapVerdict = Error | null | 'unknown';

/**
 * Lets a leader refuse a command whose decoded form does not fit into the heap of a member that would decode it. This is the last
 * place to do so: a committed entry is never refused, and would end that member again at every start.
 *
 * The member that received the call has checked only its own heap.
 */
export class HeapCheck {
  readonly #heap: RequestHeap;
  readonly #members: MemberHeaps;
  readonly #parts: HeapCheckParts;
  /** The leader's own proposals can wait for many turns after they have passed. */
  readonly #passed = new WeakSet<CommandProposal>();

  constructor(heap: RequestHeap, members: MemberHeaps, parts: HeapCheckParts) {
    this.#heap = heap;
    this.#members = members;
    this.#parts = parts;
  }

  /** Whether a verdict waits for a report. The replica is woken afterwards. */
  get isWaiting(): boolean {
    return this.#members.isWaiting;
  }

  /** Fails the leader's own proposals that do not fit. Returns false if the others must wait, so that they keep their order. */
  clears(queued: ProposalList): boolean {
    if (queued.bytes <= SMALL_REQUEST_BYTES) return true;
    for (const proposal of queued.all) {
      if (isSmall(proposal) || proposal.request.settled || this.#passed.has(proposal)) continue;
      const verdict = this.isWaiting ? 'unknown' : this.#verdictOn(proposal);
      if (verdict === 'unknown') return false;
      if (verdict === null) this.#passed.add(proposal);
      else proposal.request.fail(verdict);
    }
    // The admission stage decodes what is in the list, even if its caller has left.
    if (queued.all.some((one) => !isSmall(one) && !this.#passed.has(one))) queued.forgetAllSettled();
    return true;
  }

  verdictOnForwarded(proposal: CommandProposal): HeapVerdict {
    return isSmall(proposal) ? null : this.#verdictOn(proposal);
  }

  /** Returns the heap that one decoded row of a definition may take. It asks for the members' heaps, and is cautious until it has them. */
  rowHeapMax(): number {
    const smallest = this.#members.areKnown()
      ? (this.#members.smallest()?.limit ?? Number.POSITIVE_INFINITY)
      : 0;
    const room = roomIn(Math.min(this.#heap.limit, smallest)) - (this.#parts.memory?.measure() ?? 0);
    return Math.max(ASK_MEMBERS_FROM_BYTES, room / ROW_COPIES);
  }

  #verdictOn(proposal: CommandProposal): HeapVerdict {
    const { versions, requestHooks } = this.#parts;
    const size = decodedSizeOf(proposal, this.#heap.limit);
    if (size === null) return null;
    const isReplayed = versions.defined?.evaluation?.isActive() !== true;
    const bytes = size.bytes + (isReplayed ? (requestHooks?.appliedBytes?.(size) ?? 0) : 0);
    const own = this.#heap.refusalOf('command', bytes, 'the leader');
    if (own !== null || bytes < ASK_MEMBERS_FROM_BYTES) return own;
    // If only the leader decodes the command, its handler may still need `rowHeapMax`.
    if (!this.#members.areKnown()) return 'unknown';
    return isReplayed ? this.#refusalOfSmallest(bytes) : null;
  }

  #refusalOfSmallest(bytes: number): Error | null {
    const smallest = this.#members.smallest();
    if (smallest === null) return null;
    const { id, limit } = smallest;
    if (bytes > roomIn(limit)) return tooLarge('command', id, limit);
    const stateBytes = this.#parts.memory?.measure() ?? 0;
    return bytes + stateBytes > roomIn(limit) ? noRoom('command', bytes, id, limit - stateBytes) : null;
  }
}

function isSmall({ payload }: CommandProposal): boolean {
  return payload.length <= SMALL_REQUEST_BYTES;
}
