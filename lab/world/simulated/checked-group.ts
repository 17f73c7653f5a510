import type { StateMachine } from '../../../src/node/base/state-machine.ts';
import type { GroupId, NodeId } from '../../../src/raft/identity.ts';
import type { Index } from '../../../src/raft/log/entry.ts';
import type { Checker, Violation } from '../../checkers/checker.ts';
import { CheckerSet } from '../../checkers/checker-set.ts';
import { conductCheckers } from '../../checkers/conduct-checkers.ts';
import { RestartReplay } from '../../checkers/durability/restart-replay.ts';
import { clusterCheckers, replicaCheckers } from '../../checkers/scenario-checkers.ts';
import { ApiCalls } from '../../features/calls/api-calls.ts';
import type { ClientPlatform } from '../../features/calls/caller.ts';
import { coordinationCheckers } from '../../features/coordination/checkers/coordination-checkers.ts';
import { SimulatedCoordination } from '../../features/coordination/simulated-coordination.ts';
import { FormerCluster } from '../../features/drills/rebuild.ts';
import { LongQueriesStay } from '../../features/long-queries/long-queries-stay.ts';
import { LastCopy } from '../../features/persistence/last-copy.ts';
import { PersistentState } from '../../features/persistence/persistent-state.ts';
import type { StateDisks } from '../../features/persistence/state-disk.ts';
import { tcpAddress } from '../../features/tcp/tcp-network.ts';
import { hasDrills } from '../../scenario/fault-traits.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { type ExternalClient, machineOfClient } from '../../workload/external-clients.ts';
import type { KvResult } from '../../workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../workload/kv.ts';
import { KvClients } from '../../workload/kv-clients.ts';
import { clientTarget, type ServingCluster } from '../client-target.ts';
import { type ExternalClientOptions, externalClient } from '../external-client.ts';
import { StepTrace } from '../results/step-trace.ts';
import type { GroupUnderTest, ObservedReplicas } from '../stage.ts';
import type { SimulatedCluster } from './cluster.ts';
import { SimulatedClock } from './engine/clock.ts';
import { SimulatedProcess } from './engine/process.ts';
import type { Simulation } from './engine/simulation.ts';
import { simulatedDial } from './network/dial.ts';
import { firstGroup } from './program.ts';

export type KvCluster = SimulatedCluster<KvCommand, KvResult, KvQuery, KvResult>;

export interface CheckedGroupOptions<Replicas> {
  readonly simulation: Simulation;
  readonly name: GroupId;
  /** The scenario, with its workload and expectations adjusted for this Raft group. */
  readonly scenario: Scenario;
  readonly cluster: KvCluster;
  /** This group's replicas on the machines of the cluster. */
  readonly replicas: Replicas;
  /** Null if the state machines are in memory. */
  readonly stateDisks: StateDisks | null;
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
export class CheckedGroup<Replicas extends ObservedReplicas & ServingCluster> implements GroupUnderTest {
  readonly name: GroupId;
  readonly scenario: Scenario;
  readonly replicas: Replicas;
  readonly clients: KvClients;
  readonly calls: ApiCalls | undefined;
  readonly coordination: SimulatedCoordination | undefined;
  /** The record that recovery drills are checked against. Null if the scenario has none. */
  readonly former: FormerCluster | null;
  /** Null unless the scenario has stored states or an `unmount` step. */
  readonly #lastCopy: LastCopy | null;
  /** The checkers that receive the group's events. */
  checkers: CheckerSet;
  /** The checkers of the scenario, which `checkers` holds until a drill replaces the cluster. */
  readonly scenarioCheckers: CheckerSet;
  readonly trace = new StepTrace(TRACE_LINES);
  readonly #options: CheckedGroupOptions<Replicas>;
  readonly #longQueries: LongQueriesStay | undefined;
  /** The most recently created state machine on each machine. */
  readonly #stateMachines = new Map<NodeId, KvStateMachine>();

  constructor(options: CheckedGroupOptions<Replicas>) {
    const { simulation, name, scenario, cluster, replicas, checkers, stateDisks } = options;
    this.#options = options;
    this.name = name;
    this.scenario = scenario;
    this.replicas = replicas;
    this.#longQueries =
      scenario.workload.longQueries &&
      new LongQueriesStay(scenario, (id) => cluster.machine(id).nodeOf(name)?.status().state === 'running');
    const clients = this.#withGroupPrefix('clients');
    const process = new SimulatedProcess(simulation, clients);
    // Start the clients' clock at the simulation's virtual time, because operation times are compared with
    // fault times.
    const clock = new SimulatedClock({ simulation, name: clients, originUs: simulation.nowUs }).forProcess(
      process,
    );
    this.clients = new KvClients({
      clock,
      random: simulation.random.stream(clients),
      spec: scenario.workload,
      target: clientTarget(replicas, scenario.workload.reads),
      connect: (client) => this.connect(client),
    });
    const { calls } = scenario.workload;
    this.calls =
      calls &&
      new ApiCalls(calls, {
        scenario,
        clock,
        replicas,
        random: simulation.random.stream(this.#withGroupPrefix('calls')),
        clients: this.clients,
        deliver: (machine, make) => cluster.machine(machine).call(make, name),
        addressOf: (machine) => cluster.machine(machine).address,
        connect: (client) => this.connect(client),
        group: name,
        platformOf: (client) => this.#platformOf(client),
        found: (violation) => this.found(violation),
      });
    if (name === firstGroup) cluster.remoteOperator = this.calls?.remote ?? null;
    const spec = scenario.workload.coordination;
    this.coordination =
      spec &&
      new SimulatedCoordination({ spec, simulation, cluster, connect: (client) => this.connect(client) });
    this.former = hasDrills(scenario) ? new FormerCluster((machine) => this.stateMachineOf(machine)) : null;
    const unmounts = scenario.timeline.some(({ fault }) => fault.kind === 'unmount');
    this.#lastCopy = stateDisks === null && !unmounts ? null : this.#newLastCopy();
    this.scenarioCheckers = new CheckerSet([
      ...(this.#lastCopy === null ? [] : [this.#lastCopy]),
      ...(stateDisks === null
        ? []
        : [
            new PersistentState({
              digestOf: (machine) => this.stateMachineOf(machine),
              storedOf: (machine) => stateDisks.of(machine, name),
            }),
          ]),
      ...clusterCheckers(scenario, this.clients.history, (machine) => this.stateMachineOf(machine)),
      ...replicaCheckers(scenario, {
        pendingRequests: (machine) =>
          cluster.machine(machine).nodeOf(name)?.metrics().raft_requests_pending ?? 0,
        diskBytes: (machine) => cluster.machine(machine).diskBytes,
      }),
      new RestartReplay((machine) =>
        cluster.machine(machine).call(async (node) => {
          await node.read(
            { kind: 'read', key: '' },
            { consistency: 'local', timeoutMs: LOCAL_READ_TIMEOUT_MS },
          );
          return node.status().appliedIndex;
        }, name),
      ),
      ...(this.former === null ? [] : [this.former]),
      ...(this.coordination === undefined ? [] : coordinationCheckers(scenario, this.coordination.history)),
      ...(this.#longQueries === undefined ? [] : [this.#longQueries]),
      ...checkers,
      ...conductCheckers(scenario, (machine) => cluster.machine(machine).nodeOf(name)),
    ]);
    this.checkers = this.scenarioCheckers;
  }

  replaceCheckers(checkers: readonly Checker[]): void {
    this.checkers = new CheckerSet(checkers);
  }

  /** See `LastCopy.onClusterReplaced`. */
  onClusterReplaced(machines: readonly NodeId[], index: Index): void {
    const { stateDisks } = this.#options;
    this.#lastCopy?.onClusterReplaced(machines, index);
    if (stateDisks === null) return;
    for (const id of machines) stateDisks.of(id, this.name).isOfFormerCluster = true;
  }

  #newLastCopy(): LastCopy {
    const { stateDisks, cluster } = this.#options;
    const checker = new LastCopy(cluster.machineIds, (id) => stateDisks?.of(id, this.name));
    if (stateDisks === null) return checker;
    for (const id of cluster.machineIds) {
      stateDisks.of(id, this.name).onReplaced = (index) => {
        const message = checker.checkReplacedState(id, index);
        if (message !== null) this.found({ checker: checker.name, message, atMs: cluster.nowMs });
      };
    }
    return checker;
  }

  stateMachineOf(machine: NodeId): KvStateMachine | null {
    return this.#stateMachines.get(machine) ?? null;
  }

  /** Returns the state machine for a replica that is starting on this machine. */
  newStateMachine(
    machine: NodeId,
    process: SimulatedProcess,
    kv = new KvStateMachine(),
  ): StateMachine<KvCommand, KvResult, KvQuery, KvResult> {
    this.#stateMachines.set(machine, kv);
    const stateMachine = this.#options.stateDisks?.of(machine, this.name).newStateMachine(kv, process) ?? kv;
    this.#longQueries?.declareOn(stateMachine, machine);
    return stateMachine;
  }

  found(violation: Violation): void {
    const message = this.#withGroupPrefix(violation.message);
    this.#options.found({ ...violation, message }, this.name);
  }

  /**
   * Prefixes the text with the Raft group's name. The default group gets no prefix, because it is the only
   * group in most scenarios.
   */
  #withGroupPrefix(what: string): string {
    return this.name === firstGroup ? what : `${this.name}: ${what}`;
  }

  /** Creates an external client. */
  connect(client: number, overrides: Partial<ExternalClientOptions> = {}): ExternalClient {
    const { scenario, cluster } = this.#options;
    // Every third client is given only the members' addresses, and has to learn their ids.
    const settings = { group: this.name, knowsIds: client % 3 !== 2, ...overrides };
    const addressOf = cluster.tcp === undefined ? (member: NodeId): string => member : tcpAddress;
    const connected = externalClient(scenario, addressOf, this.#platformOf(client), settings);
    this.#longQueries?.numberReadsOf(connected);
    return connected;
  }

  /** Creates the simulated process, clock and random stream of an external client. */
  #platformOf(client: number): ClientPlatform {
    const { simulation, scenario, cluster } = this.#options;
    const { network, machineIds } = cluster;
    const name = this.#withGroupPrefix(`client ${client}`);
    if (cluster.tcp !== undefined) {
      // The clients of all groups that have this number run in one process, and share its connections.
      const { clock, dial } = cluster.tcp.client(`client ${client}`, {
        machine: machineOfClient(client, machineIds),
        resetsPerMille: Math.max(cluster.tcp.spec.resetsPerMille, scenario.workload.lostAnswersPerMille),
      });
      return { clock, random: simulation.random.stream(name), dial };
    }
    const process = new SimulatedProcess(simulation, name);
    const clock = new SimulatedClock({ simulation, name }).forProcess(process);
    const random = simulation.random.stream(name);
    const dial = simulatedDial({
      network,
      process,
      clock,
      sharesLinksOf: machineOfClient(client, machineIds),
      random: random.stream('connections'),
      breaksPerMille: scenario.workload.lostAnswersPerMille,
    });
    return { clock, random, dial };
  }
}
