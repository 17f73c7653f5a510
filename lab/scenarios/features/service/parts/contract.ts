import type { z } from 'zod';
import type { Observation } from '../../../../../src/node/base/observation.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../../src/service/options.ts';
import type { SqlCluster } from '../../../../../src/sqlite/database/client/cluster-link.ts';
import type { DirectAccess } from '../../../../../src/sqlite/database/client/direct-line.ts';
import type { SqlClient, SqlClientOptions } from '../../../../../src/sqlite/index.ts';
import type { FeatureFault } from '../../../../model/scenario/fault-traits.ts';
import type { ServiceSpec } from '../../../../model/scenario/feature-specs.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import type { FaultHandle, Targets } from '../../../../worlds/faults/active-fault.ts';
import type { GroupView } from '../../../../worlds/world/group-view.ts';
import type { MajorityHooks } from '../../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../../worlds/world/simulated/extension.ts';
import type { Running, ServiceInstance } from '../../../../worlds/world/simulated/service/instance.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import type { ScenarioDocument } from '../../../generators/document.ts';
import type { Situations } from '../../contract.ts';

export type { Running, ServiceInstance };

/** A workload or a condition of service scenarios. */
export interface ServicePart {
  /** Also names the random stream of `generate`. */
  readonly name: string;
  /** The schemas of the keys that the part adds to `workload.service`. Add their types to `ServiceSpec`. */
  readonly settings?: Readonly<Record<string, z.ZodType>>;
  /** The schemas of the part's steps, each of them optional. A step's key must be the `kind` of its fault. */
  readonly steps?: Readonly<Record<string, z.ZodType>>;
  readonly situations?: Situations;
  /** Adds the part to a share of the generated service scenarios. */
  generate?(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument;
  /** Sets the part up for one run, before any instance exists. Returns undefined if the scenario does not use it. */
  simulate?(context: ServiceRun): ServiceDriver | undefined;
}

/** The service of one simulated run. */
export interface ServiceRun {
  readonly run: SimulatedRun;
  readonly spec: ServiceSpec;
  /** False if the scenario has no SQL, or if no driver could be loaded. */
  readonly hasSql: boolean;
  /** Returns the current members, followed by the client instances. */
  instances(): readonly ServiceInstance[];
  /** Returns what an outside observer knows of each group, or of one if the service has it. */
  groups(): readonly GroupView[];
  viewOf(group: ServiceGroup): GroupView | undefined;
  /** Creates an SQL client of a workload, whose calls the parts may follow. */
  newSqlClient(cluster: SqlCluster, options: SqlClientOptions, access?: DirectAccess): SqlClient;
  /** Returns the true date. */
  wall(): number;
  /** Runs the simulation until `work` has ended, or reports that "the service did not `what`". Only after the faults. */
  step(what: string, work: () => Promise<unknown>): Promise<void>;
  /** Polls in simulated time. After the faults, call it inside a `step`. */
  until(condition: () => boolean | Promise<boolean>, withinMs?: number): Promise<void>;
}

/** The hooks of a part in one run, in the order of the run. */
export interface ServiceDriver {
  /** Listed in the report. They get no events: use `observe` and `run.report`, or their `finish`. */
  readonly checkers?: readonly Checker[];
  /** At most one part has this. */
  readonly majority?: Omit<MajorityHooks, 'lightenLoad'>;
  /** Changes the options with which an instance starts. */
  options?(options: SimulatedServiceOptions, threads: Running['threads']): SimulatedServiceOptions;
  /** Called on the application's thread, each time that `start()` has resolved. */
  onReady?(running: Running): void;
  /** Called with each SQL client of an instance or a workload, before its first call. */
  onSqlClient?(db: SqlClient, options: SqlClientOptions): void;
  /** Called at time 0 of the timeline. */
  start?(): void;
  observe?(member: NodeId, group: ServiceGroup, observation: Observation): void;
  /** Whether the part has made the replicas of a group diverge, so that an alarm is no false one. */
  explainsAlarm?(group: ServiceGroup): boolean;
  /** Whether one of the part's faults explains why a member has failed. It is then restarted. */
  explains?(member: NodeId, error: unknown): boolean;
  /** Called every 50 ms of simulated time. */
  sample?(): void;
  /** Returns undefined for the faults of other parts. */
  inject?(fault: FeatureFault, targets: Targets): FaultHandle | undefined;
  /** Ends a workload that is not light. It is called before `heal`, and earlier if some faults stay. */
  stopLoad?(): void;
  /** Called as soon as the faults have healed, before any instance is restarted. Any other workload must end here. */
  heal?(): Promise<void> | void;
  /** Called before the last deploy, when the instances that have lived through the faults are ready. */
  checkLive?(): Promise<void>;
  /** Called after the last deploy, when every instance is ready. */
  check?(): Promise<void>;
}
