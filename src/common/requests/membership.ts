import type { MembershipProgress } from '../../raft/event.ts';
import type { Incarnation, NodeId } from '../../raft/identity.ts';
import type { ConfigurationId, Metadata } from '../../raft/membership/configuration.ts';
import type { MembershipChange } from '../../raft/membership/membership-change.ts';
import type { RequestOptions } from './request.ts';

/**
 * A membership change, as passed to `changeMembership`. It takes effect atomically: completely or not at all.
 */
export interface RequestedChange {
  /**
   * The members to add. They first catch up as learners, and remain learners if `role` is `learner`. Default
   * role: `voter`.
   */
  readonly add?:
    | readonly (RequestedMember & { readonly role?: 'voter' | 'learner' | undefined })[]
    | undefined;
  /** The learners to promote to voters. */
  readonly promote?: readonly NamedMember[] | undefined;
  /** The voters to demote to learners. */
  readonly demote?: readonly NamedMember[] | undefined;
  /** The members to remove from the cluster. */
  readonly remove?: readonly NamedMember[] | undefined;
  /**
   * The members to replace. `by` takes over the role of member `id`. Omit `by` if the same server has come
   * back with an empty disk.
   */
  readonly replace?:
    | readonly { readonly id: NodeId; readonly by?: RequestedMember | undefined }[]
    | undefined;
  /** New addresses or metadata for existing members. */
  readonly update?: MembershipChange['update'] | undefined;
}

/** A member's id, either as a string or as `{ id }` like the other parts of a change. */
export type NamedMember = NodeId | { readonly id: NodeId };

/** A server to add to the cluster. Omitted fields are taken from the server's own join request. */
export interface RequestedMember {
  readonly id: NodeId;
  readonly address?: string | undefined;
  readonly incarnation?: Incarnation | undefined;
  readonly metadata?: Metadata | undefined;
}

/** The options of `changeMembership`. */
export interface MembershipOptions extends RequestOptions {
  /**
   * Compare-and-set: the change is refused unless the current configuration has this id
   * (`status().configuration.id`). Default: no check.
   */
  readonly expected?: ConfigurationId | undefined;
  /**
   * Called each time the change makes progress. An exception that it throws is rethrown as an uncaught
   * exception.
   */
  readonly onProgress?: ((progress: MembershipProgress) => void) | undefined;
}
