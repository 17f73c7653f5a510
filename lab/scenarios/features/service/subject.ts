import type { Observation } from '../../../../src/node/base/observation.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { ResolvedChange } from '../../../worlds/faults/world.ts';
import type { ClientTarget } from '../../../worlds/workload/kv-target.ts';
import type { Subject, SubjectProgram } from '../../../worlds/world/simulated/cluster-extension.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import type { Deployment } from './deployment.ts';
import { changeMembers, leaversOf } from './membership.ts';
import type { ObservedGroup } from './observed-group.ts';
import type { ServiceRun } from './parts/contract.ts';
import { registersOn } from './registers.ts';

/** Puts a service that runs alone in the place of the key-value cluster. The report follows the group that the clients call. */
export class ServiceSubject implements Subject {
  readonly target: ClientTarget;
  readonly group: 'sql' | 'default';
  /** The members that an operator has ever asked to remove. */
  readonly leavers = new Set<NodeId>();
  /** Resolves when the latest membership change has ended. */
  change: Promise<void> = Promise.resolve();
  readonly #context: ServiceRun;
  readonly #deployment: Deployment;
  readonly #groups: readonly ObservedGroup[];
  readonly #observers = new Map<NodeId, (observation: Observation) => void>();
  #isMeasured = true;

  constructor(context: ServiceRun, deployment: Deployment, groups: readonly ObservedGroup[]) {
    this.#context = context;
    this.#deployment = deployment;
    this.#groups = groups;
    this.group = context.hasSql ? 'sql' : 'default';
    this.target = registersOn(deployment.all, context.hasSql);
  }

  start: Subject['start'] = (machine, process, observe): SubjectProgram => {
    const deployment = this.#deployment;
    const member = deployment.memberOn(machine);
    this.#observers.set(machine, observe);
    deployment.onProcessStart(machine, process);
    return {
      node: () => member.host?.nodes.get(this.group) ?? null,
      close: async () => {
        await Promise.all(
          deployment.all.filter(({ runsOn }) => runsOn === machine).map((one) => one.shutDown()),
        );
      },
    };
  };

  changeMembership(change: ResolvedChange, onDone: () => void): void {
    for (const id of leaversOf(change)) this.leavers.add(id);
    this.change = changeMembers(this.#context.run, this.#deployment, this.#groups, change).then(onDone);
  }

  /** Takes an event of a replica of `group`. */
  observe(replica: NodeId, observation: Observation): void {
    const { group, cluster } = this.#context.run;
    if (!this.#isMeasured)
      group(firstGroup).trace.observe({ atMs: cluster.nowMs, replica, kind: 'replica', observation });
    // The service decides what follows the failure of a replica, so the cluster must not restart the machine.
    else
      this.#observers.get(replica)?.(
        observation.kind === 'stopped' ? { ...observation, error: null } : observation,
      );
  }

  /** Keeps the restarts of the final checks out of the report. */
  stopMeasuring(): void {
    this.#isMeasured = false;
  }
}
