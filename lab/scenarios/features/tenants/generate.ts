import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { generateFaults } from '../own-hosts/faults.ts';

const DURATION_MS = 7000;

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
    timeline: generateFaults(random, migrateAtMs + random.integer(1, 200), DURATION_MS),
    expect: {},
  };
}
