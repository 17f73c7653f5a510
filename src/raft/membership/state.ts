import type { MembershipProgress } from '../event.ts';
import type { MemberId, RequestId } from '../identity.ts';
import type { Index } from '../log/entry.ts';
import type { JoinOutcome } from '../message.ts';
import type { Configuration, Member, Metadata } from './configuration.ts';
import type { MembershipPlan } from './membership-plan.ts';

/** The core's state for configurations, membership changes and join requests. */

/** A configuration and the log index at which it takes effect. */
export interface ConfigurationAt {
  readonly index: Index;
  readonly configuration: Configuration;
}

/** The leader's in-memory record of the membership change in progress; see active-change.ts. */
export interface ActiveChange {
  readonly changeId: RequestId;
  phase: MembershipProgress['phase'];
  /** The configuration before the membership change, which is restored if the change is aborted. */
  before: Configuration;
  plan: Omit<MembershipPlan, 'accepted'>;
  /**
   * Whether the leader started the membership change itself, to replace a member that stopped responding or
   * to record a member's metadata.
   */
  readonly automatic: boolean;
  readonly catchUp: readonly CatchUp[];
  /**
   * The log index of the configuration entry for the current phase of the membership change. The next phase
   * can begin once that entry is committed.
   */
  index: Index;
  /**
   * The time at which the membership change is aborted unless a majority of the new voters is in contact.
   * Null until all new members have caught up.
   */
  quorumBy: number | null;
  /** The reason for aborting the membership change, or an empty string if it is not being aborted. */
  reason: string;
}

/**
 * The progress of a learner that must catch up with the leader's log before it becomes a voter; see
 * catch-up.ts.
 */
export interface CatchUp {
  readonly member: Member;
  roundTarget: Index;
  roundStartedAt: number;
  caughtUp: boolean;
  /**
   * The furthest position that the catching-up member has ever reached, in the log and in a snapshot
   * transfer. Only getting beyond it counts as progress.
   */
  reached: CatchUpPosition;
  /**
   * The time at which the membership change is aborted if this new member has not caught up with the log and
   * makes no further progress.
   */
  giveUpAt: number;
}

interface CatchUpPosition {
  readonly matchIndex: Index;
  readonly snapshotIndex: Index;
  readonly offset: number;
}

/** A node that has asked to join the cluster, as described by its latest request. */
export interface Newcomer {
  readonly member: MemberId;
  boot: number;
  address: string;
  metadata: Metadata;
  heardAt: number;
  answer: JoinOutcome;
  /**
   * Whether the node is no longer asking to join, because its join requests have stopped or it has been
   * admitted.
   */
  isSilent: boolean;
}
