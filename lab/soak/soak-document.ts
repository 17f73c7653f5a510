import type { ScenarioDocument, Settings, StepDocument } from '../fuzz/candidate.ts';
import { families, pick } from '../fuzz/families.ts';
import type { SimulatedRandom } from '../world/simulated/random.ts';

const REPLICAS = 3;
/**
 * The interval between faults. A fault lasts for at most half of it, and the cluster recovers in the rest.
 */
const EVERY_MS = 4_500;
/**
 * The minimum interval between faults that lose a server, so that one has fully recovered before the next is
 * lost.
 */
const LOSS_EVERY_MS = 40_000;

/**
 * The limit on client operations. The checkers keep about 3 kB for each, and all must fit in the memory of
 * one process.
 */
const OPERATIONS_MAX = 500_000;

const fit = families.filter(({ replicasMin }) => replicasMin <= REPLICAS);
const kinds = [...new Set(fit.map(({ name }) => name))];

/**
 * Generates a soak test scenario: random faults of all kinds, one at a time, for `seconds` seconds. A correct
 * cluster tolerates all of them.
 */
export function soakDocument(random: SimulatedRandom, seconds: number): ScenarioDocument {
  const timeline: StepDocument[] = [];
  let lastLossAt = 0;
  const endMs = seconds * 1_000;
  for (let at = EVERY_MS; at + 3 * EVERY_MS <= endMs; at += EVERY_MS) {
    const step = drawStep(random, at, at - lastLossAt >= LOSS_EVERY_MS);
    timeline.push(step);
    if (!losesServer(step.fault)) continue;
    lastLossAt = at;
    // Recovering a lost server takes two intervals.
    at += EVERY_MS;
  }
  const cutPower = (on: string, beforeEndMs: number): StepDocument => ({
    at: endMs - beforeEndMs,
    for: 500,
    fault: { crash: { on, power: true } },
  });
  timeline.push(
    // A power loss on all servers checks that every acknowledged write is on disk.
    cutPower('all', 6_000),
    // A power loss on one follower leaves its peers with half-open connections, which they must detect and
    // replace.
    cutPower('one follower', 1_500),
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

function drawStep(random: SimulatedRandom, at: number, mayLose: boolean): StepDocument {
  while (true) {
    const name = pick(random, kinds);
    const { longestMs, draw } = pick(
      random,
      fit.filter((family) => family.name === name),
    );
    const fault = { [name]: draw(random, REPLICAS) };
    if (!mayLose && losesServer(fault)) continue;
    if (longestMs === null) return { at, fault };
    return { at, for: random.integer(200, Math.min(longestMs, EVERY_MS / 2) + 1), fault };
  }
}

/**
 * Whether a fault loses a server: its disk is wiped or corrupted, or it restarts at an address that its peers
 * do not know.
 */
function losesServer(fault: Settings): boolean {
  const has = (settings: unknown, name: string): boolean =>
    typeof settings === 'object' && settings !== null && name in settings;
  return 'wipe' in fault || has(fault.disk, 'rot') || has(fault.crash, 'moves');
}
