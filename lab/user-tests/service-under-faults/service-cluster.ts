import { idsUpTo } from '../../model/scenario/checks/membership-checks.ts';
import { SimulatedFailover } from '../../scenarios/features/failover/simulated-failover.ts';
import { parseScenario } from '../../scenarios/parser/parse.ts';
import type { World } from '../../worlds/faults/world.ts';
import { linksOf } from '../../worlds/world/simulated/cluster.ts';
import { Simulation } from '../../worlds/world/simulated/engine/simulation.ts';
import { SimulatedNetwork } from '../../worlds/world/simulated/network/network.ts';
import { messageWiring, type Wiring } from '../../worlds/world/simulated/wiring.ts';
import { ServiceWorld } from '../../worlds/world/subjects/service-world.ts';
import { namedCallerOf } from '../programs/credential.ts';
import type { RunPlan } from '../programs/planning/plan.ts';
import { type Programs, withPrograms } from '../programs/program-world.ts';
import { type Observer, RunContext } from '../programs/run-context.ts';
import { UserProgram } from '../programs/user-program.ts';
import { type AnyOptions, workersOf } from './options.ts';

/** The `app` of a test that has only workers. */
const IDLE = (): void => {};
const QUALITY = { latency: { fromUs: 200, toUs: 3000 }, lossPerMille: 0, duplicatePerMille: 0 };

/** The simulated machines of one run of an application. */
export class ServiceCluster implements Programs {
  readonly run: RunContext;
  readonly byId: ReadonlyMap<string, UserProgram>;
  readonly instances: readonly UserProgram[];
  readonly workers: readonly UserProgram[];
  /** The members, as the probe of a scenario sees them. */
  readonly members: ServiceWorld;
  /** All that a timeline acts on. */
  readonly world: World;

  constructor(options: AnyOptions, plan: RunPlan, observe: Observer | undefined) {
    const simulation = new Simulation({ seed: plan.seed });
    const network = new SimulatedNetwork({
      simulation,
      quality: QUALITY,
      random: simulation.random.stream('network'),
    });
    // In half of the runs without a scenario, the members notice a crash only at their election timeout.
    const scenario = plan.scenario ?? (plan.seed % 2 === 1 ? parseScenario('duration: 1s') : null);
    const failover = scenario && new SimulatedFailover(network, scenario);
    const latest = { ...options, app: options.app ?? IDLE };
    const run = new RunContext({
      plan,
      network,
      ids: idsUpTo(options.instances ?? 3),
      wiring: () => withFailover(messageWiring(network), failover),
      observe,
      latest,
      fetch: options.fetch,
      hasInstances: options.app !== undefined,
    });
    const release = { ...latest, ...options.previous, app: options.previous?.app ?? latest.app };
    this.run = run;
    this.instances = run.ids.map((id) => new UserProgram(run, id, release));
    this.workers = workersOf(options).map(
      ({ app, credential }, at) =>
        new UserProgram(
          run,
          `w${at + 1}`,
          { ...latest, app },
          { caller: credential && namedCallerOf(credential), world: () => run.world },
        ),
    );
    this.byId = new Map(
      [...this.instances, ...this.workers].map((program) => [program.instance.id, program]),
    );
    this.members = new ServiceWorld(
      new Map(this.instances.map(({ instance, machine }) => [instance.id, machine])),
      linksOf(network, failover === null ? [] : [failover]),
      () => run.nowMs,
    );
    this.world = withPrograms(this.members, () => this);
  }
}

/** Gives the peers of each process evidence of its crash. */
function withFailover(wiring: Wiring, failover: SimulatedFailover | null): Wiring {
  const transport: Wiring['transport'] = (process, clock, machine, address) => {
    const created = wiring.transport(process, clock, machine, address);
    failover?.watch(created, machine, process);
    return created;
  };
  return { ...wiring, transport };
}
