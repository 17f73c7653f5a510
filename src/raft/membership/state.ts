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
  /** The configuration before the change, which an abort restores. */
  before: Configuration;
  plan: Omit<MembershipPlan, 'accepted'>;
  /**
   * Whether the leader started the change itself, to replace a silent member or to record a member's
   * metadata.
   */
  readonly automatic: boolean;
  readonly catchUp: readonly CatchUp[];
  /** The index of the current phase's configuration entry. The next phase can begin once it is committed. */
  index: Index;
  /**
   * The time at which the change is aborted unless a majority of the new voters is in contact. Null until all
   * new members have caught up.
   */
  quorumBy: number | null;
  /** The reason for aborting the change, or an empty string if it is not being aborted. */
  reason: string;
}

/** The catch-up progress of a future voter; see catch-up.ts. */
export interface CatchUp {
  readonly member: Member;
  roundTarget: Index;
  roundStartedAt: number;
  caughtUp: boolean;
  /** The furthest position that the member has ever reached, in the log and in a snapshot transfer. */
  reached: CatchUpPosition;
  /**
   * The time at which the change is aborted if the member has not caught up and makes no further progress.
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
  /** Whether the node has stopped sending join requests, or has been admitted. */
  isSilent: boolean;
}
