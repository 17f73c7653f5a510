// The faults and settings that `OwnHosts` tolerate.

import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';
import type { Fault } from '../../../model/scenario/scenario.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

const EXCLUDED_SETTINGS = [
  ['cluster', 'groups'],
  ['cluster', 'spares'],
  ['network', 'tcp'],
  ['workload', 'service'],
] as const;

/** The hosts have no operator, so their members, addresses and data must stay. */
function isTolerated(fault: Fault): boolean {
  if (fault.kind === 'disk') return fault.how === 'hangs' || fault.how === 'slows';
  if (fault.kind === 'crash') return fault.moves !== true;
  if (fault.kind === 'clock') return fault.offsetMs === 0 && fault.ratePerMille === 1000;
  return ['partition', 'network', 'pause', 'suspend'].includes(fault.kind);
}

/** @param setting - The key under `workload` that starts the hosts. */
export function conflictsOfOwnHosts(
  { written, timeline }: PartialScenario,
  setting: string,
): Contradiction[] {
  if (written.workload[setting] === undefined) return [];
  const paths = [
    ...EXCLUDED_SETTINGS.filter(([part, key]) => written[part][key] !== undefined),
    ...timeline.filter(({ step }) => !isTolerated(step.fault)).map(({ faultPath }) => faultPath),
  ];
  return paths.map((path) => ({ path, expected: `this only without \`workload.${setting}\`` }));
}

/** The longest period outlasts ten election timeouts, after which a migration loses its slot. */
const PERIODS_MS = [50, 400, 1200, 4000];

/** Generates one fault after another, for three machines. */
export function generateFaults(random: SimulatedRandom, fromMs: number, untilMs: number): StepDocument[] {
  const steps: StepDocument[] = [];
  for (let at = fromMs; at < untilMs - 500;) {
    const forMs = Math.min(pick(random, PERIODS_MS), untilMs - at);
    const on = pick(random, ['n1', 'n2', 'n3']);
    const fault = pick<Settings>(random, [
      { crash: { on, power: random.chance(500) } },
      { crash: { on: pick(random, ['majority', 'all']), power: random.chance(500) } },
      { pause: on },
      { partition: on },
      { partition: { on, direction: pick(random, ['incoming', 'outgoing']) } },
      { network: { on, loss: '20%', duplicate: '30%' } },
      { disk: { on, ...pick<Settings>(random, [{ hang: true }, { latency: '10ms..50ms' }]) } },
    ]);
    steps.push({ at, for: forMs, fault });
    at += forMs + random.integer(1, 1000);
  }
  return steps;
}
