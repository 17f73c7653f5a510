import type { Incarnation, NodeId } from '../identity.ts';
import type { Member, Metadata } from './configuration.ts';

/**
 * A membership change in which every new member is fully identified, by node id and incarnation (the id of
 * its storage). It is applied completely or not at all.
 */
export interface MembershipChange {
  /**
   * The members to add. Each first catches up as a learner, and then becomes a voter unless its `role` is
   * `learner`.
   */
  readonly add?: readonly AddedMember[];
  /** The learners to promote to voters once they have caught up. */
  readonly promote?: readonly NodeId[];
  /** The voters to demote to learners. */
  readonly demote?: readonly NodeId[];
  readonly remove?: readonly NodeId[];
  /**
   * The members to replace. `by` takes over the role of `id` once it has caught up. If both have the same
   * node id, as after a disk wipe, the old incarnation is retired and can never rejoin.
   */
  readonly replace?: readonly { readonly id: NodeId; readonly by: Member }[];
  /** New addresses or metadata for existing members. */
  readonly update?: readonly {
    readonly id: NodeId;
    /**
     * Selects the member to update by its incarnation (storage id) when two members share a node id, as they
     * do while a server with a wiped disk is replacing its old identity. The default is the voter, or the
     * only member with that node id.
     */
    readonly incarnation?: Incarnation;
    readonly address?: string;
    readonly metadata?: Metadata;
  }[];
}

export interface AddedMember extends Member {
  readonly role?: 'voter' | 'learner';
}

/** The reason why a membership change was refused. Nothing was appended to the log. */
export type MembershipRefusal =
  | 'not-leader'
  /**
   * The leader has not committed an entry in its term yet, and changing the membership before that is unsafe
   * (see Ongaro's 2015 membership bug). Retry shortly.
   */
  | 'term-not-committed'
  /** Another membership change or a leadership transfer is in progress. */
  | 'change-in-progress'
  /**
   * The current configuration does not have the id that the caller of the membership change expected
   * (compare-and-set failed).
   */
  | 'configuration-changed'
  /** The membership change would have no effect, because the configuration already matches it. */
  | 'nothing-to-change'
  | 'unknown-member'
  | 'already-member'
  /** The membership change names the same node id more than once. */
  | 'contradiction'
  | 'no-voters-left'
  /**
   * The member to add was already replaced by a newer incarnation (storage) of the same node, and cannot
   * rejoin.
   */
  | 'retired'
  /**
   * A member's address and metadata, the number of members, or the entire configuration exceeds its limit.
   */
  | 'too-large'
  /** An abort was requested, but no change is in progress. */
  | 'no-change';

export interface RefusedMembership {
  readonly accepted: false;
  readonly reason: MembershipRefusal;
  /**
   * A human-readable explanation of why the membership change was refused, which names the members involved.
   */
  readonly why: string;
}
