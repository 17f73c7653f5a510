import type { NodeId } from '../../../src/raft/identity.ts';
import type { MembershipChange } from '../../../src/raft/membership/membership-change.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import type { RaftState } from '../../../src/raft/state.ts';

/** A small cluster in a prepared state, and the bounds within which all of its behaviours are explored. */
export interface Scope {
  readonly name: string;
  readonly description: string;
  readonly voters: readonly NodeId[];
  readonly learners?: readonly NodeId[];
  /** The replicas that start with an empty disk, and are not members until they are added. */
  readonly spares?: readonly NodeId[];
  /** The options of every Raft core, where they differ from the defaults. */
  readonly options: Partial<RaftOptions>;
  /** The replicas on which completing a write is a step of its own. All other disks write instantly. */
  readonly slowDisks?: readonly NodeId[];
  /** The membership change that the action `change` requests. */
  readonly change?: MembershipChange;
  /** The steps that lead from a bootstrapped cluster to the initial state; see `Cluster.prepare`. */
  readonly preparation: readonly string[];
  /** The replicas on which each action may happen. Default: all replicas. */
  readonly actors?: Readonly<Partial<Record<BudgetedAction, readonly NodeId[]>>>;
  /** The network loses every message whose description contains one of these, such as `n1->n2` or `Heartbeat`. */
  readonly lost?: readonly string[];
  /** The bounds of one execution. A budget that is not listed is 0. */
  readonly budgets: Budgets;
  /** The situations that the search must reach, so that it cannot pass by doing nothing. */
  readonly milestones: Readonly<Record<string, Milestone>>;
  /** The mutants of `lab/kontiki-tests/zoo` for which the search must find a counterexample. */
  readonly mutants: readonly string[];
}

/** A condition on the replicas, by id. Every scope has at least the replicas n1, n2 and n3. */
export type Milestone = (replicas: Readonly<Record<'n1' | 'n2' | 'n3', ReplicaView>>) => boolean;

/** The part of a replica's state that a milestone can test. */
export interface ReplicaView extends RaftState {
  readonly readsGranted: number;
}

/** The name of the budget that limits each action. */
export const budgetOf = {
  timeout: 'timeouts',
  heartbeat: 'heartbeats',
  crash: 'crashes',
  wipe: 'wipes',
  propose: 'commands',
  read: 'reads',
  snapshot: 'snapshots',
  change: 'changes',
  abort: 'aborts',
  join: 'joins',
  suspect: 'suspicions',
} as const;

export type BudgetedAction = keyof typeof budgetOf;

/** Something that happens to one replica, other than the arrival of a message. */
export type Action = BudgetedAction | 'persist' | 'store-chunk';

export const budgetNames = [...Object.values(budgetOf), 'duplicates', 'messages'] as const;

export type BudgetName = (typeof budgetNames)[number];

/**
 * How often each action may happen in one execution, and how many messages may be duplicated. `messages` is
 * the number of messages that can be in flight at a time.
 */
export type Budgets = Readonly<Partial<Record<BudgetName, number>>>;

export function replicasOf({ voters, learners = [], spares = [] }: Scope): NodeId[] {
  return [...voters, ...learners, ...spares];
}

/** Returns whether the action can happen on this replica during a search. */
export function mayHappen({ budgets, actors }: Scope, action: BudgetedAction, id: NodeId): boolean {
  return (budgets[budgetOf[action]] ?? 0) > 0 && (actors?.[action]?.includes(id) ?? true);
}
