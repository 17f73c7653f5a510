import type { TimedCall } from '../../common/requests/backlog.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import type { ProposeResult, Raft } from '../../raft/raft.ts';

/**
 * One of the steps that a batch of commands takes through a leader. `leader-stages.ts` lists them. A batch is first offered to
 * every stage, and is proposed once none makes it wait.
 */
export interface LeaderStage {
  /** Makes the stage ready if it can. Returns false while this replica leads, and all commands must wait. */
  makeReady?(): boolean;
  /** Whether the leader's own commands wait in its queue, until the stage wakes the replica. */
  readonly holdsOwnCommands?: boolean;
  /** Whether a trial relies on the end of the log, so that the sessions' time must not be appended. */
  readonly isTrying?: boolean;
  /** A member offers a `paused` batch again. For one that is `waiting`, the stage calls `batch.release` later. */
  offer?(
    source: NodeId,
    proposals: readonly Proposed[],
    batch: WaitingBatch,
  ): 'paused' | 'waiting' | 'passed';
  /** Like `core.propose`. It passes the batch to the next stage in the same turn, and may add to it or replace its payloads. */
  propose?(...parameters: Parameters<Raft['propose']>): Appended;
  /** Present if `propose` can leave proposals over (`Appended.left`). It goes on with those of a follower. */
  extend?(source: NodeId, extension: Extension): void;
  /** True while the next proposals must directly follow the previous ones, with no record between them. */
  readonly isExtending?: boolean;
  /** Whether the next proposals need a time record before them, even if `TimeKeeper` has counted less than a step. */
  wantsRecord?(now: number): boolean;
  /** Whether a time record is needed at once, even if no proposal arrives. */
  readonly needsRecord?: boolean;
}

/** A stage that has `propose`, or the Raft core. */
export type Appender = LeaderStage & Required<Pick<LeaderStage, 'propose'>>;

/** `left` is present if the leader runs handlers. It counts the last proposals, which did not fit into the slice. */
export type Appended = ProposeResult & { readonly left?: number };

/**
 * The refusal after which a member keeps its proposals in its queue, and offers them again. Its reason is that of the core during a
 * leadership transfer, because a follower reacts to that in the same way.
 */
export const OFFER_AGAIN = Object.freeze({ accepted: false, reason: 'transferring-leadership' } as const);

/** A forwarded proposal has no times. */
export type Proposed = CommandProposal & Partial<TimedCall>;

/** The proposals of one member that wait in a stage. */
export interface WaitingBatch {
  /** Returns the proposals. They stay the same until `release` or `putBack`, even if callers give up. */
  take(): readonly Proposed[];
  /** Proposes that many of them in one append, with these payloads. The member offers the rest again. */
  release(proposals: readonly CommandProposal[]): void;
  putBack?(): void;
}

/** The rest of a forwarded batch, of which the leader has appended the beginning. */
export interface Extension {
  /** Appends one more slice. Returns false if there is nothing more to append. */
  append(): boolean;
  /** Answers the member, which offers again what was not appended, in a batch of up to `wanted` proposals if that is given. */
  end(wanted?: number): void;
}
