import type { TimedCall } from '../../../common/requests/backlog.ts';
import type { NodeId } from '../../../raft/identity.ts';
import type { CommandProposal } from '../../../raft/log/proposal.ts';
import type { Extension } from './appender.ts';

/**
 * A stage in which a leader's proposals can wait before they are appended. A `NodePlugin` may bring one. The
 * stage gets the leader's own proposals and the forwarded ones, and may divide a batch or replace its
 * payloads.
 */
export interface AdmissionStage {
  /** Whether this replica leads, and all commands must wait. */
  readonly isBusy: boolean;
  /** Returns false if the proposals may be appended at once. Otherwise `batch.release` is called later. */
  holds(source: NodeId, proposals: readonly Proposed[], batch: WaitingBatch): boolean;
  /** Present if an append can leave proposals over (`Appended.left`). It goes on with those of a follower. */
  extend?(source: NodeId, extension: Extension): void;
  readonly isExtending?: boolean;
}

/** A forwarded proposal has no times. */
export type Proposed = CommandProposal & Partial<TimedCall>;

/** The proposals of one member that wait for their turn. */
export interface WaitingBatch {
  /** Returns the proposals. They stay the same until `release` or `putBack`, even if callers give up. */
  take(): readonly Proposed[];
  /** Proposes that many of them in one append, with these payloads. The member offers the rest again. */
  release(proposals: readonly CommandProposal[]): void;
  putBack?(): void;
}
