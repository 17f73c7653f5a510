import type { NodeId } from '../../../src/raft/identity.ts';
import { whyEndsByItself } from '../../scenario/fault-traits.ts';
import { baselineOf } from '../../scenario/link-settings.ts';
import type { Scenario, TimelineStep } from '../../scenario/scenario.ts';
import type { Injection } from '../../world/results/run-result.ts';
import { linksOf } from '../../world/simulated/cluster.ts';
import { ServiceWorld } from '../../world/subjects/service-world.ts';
import { MAIN_GROUP, SubjectRun } from '../../world/subjects/subject-run.ts';
import type { ServiceFaultKind } from '../options.ts';
import type { Observer, RunContext } from '../run-context.ts';
import type { UserProgram } from '../user-program.ts';
import { AIMED_KINDS } from './scenario-options.ts';
import { SimulatedInstance } from './simulated-instance.ts';

export const APPLICATION_CHECKER = 'application';
export const APPLICATION_PROPERTY =
  'The application throws no unexpected error, returns when asked to, and passes its `check`.';

/** Only the runs with aimed faults have reports of crashes. */
const FAILOVER_NOTE =
  'a simulated application fails over by timeout, whereas real members replace a killed leader at once: measure that with `--command`';

/** Injects the timeline of a scenario into one run of an application, in place of the faults of a plan. */
export class ScenarioFaults {
  readonly subjectRun: SubjectRun;
  readonly #run: RunContext;
  readonly #programs: readonly UserProgram[];
  readonly #instances: ReadonlyMap<NodeId, SimulatedInstance>;
  readonly #world: ServiceWorld;

  constructor(scenario: Scenario, run: RunContext, programs: readonly UserProgram[]) {
    const { simulation, ids } = run;
    const nowMs = (): number => run.nowMs;
    this.#run = run;
    this.#programs = programs;
    this.#instances = new Map(programs.map(({ instance }) => [instance.id, new SimulatedInstance(instance)]));
    this.#world = new ServiceWorld(this.#instances, linksOf(run.network, []), nowMs);
    for (const link of ids.flatMap((from) => ids.map((to) => ({ from, to }))))
      this.#world.degrade([link], baselineOf(scenario.network, link));
    for (const instance of this.#instances.values()) instance.slowDisk(scenario.disk.latency);
    let step: TimelineStep;
    this.subjectRun = new SubjectRun({
      scenario,
      world: this.#world,
      cluster: this.#world,
      random: simulation.random.stream('timeline'),
      nowMs,
      schedule: (delayMs, label, callback) => simulation.schedule(delayMs * 1000, label, callback),
      onInject: (fired) => {
        step = fired.step;
      },
      onInjection: (injection) =>
        injection.healedAtMs === null ? this.#onBegun(step, injection) : this.#onHealed(injection),
      properties: { [APPLICATION_CHECKER]: APPLICATION_PROPERTY },
    });
    if (
      scenario.timeline.some(({ fault }) => fault.kind === 'wipe' || (fault.kind === 'crash' && !fault.power))
    )
      this.subjectRun.notes.push(FAILOVER_NOTE);
  }

  readonly observe: Observer = (observation, group) => {
    if (observation.kind === 'crashed')
      (this.#instances.get(observation.replica) as SimulatedInstance).diedAtMs = observation.atMs;
    this.#world.observe(observation, group);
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
    for (const instance of this.#instances.values())
      if (instance.livedSince(nowMs)) instance.diedAtMs = nowMs;
  }

  #onBegun({ fault }: TimelineStep, { what, on, atMs }: Injection): void {
    for (const program of this.#programs)
      program.hadDiskFault ||= fault.kind === 'disk' && on.includes(program.instance.id);
    this.#run.faults.push({
      planned: null,
      kind: AIMED_KINDS[fault.kind] as ServiceFaultKind,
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
