import type { Index, Term } from './entry.ts';

export type Proposal = CommandProposal | { readonly kind: 'noop' };

export interface CommandProposal {
  readonly kind: 'command' | 'session';
  readonly payload: Uint8Array;
}

export type ProposeResult =
  /** The proposals were appended in `term` at consecutive indexes, starting at `from`. */
  | { readonly accepted: true; readonly term: Term; readonly from: Index }
  | { readonly accepted: false; readonly reason: 'not-leader' | 'transferring-leadership' }
  | { readonly accepted: false; readonly reason: 'overloaded'; readonly bound: ProposalBound };

/**
 * The limit that made the leader refuse a proposal.
 *
 * - `uncommitted-bytes`: the quorum is not committing entries fast enough.
 * - `disk-backlog`: the leader's disk is not writing entries fast enough.
 * - `disk-nearly-full`: the leader's disk is nearly full, or so many disks are that the rest form no quorum.
 */
export type ProposalBound = 'uncommitted-bytes' | 'disk-backlog' | 'disk-nearly-full';
