import type { GroupId, NodeId } from '../../raft/identity.ts';
import type { GroupLayout, PlacementProblem } from './layout.ts';

/** One step of an operation on hosts. */
export type PlacementStep =
  /** Transfers the leadership of a group. */
  | { readonly kind: 'transfer'; readonly group: GroupId; readonly from: NodeId; readonly to: NodeId }
  /** Replaces a member by a new replica on another host, and deletes the old copy if its host is up. */
  | { readonly kind: 'move'; readonly group: GroupId; readonly from: NodeId; readonly to: NodeId }
  /** Opens the replica of a member whose copy is closed or lost. */
  | { readonly kind: 'open'; readonly group: GroupId; readonly host: NodeId }
  /** Makes the new replica of a host that lost its data a member in place of the old one. */
  | { readonly kind: 'readmit'; readonly group: GroupId; readonly host: NodeId }
  /** Removes the learner that an interrupted move has left, if that move is no longer wanted. */
  | { readonly kind: 'cancel'; readonly group: GroupId; readonly host: NodeId }
  /** Deletes the copy on a host that is not a member. */
  | { readonly kind: 'delete'; readonly group: GroupId; readonly host: NodeId };

/** What remains to be done. An operation has finished when its plan has no steps and no problems. */
export class Plan {
  /** The steps of each group, which must run in order. Different groups are independent. */
  readonly steps = new Map<GroupLayout, PlacementStep[]>();
  readonly problems: PlacementProblem[] = [];
  /** Whether the plan waits for a membership change, which its leader either completes or aborts. */
  isWaitingForChange = false;
  stepCount = 0;

  get size(): number {
    return this.stepCount + this.problems.length;
  }

  add(group: GroupLayout, step: PlacementStep): void {
    this.steps.set(group, [...(this.steps.get(group) ?? []), step]);
    this.stepCount += 1;
  }

  addProblem({ name, leader, copies }: GroupLayout, message: string): void {
    this.problems.push({ group: name, message });
    if (leader !== null && copies.get(leader)?.replica?.isChanging === true) this.isWaitingForChange = true;
  }
}

/**
 * The metadata key that marks a learner as the target of a move. Its value is the id of the member to replace. The
 * mark is in the group's own log, so any operator can finish the move, and can tell this learner from one that is
 * meant to stay.
 */
export const REPLACES = 'kontiki.replaces';
