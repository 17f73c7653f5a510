import type { ScenarioDocument, StepDocument } from '../../scenarios/generators/document.ts';
import { families, pick } from '../../scenarios/generators/families.ts';
import { losesServer } from '../../scenarios/generators/fault-model.ts';
import { isUnavailableFault } from '../../worlds/world/processes/unsupported-features.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';

const REPLICAS = 3;
/**
 * The interval between the faults of a soak test. A fault lasts for at most half of the interval, which
 * leaves the other half for the cluster to recover.
 */
const FAULT_INTERVAL_MS = 4_500;
/**
 * The minimum interval between faults that wipe or corrupt a server's disk or change its address, so that one
 * server has fully recovered before the next is affected.
 */
const SERVER_LOSS_INTERVAL_MS = 40_000;

/**
 * The limit on client operations in a soak test. The history checkers keep about 3 kB for each operation, and
 * all must fit in the memory of one process.
 */
const OPERATIONS_MAX = 500_000;

const applicable = families.filter(({ replicasMin }) => replicasMin <= REPLICAS);
const kinds = [...new Set(applicable.map(({ name }) => name))];

/**
 * Generates a soak test scenario: random faults of all kinds that this system can inject, one at a time, for
 * `seconds` seconds. A correct cluster tolerates all of them.
 */
export function soakDocument(random: SimulatedRandom, seconds: number): ScenarioDocument {
  const timeline: StepDocument[] = [];
  let lastLossAt = 0;
  const endMs = seconds * 1_000;
  for (let at = FAULT_INTERVAL_MS; at + 3 * FAULT_INTERVAL_MS <= endMs; at += FAULT_INTERVAL_MS) {
    const step = generateStep(random, at, at - lastLossAt >= SERVER_LOSS_INTERVAL_MS);
    timeline.push(step);
    if (!losesServer(step.fault)) continue;
    lastLossAt = at;
    // This fault wiped, corrupted or moved a server, which takes longer to recover from. Wait an extra
    // interval before the next fault.
    at += FAULT_INTERVAL_MS;
  }
  const powerLoss = (on: string, beforeEndMs: number): StepDocument => ({
    at: endMs - beforeEndMs,
    for: 500,
    fault: { crash: { on, power: true } },
  });
  timeline.push(
    // A power loss on all servers checks that every acknowledged write is on disk.
    powerLoss('all', 6_000),
    // A power loss on one follower leaves its peers with half-open connections, which they must detect and
    // replace.
    powerLoss('one follower', 1_500),
  );
  return {
    name: 'soak',
    cluster: {
      replicas: REPLICAS,
      spares: 2,
      'election-timeout': '500ms..1000ms',
      heartbeat: '100ms',
      snapshots: { entries: 1_000, 'keep-entries': 200 },
    },
    network: {},
    disk: {},
    workload: {
      clients: 5,
      'operations-per-second': Math.min(50, Math.floor(OPERATIONS_MAX / seconds)),
      keys: 20,
      'reads-at': 'each',
    },
    duration: seconds,
    timeline,
    expect: {
      'recovery-within': '30s',
      // `membership-within` is allowed only in a scenario that changes the membership.
      ...(timeline.some(({ fault }) => 'membership' in fault) ? { 'membership-within': '60s' } : {}),
    },
  };
}

function generateStep(random: SimulatedRandom, at: number, mayLose: boolean): StepDocument {
  while (true) {
    const name = pick(random, kinds);
    if (isUnavailableFault(name)) continue;
    const { longestMs, generate } = pick(
      random,
      applicable.filter((family) => family.name === name),
    );
    const fault = { [name]: generate(random, REPLICAS) };
    if (!mayLose && losesServer(fault)) continue;
    if (longestMs === null) return { at, fault };
    return { at, for: random.integer(200, Math.min(longestMs, FAULT_INTERVAL_MS / 2) + 1), fault };
  }
}
