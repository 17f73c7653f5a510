import type { Request } from '../../common/requests/request.ts';
import { commandMemoryBytes } from '../../raft/log/entry-size.ts';
import type { ProposeMessage } from '../base/channels.ts';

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

/** Returns how many of the first proposals fit into a batch of `bytesMax`. The first one always fits. */
export function batchLength(proposals: readonly QueuedProposal[], bytesMax: number): number {
  let bytes = 0;
  for (let position = 0; position < proposals.length; position += 1) {
    bytes += commandMemoryBytes((proposals[position] as QueuedProposal).payload);
    if (position > 0 && bytes > bytesMax) return position;
  }
  return proposals.length;
}

export function bytesOf(proposals: readonly QueuedProposal[]): number {
  return proposals.reduce((sum, { payload }) => sum + payload.length, 0);
}
