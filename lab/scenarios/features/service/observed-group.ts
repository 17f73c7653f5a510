import type { NodeId } from '../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../src/service/options.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';
import { CheckerSet } from '../../../worlds/checkers/checker-set.ts';
import { DurableBeforeSend } from '../../../worlds/checkers/durability/durable-before-send.ts';
import { ElectionSafety } from '../../../worlds/checkers/raft/election-safety.ts';
import { LeaderCompleteness } from '../../../worlds/checkers/raft/leader-completeness.ts';
import { LogMatching } from '../../../worlds/checkers/raft/log-matching.ts';
import { NoFalseAlarm } from '../../../worlds/checkers/raft/no-false-alarm.ts';
import { GroupView } from '../../../worlds/world/group-view.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

/** Follows the leader and the members of one of the service's Raft groups, and checks its replicas. */
export class ObservedGroup {
  readonly name: ServiceGroup;
  readonly view: GroupView;
  /** Whether an entry after the first is committed. */
  hasCommitted = false;
  readonly #run: SimulatedRun;
  readonly #checkers = new CheckerSet([
    new DurableBeforeSend(),
    new ElectionSafety(),
    new LogMatching(),
    new LeaderCompleteness(),
    new NoFalseAlarm(),
  ]);

  constructor(run: SimulatedRun, name: ServiceGroup) {
    const { cluster } = run;
    const { machineIds, bootstrapIds } = cluster;
    const isRunning = (id: NodeId): boolean => cluster.machine(id).running;
    this.#run = run;
    this.name = name;
    this.view = new GroupView({ machineIds, bootstrapIds, nowMs: () => cluster.nowMs, isRunning });
  }

  /** Stands for the group's checkers in the report. */
  get listedCheckers(): Checker[] {
    const checkers = this.#checkers;
    return checkers.results().map(({ name, property }, at) => ({
      name,
      property,
      get hasExamined() {
        return checkers.results()[at]?.passed !== null;
      },
    }));
  }

  observe(world: WorldObservation): void {
    if (world.kind === 'crashed') this.view.ended(world.replica);
    if (world.kind === 'replica') {
      const { observation } = world;
      this.view.observe(world.replica, observation);
      this.hasCommitted ||= observation.kind === 'step' && observation.state.commitIndex > 1;
    }
    const violation = this.#checkers.observe(world);
    if (violation)
      this.#run.report(violation.checker, `in the service's group ${this.name}, ${violation.message}`);
  }
}
