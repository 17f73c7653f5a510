import { heldCommandBytes } from '../../raft/log/entry-size.ts';
import type { ProposeMessage } from '../observing/channels.ts';
import type { Request } from './request.ts';

/** A caller's command, until the core of a leader has it. */
export interface QueuedProposal {
  readonly kind: 'command' | 'session';
  readonly payload: Uint8Array;
  /** Settled with what the applier makes of the entry. */
  readonly request: Request<unknown>;
  /** It would rather wait than hear that no leader is known. */
  readonly waits: boolean;
  /** It goes to the leader, if that is another replica. */
  readonly forwards: boolean;
  /** null unless somebody listens. */
  readonly message: ProposeMessage | null;
}

/** How many of them, from `start` on, make the next batch; at least one. */
export function batchLength(
  proposals: readonly Pick<QueuedProposal, 'payload'>[],
  bytesMax: number,
  start = 0,
): number {
  let bytes = 0;
  for (let position = start; position < proposals.length; position += 1) {
    bytes += heldCommandBytes(proposals[position]?.payload ?? nothing);
    if (position > start && bytes > bytesMax) return position - start;
  }
  return proposals.length - start;
}

const nothing = new Uint8Array(0);
