import { integer } from '../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';
import { conflictsOfOwnHosts, generateFaults } from '../own-hosts/faults.ts';
import { SimulatedCallers } from './simulated-callers.ts';

const DURATION_MS = 4000;

const callers = integer(2, 8)
  .optional()
  .describe(
    'Each machine also runs a host with a definition and a coordination store, which this many clients call with names and drawn grants. Only in the simulator.',
  );

/** `workload.callers`. See docs/internals/lab-features.md#named-callers. */
export const callersFeature: Feature = {
  name: 'callers',
  settings: { workload: { callers } },
  findConflicts: (scenario) => conflictsOfOwnHosts(scenario, 'callers'),
  generateAlone,
  isUsed: ({ workload }) => 'callers' in workload,
  excludes: 'all',
  situations: {
    'src/node/clients/caller-gate.js': { 'the gate refuses a call': 'markRefusalOfGate(error);' },
    'src/coordination/machine/callers/rules.js': {
      'a key event loses the changes that its subscriber may not read': 'const visible = [jumpedTo];',
    },
    'src/coordination/machine/coordination-machine.js': {
      'a caller uses the lease of another': 'if (caller !== undefined && usesForeignLease(',
    },
  },
  notOnProcesses: ({ workload }) => ({
    '`workload.callers`: no named callers run': workload.callers !== undefined,
  }),
  simulate(run) {
    const count = run.scenario.workload.callers;
    return count === undefined ? undefined : new SimulatedCallers(run, count);
  },
};

function generateAlone(random: SimulatedRandom): ScenarioDocument {
  return {
    name: 'callers',
    cluster: {
      replicas: 3,
      'election-timeout': '150ms..300ms',
      heartbeat: '50ms',
      snapshots: { entries: pick(random, [15, 40, 1000]), 'keep-entries': pick(random, [0, 10]) },
    },
    network: random.chance(500) ? { latency: '1ms..10ms' } : {},
    disk: {},
    workload: { clients: 1, 'operations-per-second': 5, keys: 1, callers: random.integer(4, 8) },
    duration: DURATION_MS / 1000,
    timeline: generateFaults(random, random.integer(300, 1500), DURATION_MS),
    expect: {},
  };
}
