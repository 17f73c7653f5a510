import { type FeatureFault, hasFault } from '../../../../model/scenario/fault-traits.ts';
import type { Fault, Scenario } from '../../../../model/scenario/scenario.ts';
import { keyword, section, selector } from '../../../../model/scenario/settings.ts';
import {
  effective,
  type FaultHandle,
  healAll,
  skipped,
  type Targets,
} from '../../../../worlds/faults/active-fault.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import { type SimulatedChild, watchChildren } from '../../../../worlds/world/simulated/service/sql-child.ts';
import { pick } from '../../../generators/families.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';

const hang = section({
  on: selector.describe('The members whose child processes hang.'),
  process: keyword(['writer', 'queries'])
    .default('writer')
    .describe('The SQL writer, or all query processes.'),
})
  .transform((step): Fault => ({ kind: 'hang', ...step }))
  .optional()
  .describe(
    'Stops child processes of `workload.service`, as a stuck disk read would. A process that replaces one runs normally.',
  );

/** `hang` steps. */
export const hangsPart: ServicePart = {
  name: 'hangs',
  steps: { hang },
  situations: {
    'src/sqlite/replica/command-trials.js': {
      'a leader steps down during a trial': 'if (!offers.every(({ place })',
    },
  },
  generate(random, document) {
    if (!random.chance(250)) return document;
    const fault = {
      hang: {
        on: pick(random, ['leader of sql', 'n2', 'all']),
        process: pick(random, ['writer', 'queries']),
      },
    };
    return {
      ...document,
      timeline: [
        ...document.timeline,
        { at: random.integer(500, 4000), for: random.integer(1, 4000), fault },
      ],
    };
  },
  simulate: (context) => (hasFault(context.run.scenario, 'hang') ? new Hangs(context) : undefined),
};

/** The time after which a member notices that its writer hangs. */
export const applyStallMsOf = ({ cluster }: Scenario): number =>
  cluster.options?.node?.applyStallMs ?? 10 * cluster.electionTimeout.toMs;

class Hangs implements ServiceDriver {
  readonly #yields = {
    name: 'hung-leader-yields',
    property:
      'A leader whose SQL writer hangs in a call hands the leadership to a healthy member after `applyStallMs`.',
    hasExamined: false,
  };
  readonly checkers = [this.#yields];
  readonly #context: ServiceRun;
  readonly #children: { readonly threads: Running['threads']; readonly child: SimulatedChild }[] = [];

  constructor(context: ServiceRun) {
    this.#context = context;
  }

  options(options: SimulatedServiceOptions, threads: Running['threads']): SimulatedServiceOptions {
    watchChildren(threads.worker, (child) => this.#children.push({ threads, child }));
    return options;
  }

  inject(fault: FeatureFault, { on }: Targets): FaultHandle | undefined {
    if (fault.kind !== 'hang') return undefined;
    const hung = this.#context
      .instances()
      .filter(({ id }) => on.includes(id))
      .flatMap(({ running, writer }) =>
        this.#children.filter(
          ({ threads, child }) =>
            threads === running?.threads &&
            child.isAlive &&
            (child === writer) === (fault.process === 'writer'),
        ),
      );
    if (hung.length === 0) return skipped('no such process was running');
    return effective(healAll(hung.map(({ child }) => child.hang())));
  }

  /** Under any other fault, the leader may have no healthy successor. */
  sample(): void {
    const { scenario, report } = this.#context.run;
    const members = this.#context.instances().filter(({ host }) => host !== null);
    const [hung, another] = members.filter(({ writer }) => writer?.isHung);
    if (hung === undefined || another !== undefined || members.length < 3 || scenario.timeline.length > 1)
      return;
    const limitMs = applyStallMsOf(scenario) + scenario.cluster.electionTimeout.toMs;
    if ((hung.writer?.unreadForMs ?? 0) <= limitMs) return;
    this.#yields.hasExamined = true;
    if (hung.host?.nodes.get('sql')?.status().role === 'leader')
      report(
        this.#yields.name,
        `${hung.id} still leads, although its SQL writer has not answered for ${limitMs} ms`,
      );
  }
}
