import { whyEndsByItself } from '../../../model/scenario/fault-traits.ts';
import { baselineOf } from '../../../model/scenario/link-settings.ts';
import type { Scenario, TimelineStep } from '../../../model/scenario/scenario.ts';
import type { Injection } from '../../../worlds/world/results/run-result.ts';
import { MAIN_GROUP, SubjectRun } from '../../../worlds/world/subjects/subject-run.ts';
import type { Observer, RunContext } from '../../programs/run-context.ts';
import type { ServiceCluster } from '../service-cluster.ts';

export const APPLICATION_CHECKER = 'application';
export const APPLICATION_PROPERTY =
  'The application throws no unexpected error, returns when asked to, and passes its `check`.';

/** Injects the timeline of a scenario into one run of an application, in place of the faults of a plan. */
export class ScenarioFaults {
  readonly subjectRun: SubjectRun;
  readonly #run: RunContext;
  readonly #cluster: ServiceCluster;

  constructor(scenario: Scenario, cluster: ServiceCluster) {
    const { run, world, members, instances } = cluster;
    const { simulation, ids } = run;
    this.#run = run;
    this.#cluster = cluster;
    for (const link of ids.flatMap((from) => ids.map((to) => ({ from, to }))))
      world.degrade([link], baselineOf(scenario.network, link));
    for (const { machine } of instances) machine.slowDisk(scenario.disk.latency);
    let step: TimelineStep;
    this.subjectRun = new SubjectRun({
      scenario,
      world,
      cluster: members,
      random: simulation.random.stream('timeline'),
      nowMs: () => run.nowMs,
      schedule: (delayMs, label, callback) => simulation.schedule(delayMs * 1000, label, callback),
      onInject: (fired) => {
        step = fired.step;
      },
      onInjection: (injection) =>
        injection.healedAtMs === null ? this.#onBegun(step, injection) : this.#onHealed(injection),
      properties: { [APPLICATION_CHECKER]: APPLICATION_PROPERTY },
    });
  }

  readonly observe: Observer = (observation, group) => {
    this.#cluster.members.observe(observation, group);
    if (group === null || group === MAIN_GROUP) this.subjectRun.observe(observation);
  };

  /** Resolves once the faults have ended and the instances have recovered, or the run has failed. */
  async play(): Promise<void> {
    const { subjectRun } = this;
    await subjectRun.waitForStart().catch((error) => this.#run.fail('The scenario was refused', error));
    await subjectRun.play();
    await subjectRun.compareDigests();
    const { violation, isViolated } = subjectRun;
    if (isViolated)
      this.#run.fail(`The scenario's \`${violation?.checker}\` was violated`, violation?.message);
  }

  /** Call it before the instances are disposed of. A fault that is still active has met those that are alive now. */
  end(): void {
    const { nowMs } = this.#run;
    for (const { machine } of this.#cluster.byId.values())
      if (machine.livedSince(nowMs)) machine.diedAtMs = nowMs;
  }

  #onBegun({ fault }: TimelineStep, { what, on, atMs }: Injection): void {
    this.#run.faults.push({
      planned: null,
      instance: on[0] ?? '',
      call: null,
      sentence: what,
      atMs,
      healedAtMs: whyEndsByItself(fault) === null ? null : atMs,
    });
  }

  #onHealed({ what, atMs, healedAtMs }: Injection): void {
    const fault = this.#run.faults.find(
      (one) => one.healedAtMs === null && one.atMs === atMs && one.sentence === what,
    );
    if (fault !== undefined) fault.healedAtMs = healedAtMs;
  }
}
