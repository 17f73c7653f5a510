import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { generateLoss } from '../../generators/generate-loss.ts';

const DURATION_S = 8;

/**
 * Generates a scenario in which two operators move three groups between four to six hosts, with at most two faults at
 * a time, and usually one host that loses data. Half of the scenarios have zones, and half change the number of replicas.
 */
export function generatePlacement(random: SimulatedRandom): ScenarioDocument {
  const spares = random.integer(1, 4);
  const hosts = idsUpTo(3 + spares);
  // The two series hit different hosts, because a fault of a host that is down would make the run inconclusive.
  const some = hosts.filter(() => random.chance(500));
  const series = [some, hosts.filter((id) => !some.includes(id))].filter(({ length }) => length > 0);
  const timeline = series.flatMap((targets) => generateFaults(random, targets, hosts));
  // A second lost disk could take a group's majority with it.
  const loss = random.chance(750)
    ? generateLoss(random, ['wipe', 'rot', 'old-volume'], pick(random, hosts), DURATION_S)
    : [];
  const placement = {
    ...(random.chance(500) ? { zones: random.integer(2, 3) } : {}),
    // A group with fewer than three voters would not survive the lost disk.
    ...(random.chance(500)
      ? { replicas: pick(random, [loss.length > 0 ? 4 : 2, Math.min(5, hosts.length)]) }
      : {}),
  };
  return {
    name: 'placement',
    cluster: { replicas: 3, spares, groups: 3, snapshots: { entries: 12, 'keep-entries': 3 } },
    network: { latency: '0ms..1ms' },
    disk: { latency: '0ms..1ms' },
    workload: { clients: 2, 'operations-per-second': 4, keys: 1, outside: 'half', placement },
    duration: DURATION_S,
    timeline: [...loss, ...timeline],
    expect: { 'recovery-within': '30s' },
  };
}

/** Generates faults that follow one another. */
function generateFaults(
  random: SimulatedRandom,
  targets: readonly string[],
  hosts: readonly string[],
): StepDocument[] {
  const steps: StepDocument[] = [];
  const period = (): number => random.integer(1, pick(random, [200, 1_000, 3_000]));
  let at = 1_000 + period();
  for (let forMs = period(); at + forMs < DURATION_S * 1_000; forMs = period()) {
    const on = pick(random, targets);
    const latency = pick(random, ['0ms..20ms', '0ms..300ms']);
    const fault = pick<Settings>(random, [
      { crash: { on, power: random.chance(500) } },
      { pause: on },
      { partition: on },
      { network: { on, latency } },
      { network: { on: hosts, latency } },
    ]);
    steps.push({ at, for: forMs, fault });
    at += forMs + pick(random, [1, period()]);
  }
  return steps;
}
