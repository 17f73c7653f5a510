// The objects that a script works with.

import type { CredentialOptions } from '../../../src/client/credential.ts';
import type { ReadOptions } from '../../../src/common/requests/read-options.ts';
import type { ProposeOptions, RequestOptions } from '../../../src/common/requests/request.ts';
import type { NodeStatus } from '../../../src/common/status/node-status.ts';
import type { SubscribeOptions, Subscription } from '../../../src/common/subscriptions/subscription.ts';
import type { Definition } from '../../../src/definition/define.ts';
import type { Service } from '../../../src/service/service.ts';
import type { ApplicationContext } from '../programs/application.ts';
import type { AnyStateMachine, CommandOf, QueryOf, ResultOf } from '../under-faults/options.ts';
import type { FaultStep, ReplicaId, WorkerId } from './faults/fault-step.ts';

export type Defined = ReturnType<Definition['create']>;

/**
 * The simulated cluster of a script. Leave out `Machine` for a definition.
 *
 * @typeParam State - The argument of `always` and `eventually`.
 */
export interface ScriptedCluster<Machine extends AnyStateMachine = Defined, State = unknown> {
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
  /**
   * Starts a client process of yours, and returns its id. By default, it crashes, closes, pauses, is cut off and gets wrong dates at
   * its own calls and timers. `main` runs again after each restart. See docs/guide/testing-workers.md.
   *
   * @param main - A function, or the path or URL of a module that exports it as `app` or by default. Each start loads that module
   *   afresh, so a crash also loses its variables.
   * @param world - Your model of all that lies outside the cluster. It survives every crash.
   * @param credential - Makes the worker a named caller, with only these rights. Default: it has those of the secret.
   * @throws InvalidOptions
   */
  worker<World = undefined>(
    main: WorkerMain<World> | string | URL,
    world?: World,
    credential?: Pick<CredentialOptions, 'name' | 'allow'>,
  ): WorkerId;
  /**
   * Fails the run as soon as `check` throws, or returns false, null or 0. It runs after every step of a worker, of the script and of the log.
   *
   * @param check - A synchronous function of the latest committed state: a definition's tables, or a hand-written state machine.
   */
  always(check: (state: State) => unknown): void;
  /**
   * States that `check` must pass at some moment of some run, or else the test is undecided. It runs as that of `always` does.
   *
   * @param name - Names the condition across the runs, and in the option `gaps`.
   * @param check - A synchronous function that returns a boolean.
   */
  sometimes(name: string, check: (state: State) => boolean): void;
  /**
   * Heals the faults that the script or a scenario has injected, and resolves once `check` passes with no fault in progress. The
   * random faults of a test with workers can still begin meanwhile.
   *
   * @param check - Gets the same state as that of `always`, and may be asynchronous. It returns a boolean, or asserts and returns
   *   nothing. Any other result fails the test.
   * @param withinMs - The run fails if `check` still fails this long after the last fault has ended. Default: 60,000.
   */
  eventually(check: (state: State) => unknown, withinMs?: number): Promise<void>;
}

/** The argument of a script in a test without nodes. Its workers reach each other as `w1.test`, `w2.test` and so on. */
export interface ScriptedSystem
  extends Pick<
    ScriptedCluster<Defined, undefined>,
    'sleep' | 'inject' | 'always' | 'sometimes' | 'eventually'
  > {
  /**
   * Starts a process on a machine of its own, and returns its id. It starts again after each crash. See docs/reference/sockets.md.
   *
   * @param main - A function, or the path or URL of a module. Each start loads that module afresh, and then calls any function that
   *   it exports as `app` or by default.
   * @param world - A value that survives every crash.
   * @throws InvalidOptions
   */
  worker<World = undefined>(
    main: ((self: { readonly id: WorkerId }, context: ApplicationContext<World>) => unknown) | string | URL,
    world?: World,
  ): WorkerId;
}

/** The code of a worker. It has the form of an `app` of `serviceUnderFaults`, and gets a service with the role `client`, without SQL. */
export type WorkerMain<World = undefined> = (cluster: Service, context: ApplicationContext<World>) => unknown;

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
  /** The nodes or workers that the step has selected. It is empty until the fault begins. Each id can select one in another step. */
  readonly on: readonly ReplicaId[];
  /** Ends the fault and its repetitions, and restarts the nodes that it kept down. Idempotent. */
  heal(): void;
}
