import type { Request } from '../../../common/requests/request.ts';
import { commandMemoryBytes } from '../../../raft/log/entry-size.ts';
import type { ProposeMessage } from '../../base/channels.ts';

/** A proposal that the leader's Raft core has not accepted yet. */
export interface QueuedProposal {
  readonly kind: 'command' | 'session';
  readonly payload: Uint8Array;
  /** The caller's request. It settles with the outcome of applying the entry. */
  readonly request: Request<unknown>;
  readonly begunAt: number;
  readonly timeoutMs: number;
  /** If true, the proposal waits while no leader is known, instead of failing with `NotLeader`. */
  readonly waitsForLeader: boolean;
  /** If true, the proposal is forwarded when another replica is the leader. */
  readonly forwards: boolean;
  readonly isHighPriority: boolean;
  /** The message for the tracing channel, or null if the channel has no subscribers. */
  readonly message: ProposeMessage | null;
}

/**
 * Returns how many proposals, from `start` onwards, fit into a batch of `bytesMax`. The first proposal always
 * fits.
 */
export function batchLength(
  proposals: readonly Pick<QueuedProposal, 'payload'>[],
  bytesMax: number,
  start = 0,
): number {
  let bytes = 0;
  for (let position = start; position < proposals.length; position += 1) {
    bytes += commandMemoryBytes(proposals[position]?.payload ?? EMPTY);
    if (position > start && bytes > bytesMax) return position - start;
  }
  return proposals.length - start;
}

export function bytesOf(proposals: readonly QueuedProposal[]): number {
  return proposals.reduce((sum, { payload }) => sum + payload.length, 0);
}

const EMPTY = new Uint8Array(0);
