import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';

const DURATION_MS = 7000;
/** The longest period outlasts ten election timeouts, after which a migration loses its slot. */
const PERIODS_MS = [50, 400, 1200, 4000];

/** Generates a scenario whose first fault begins during the migrations. */
export function generateTenants(random: SimulatedRandom): ScenarioDocument {
  const migrateAtMs = random.integer(800, 1500);
  const tenants = {
    groups: pick(random, [3, 4, 4, 6]),
    heap: pick(random, ['32MiB', '32MiB', '34MiB']),
    'migrate-at': `${migrateAtMs}ms`,
  };
  return {
    name: 'tenants',
    cluster: {
      replicas: 3,
      'election-timeout': '150ms..300ms',
      heartbeat: '50ms',
      snapshots: { entries: pick(random, [40, 1000]), 'keep-entries': pick(random, [0, 10]) },
      ...(random.chance(500) && { limits: { message: '64KiB', window: '128KiB' } }),
      ...(random.chance(500) && { slices: { steps: 4 } }),
    },
    network: random.chance(500) ? { latency: '1ms..10ms' } : {},
    disk: {},
    workload: { clients: 1, 'operations-per-second': 5, keys: 1, tenants },
    duration: DURATION_MS / 1000,
    timeline: generateFaults(random, migrateAtMs + random.integer(1, 200)),
    expect: {},
  };
}

function generateFaults(random: SimulatedRandom, fromMs: number): StepDocument[] {
  const steps: StepDocument[] = [];
  for (let at = fromMs; at < DURATION_MS - 500;) {
    const forMs = Math.min(pick(random, PERIODS_MS), DURATION_MS - at);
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
