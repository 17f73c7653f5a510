import type { StateMachine } from '../../../../src/node/base/state-machine.ts';
import type { RaftNode } from '../../../../src/node/raft-node.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Checker, Violation, WorldObservation } from '../../checkers/checker.ts';
import { CheckerSet } from '../../checkers/checker-set.ts';
import { conductCheckers } from '../../checkers/conduct-checkers.ts';
import { RestartReplay } from '../../checkers/durability/restart-replay.ts';
import { Linearizability } from '../../checkers/history/linearizability.ts';
import { AppliedIsAnswered } from '../../checkers/liveness/applied-is-answered.ts';
import { clusterCheckers, premiseCheckers, replicaCheckers } from '../../checkers/scenario-checkers.ts';
import type { Bursts } from '../../workload/bursts.ts';
import { describeUnexcused, isExcused } from '../../workload/excused-errors.ts';
import { type ExternalClient, machineOfClient } from '../../workload/external-clients.ts';
import type { KvResult } from '../../workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../workload/kv.ts';
import { KvClients } from '../../workload/kv-clients.ts';
import { clientTarget, type ServingCluster } from '../client-target.ts';
import { type ExternalClientOptions, externalClient } from '../external-client.ts';
import { StepTrace } from '../results/step-trace.ts';
import type { Driver, GroupUnderTest, ObservedReplicas } from '../stage.ts';
import type { SimulatedCluster } from './cluster.ts';
import { SimulatedClock } from './engine/clock.ts';
import { SimulatedProcess } from './engine/process.ts';
import type { Simulation } from './engine/simulation.ts';
import { firstGroup } from './program.ts';
import type { ClientPlatform } from './wiring.ts';

export type KvCluster = SimulatedCluster<KvCommand, KvResult, KvQuery, KvResult>;

export type KvNode = RaftNode<KvCommand, KvResult, KvQuery, KvResult>;
type AnyKvMachine = StateMachine<KvCommand, KvResult, KvQuery, KvResult>;
export type GroupReplicas = ObservedReplicas & ServingCluster;

/** A feature's driver in the simulator, where it can also observe the group and supply its state machines. */
export interface GroupDriver extends Driver {
  /** Checkers that precede the standard ones, because their violations cause those of the others. */
  readonly firstCheckers?: readonly Checker[];
  readonly majority?: MajorityHooks | undefined;
  /** Called with each event of the group's replicas and their machines, before the checkers see it. */
  observe?(observation: WorldObservation): void;
  /** Returns the key-value map for a replica that is starting. At most one driver of a group has this method. */
  newStateMachine?(machine: NodeId): KvStateMachine;
  /** Returns the state machine that the replica gets in place of `inner`, which implements the map `kv`. */
  wrapStateMachine?(
    inner: AnyKvMachine,
    replica: { readonly machine: NodeId; readonly process: SimulatedProcess; readonly kv: KvStateMachine },
  ): AnyKvMachine;
  /** Called with each new external client. */
  onConnect?(client: ExternalClient): void;
  /** Called when these machines get the directories of a new cluster, which keeps or gives up the writes up to `index`. */
  onClusterReplaced?(machines: readonly NodeId[], index: Index): void;
  /** Deletes what the replica on this machine has stored outside its Raft directory. */
  deleteState?(machine: NodeId): void;
}

/** What a feature adds to the check that a healthy majority serves every call. */
export interface MajorityHooks {
  /** Returns the feature's own Raft groups, whose leaders must stay too. */
  groups?(): readonly Pick<ObservedReplicas, 'leader' | 'leaderships'>[];
  /** Whether the feature's parts on this machine are healthy, as the simulator knows them. */
  isHealthy?(machine: NodeId): boolean;
  /** Whether the feature still needs every member, so that a majority owes nothing. */
  needsAllMembers?(): boolean;
  /** Ends the feature's heavy workloads. */
  lightenLoad?(): void;
  /**
   * Returns the calls that these members, and the clients that reach them, must serve.
   *
   * @param prompt - Those of the members that cannot have fallen behind the others.
   */
  callsOn?(members: readonly NodeId[], prompt: readonly NodeId[]): OwedCall[];
}

export interface OwedCall {
  /** Describes the call and its target, as in `a read on n1`. */
  readonly name: string;
  make(): Promise<unknown>;
}

export interface CheckedGroupOptions<Replicas> {
  readonly simulation: Simulation;
  readonly name: GroupId;
  /** The scenario, with its workload and expectations adjusted for this Raft group. */
  readonly scenario: Scenario;
  readonly cluster: KvCluster;
  /** This group's replicas on the machines of the cluster. */
  readonly replicas: Replicas;
  readonly bursts: Bursts;
  readonly createDrivers: (group: CheckedGroup) => readonly GroupDriver[];
  /** Checkers to run in addition to the standard ones. */
  readonly checkers: readonly Checker[];
  readonly found: (violation: Violation, group: GroupId) => void;
}

const TRACE_LINES = 60;
const LOCAL_READ_TIMEOUT_MS = 1000;

/**
 * A replicated key-value map (one Raft group) with its clients and the checkers that verify each step of its
 * replicas.
 */
export class CheckedGroup<Replicas extends GroupReplicas = GroupReplicas> implements GroupUnderTest {
  readonly name: GroupId;
  readonly scenario: Scenario;
  readonly replicas: Replicas;
  readonly clients: KvClients;
  /** The clients' clock, which shows virtual time and which no fault affects. */
  readonly clock: Clock;
  readonly drivers: readonly GroupDriver[];
  /** The checkers that receive the group's events. */
  checkers: CheckerSet;
  /** The checkers of the scenario, which `checkers` holds until a drill replaces the cluster. */
  readonly scenarioCheckers: CheckerSet;
  readonly trace = new StepTrace(TRACE_LINES);
  readonly #options: CheckedGroupOptions<Replicas>;
  /** The state machine of the replica on each machine. */
  readonly #stateMachines = new Map<
    NodeId,
    { readonly kv: KvStateMachine; readonly process: SimulatedProcess }
  >();
  /** A host can be asked to open a replica while the former one is closing, and still applies entries. */
  readonly #successors = new Map<NodeId, KvStateMachine>();

  constructor(options: CheckedGroupOptions<Replicas>) {
    const { simulation, name, scenario, cluster, replicas, checkers } = options;
    this.#options = options;
    this.name = name;
    this.scenario = scenario;
    this.replicas = replicas;
    const clients = this.withGroupPrefix('clients');
    const process = new SimulatedProcess(simulation, clients);
    // Start the clients' clock at the simulation's virtual time, because operation times are compared with
    // fault times.
    this.clock = new SimulatedClock({ simulation, name: clients, originUs: simulation.nowUs }).forProcess(
      process,
    );
    const answers = new AppliedIsAnswered();
    this.clients = new KvClients({
      clock: this.clock,
      random: simulation.random.stream(clients),
      spec: scenario.workload,
      target: cluster.subject?.target ?? answers.follow(clientTarget(replicas, scenario.workload.reads)),
      connect: (client) => this.connect(client),
      bursts: options.bursts,
      onError: (error) => {
        if (isExcused(scenario, error)) return;
        const message = `a client got ${describeUnexcused(error)}`;
        this.found({ checker: 'no-failure', message, atMs: cluster.nowMs });
      },
    });
    this.drivers = options.createDrivers(this);
    const ofReplicas = replicaCheckers(scenario, {
      pendingRequests: (machine) =>
        cluster.machine(machine).nodeOf(name)?.metrics().raft_requests_pending ?? 0,
      diskBytes: (machine) => cluster.machine(machine).diskBytes,
    });
    const added = [...checkers, ...this.drivers.flatMap((driver) => driver.checkers ?? [])];
    this.scenarioCheckers = new CheckerSet(
      cluster.subject === undefined
        ? this.#withKvCheckers(ofReplicas, [answers, ...added])
        : [new Linearizability(this.clients.history), ...ofReplicas, ...added],
    );
    this.checkers = this.scenarioCheckers;
  }

  #withKvCheckers(ofReplicas: readonly Checker[], added: readonly Checker[]): Checker[] {
    const { name, scenario, cluster } = this.#options;
    return [
      ...this.drivers.flatMap((driver) => driver.firstCheckers ?? []),
      ...clusterCheckers(scenario, this.clients.history, (machine) => this.stateMachineOf(machine)),
      ...ofReplicas,
      new RestartReplay((machine) =>
        cluster.machine(machine).call(async (node) => {
          await node.read(
            { kind: 'read', key: '' },
            { consistency: 'local', timeoutMs: LOCAL_READ_TIMEOUT_MS },
          );
          return node.status().appliedIndex;
        }, name),
      ),
      ...added,
      ...premiseCheckers(scenario, this.clients.history),
      ...conductCheckers(scenario, (machine) => cluster.machine(machine).nodeOf(name)),
    ];
  }

  replaceCheckers(checkers: readonly Checker[]): void {
    this.checkers = new CheckerSet(checkers);
  }

  /** Passes an event to the group's drivers and checkers. */
  check(event: WorldObservation): void {
    if (this.#successors.size > 0) this.#promoteSuccessor(event);
    for (const driver of this.drivers) driver.observe?.(event);
    const violation = this.checkers.observe(event);
    if (violation !== null) this.found(violation);
  }

  #promoteSuccessor(event: WorldObservation): void {
    const [kv, current] = [this.#successors.get(event.replica), this.#stateMachines.get(event.replica)];
    if (
      !kv ||
      !current ||
      event.kind !== 'replica' ||
      !['opened', 'restored'].includes(event.observation.kind)
    )
      return;
    this.#stateMachines.set(event.replica, { ...current, kv });
    this.#successors.delete(event.replica);
  }

  /** See `GroupDriver.onClusterReplaced`. */
  onClusterReplaced(machines: readonly NodeId[], index: Index): void {
    for (const driver of this.drivers) driver.onClusterReplaced?.(machines, index);
  }

  stateMachineOf(machine: NodeId): KvStateMachine | null {
    return this.#stateMachines.get(machine)?.kv ?? null;
  }

  /** Returns the state machine for a replica that is starting on this machine. */
  newStateMachine(machine: NodeId, process: SimulatedProcess): AnyKvMachine {
    const supplier = this.drivers.find(({ newStateMachine }) => newStateMachine);
    const kv = supplier?.newStateMachine?.(machine) ?? new KvStateMachine();
    this.#successors.delete(machine);
    if (this.#stateMachines.get(machine)?.process === process) this.#successors.set(machine, kv);
    else this.#stateMachines.set(machine, { kv, process });
    return this.drivers.reduce<AnyKvMachine>(
      (inner, driver) => driver.wrapStateMachine?.(inner, { machine, process, kv }) ?? inner,
      kv,
    );
  }

  found(violation: Violation): void {
    const message = this.withGroupPrefix(violation.message);
    this.#options.found({ ...violation, message }, this.name);
  }

  /**
   * Prefixes the text with the Raft group's name. The default group gets no prefix, because it is the only
   * group in most scenarios.
   */
  withGroupPrefix(what: string): string {
    return this.name === firstGroup ? what : `${this.name}: ${what}`;
  }

  /** Creates an external client. */
  connect(client: number, overrides: Partial<ExternalClientOptions> = {}): ExternalClient {
    const { scenario, cluster } = this.#options;
    // Every third client is given only the members' addresses, and has to learn their ids.
    const settings = { group: this.name, knowsIds: client % 3 !== 2, ...overrides };
    const addressOf = (member: NodeId): string => cluster.wiring.addressOf(member);
    const connected = externalClient(scenario, addressOf, this.platformOf(client), settings);
    for (const driver of this.drivers) driver.onConnect?.(connected);
    return connected;
  }

  /** Creates the simulated process, clock and random stream of an external client. */
  platformOf(client: number): ClientPlatform {
    const { scenario, cluster } = this.#options;
    return cluster.wiring.clientPlatform({
      number: client,
      name: this.withGroupPrefix(`client ${client}`),
      machine: machineOfClient(client, cluster.machineIds),
      breaksPerMille: scenario.workload.lostAnswersPerMille,
    });
  }
}
