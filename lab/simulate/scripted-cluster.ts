// The objects that a script works with.
import type { CredentialOptions } from '../../src/client/credential.ts';
import type { ReadOptions } from '../../src/common/requests/read-options.ts';
import type { ProposeOptions, RequestOptions } from '../../src/common/requests/request.ts';
import type { NodeStatus } from '../../src/common/status/node-status.ts';
import type { SubscribeOptions, Subscription } from '../../src/common/subscriptions/subscription.ts';
import type { Definition } from '../../src/definition/define.ts';
import type { AnyStateMachine, CommandOf, QueryOf, ResultOf } from '../under-faults/options.ts';
import type { FaultStep, ReplicaId } from './faults/fault-step.ts';

type Defined = ReturnType<Definition['create']>;

/** The simulated cluster of a script. Leave out `Machine` for a definition. */
export interface ScriptedCluster<Machine extends AnyStateMachine = Defined> {
  /** The nodes `n1`, `n2` and so on, including those that are down and the spares of a scenario. */
  readonly nodes: readonly ScriptedNode<Machine>[];
  /** @throws RangeError if there is no such node. */
  node(id: string): ScriptedNode<Machine>;
  /** Waits for a leader that no partition, crash or pause separates from a quorum. */
  leader(): Promise<ScriptedNode<Machine>>;
  /**
   * Connects a new client, as `connect` does. It finds the leader and retries, and only its `cutOff` separates it from the nodes.
   * Followers answer its `local` reads too, as they do under `start()`.
   *
   * @param credential - Makes the client a named caller, with only these rights. Default: it has those of the secret.
   * @throws InvalidOptions if the name or a grant is invalid.
   */
  client(credential?: Pick<CredentialOptions, 'name' | 'allow'>): ScriptedClient<Machine>;
  /** Lets this many milliseconds of simulated time pass. */
  sleep(ms: number): Promise<void>;
  /**
   * Lets hours or days pass quickly. All clocks jump from one deadline of a timer to the next, and the cluster
   * elects a leader at each. The run fails beyond 1,000 deadlines of the state machine.
   */
  skip(ms: number): Promise<void>;
  /**
   * Injects a step of a scenario's timeline. It begins at once, unless it has to wait for `at`, `when` or a
   * leader.
   *
   * @throws InvalidOptions if the step is invalid.
   */
  inject(step: FaultStep): InjectedFault;
}

/** The calls of a `Client`. The `bind` of a definition accepts it. */
export interface ScriptedClient<Machine extends AnyStateMachine = Defined> {
  propose(command: CommandOf<Machine>, options?: RequestOptions): Promise<ResultOf<Machine>>;
  read(
    ...given: undefined extends QueryOf<Machine>
      ? [query?: QueryOf<Machine>, options?: ReadOptions]
      : [query: QueryOf<Machine>, options?: ReadOptions]
  ): Promise<Awaited<ReturnType<Machine['query']>>>;
  subscribe<Event = unknown>(stream: string, options?: SubscribeOptions): Subscription<Event>;
  /** Loses the answer of the next command that is called here and commits. The call fails with `OutcomeUnknown`. */
  loseAnswer(): void;
  /** Cuts this client or node off from all other nodes, until the fault is healed. */
  cutOff(): InjectedFault;
  /** Closes this client or node for the rest of the script. Later calls fail with `Closed`. */
  close(): Promise<void>;
}

/**
 * The calls of the `RaftNode` on one machine, across its restarts. A call fails with `Closed` if the node is
 * down, and with `OutcomeUnknown` if its process dies during the call.
 */
export interface ScriptedNode<Machine extends AnyStateMachine = Defined> extends ScriptedClient<Machine> {
  readonly id: ReplicaId;
  propose(command: CommandOf<Machine>, options?: ProposeOptions): Promise<ResultOf<Machine>>;
  /** Takes a snapshot, which the next restart restores. */
  snapshot(): Promise<void>;
  /** Returns null while the node is down or starting. */
  status(): NodeStatus | null;
}

/** The result of `inject` and `cutOff`. */
export interface InjectedFault {
  /** The nodes that the step has selected. It is empty until the fault begins. */
  readonly on: readonly ReplicaId[];
  /** Ends the fault and its repetitions, and restarts the nodes that it kept down. Idempotent. */
  heal(): void;
}
