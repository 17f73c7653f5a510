import type { DrainChange } from '../../common/placement.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import type { GroupLayout, HostAnswer, Layout, PlacementProblem } from './layout.ts';

/** One step of an operation on hosts. */
export type PlacementStep =
  /** Transfers the leadership of a group. */
  | { readonly kind: 'transfer'; readonly group: GroupId; readonly from: NodeId; readonly to: NodeId }
  /** Replaces a member by a new replica on another host, and deletes the old copy if its host is up. */
  | { readonly kind: 'move'; readonly group: GroupId; readonly from: NodeId; readonly to: NodeId }
  /** Makes a new replica on the host an additional voter. */
  | { readonly kind: 'add'; readonly group: GroupId; readonly host: NodeId }
  /** Removes a voter without a replacement, and deletes its copy if its host is up. */
  | { readonly kind: 'remove'; readonly group: GroupId; readonly host: NodeId }
  /** Opens the replica of a member whose copy is closed or lost. */
  | { readonly kind: 'open'; readonly group: GroupId; readonly host: NodeId }
  /** Makes the new replica of a host that lost its data a member in place of the old one. */
  | { readonly kind: 'readmit'; readonly group: GroupId; readonly host: NodeId }
  /** Removes the learner that an interrupted move has left, if that move is no longer wanted, or ends an unfinished removal. */
  | { readonly kind: 'cancel'; readonly group: GroupId; readonly host: NodeId }
  /** Deletes the copy on a host that is not a member. */
  | { readonly kind: 'delete'; readonly group: GroupId; readonly host: NodeId };

/** A change of a host's drain marks. */
export interface Marking {
  readonly host: NodeId;
  readonly change: DrainChange;
  onStart?(): void;
  /** Called once the host has acknowledged the change. */
  onDone?(): void;
}

/** The remaining work. An operation has finished when its plan has no steps and no problems. */
export class Plan {
  /** The steps of each group, which must run in order. Different groups are independent. */
  readonly steps = new Map<GroupLayout, PlacementStep[]>();
  readonly problems: PlacementProblem[] = [];
  /** Whether the plan waits for a membership change, which its leader either completes or aborts. */
  isWaitingForChange = false;
  stepCount = 0;
  /** This change is made before the steps. */
  marking: Marking | null = null;

  get size(): number {
    return this.stepCount + this.problems.length + Number(this.marking !== null);
  }

  add(group: GroupLayout, step: PlacementStep): void {
    this.steps.set(group, [...(this.steps.get(group) ?? []), step]);
    this.stepCount += 1;
  }

  addProblem({ name, leader, copies }: GroupLayout, message: string): void {
    this.problems.push({ group: name, message });
    if (leader !== null && copies.get(leader)?.replica?.isChanging === true) this.isWaitingForChange = true;
  }

  /** Adds a problem for each of these hosts that does not answer. */
  requireAnswers(hosts: readonly HostAnswer[]): void {
    for (const { id, address, error } of hosts) {
      if (error === null) continue;
      const message = `${id || address} does not answer (${error.message}); start it, replace it, or remove it from the endpoints`;
      this.problems.push({ group: null, message });
    }
  }

  /** A host that is down may have groups that are only on other hosts that are down, and so are in no plan. */
  requireGroupsOf(host: NodeId, { up, hosts }: Layout): void {
    if (!up.has(host)) this.requireAnswers(hosts.filter(({ id }) => id !== host));
  }
}
