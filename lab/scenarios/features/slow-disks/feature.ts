import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';

const SLOW_DISKS_PER_MILLE = 20;
/** The bounds are about twice the longest times that these scenarios take. */
const NEW_LEADER_SECONDS = 20;
const NEXT_WRITE_SECONDS = 25;

/**
 * Scenarios that lose their leader while disks stay slow. Elsewhere the lab excuses an outage on slow disks, because a
 * load can exceed what they sustain. These have so light a load that the commit index must advance.
 */
export const slowDisksFeature: Feature = {
  name: 'slow disks',
  vary: (random, document) =>
    random.chance(SLOW_DISKS_PER_MILLE) ? { ...generateSlowDisks(random), name: document.name } : document,
  isUsed: ({ expect }) => 'unavailable-at-most' in expect,
  excludes: 'all',
  situations: {
    'src/raft/election/slow-votes.js': {
      'a replica gives a slow election extra time': 'voteWait.extraMs -= waitMs;',
    },
  },
};

function generateSlowDisks(random: SimulatedRandom): Omit<ScenarioDocument, 'name'> {
  const replicas = pick(random, [3, 3, 3, 5]);
  const slowestMs = pick(random, [150, 250, 400, 400]);
  const latency = pick(random, [`${slowestMs}ms`, `${slowestMs}ms`, `${slowestMs / 2}ms..${slowestMs}ms`]);
  const on = pick(random, ['all', 'all', 'all followers', replicas === 3 ? 'one follower' : '2 followers']);
  const loss = pick(random, [
    { crash: 'leader' },
    { crash: { on: 'leader', power: true } },
    { pause: 'leader' },
    { partition: 'leader' },
  ]);
  const lostAtMs = random.integer(2_000, 4_000);
  const lastsMs = (NEXT_WRITE_SECONDS + 1) * 1_000;
  return {
    cluster: { replicas, ...(random.chance(500) && { failover: {} }) },
    network: {},
    disk: {},
    // Only an acknowledged write shows a commit. Its client must outwait the disks of the leader and of a follower.
    workload: { clients: 1, 'operations-per-second': 1, mix: { write: 1 }, timeout: '5s' },
    duration: Math.ceil((lostAtMs + lastsMs) / 1_000),
    timeline: [
      { at: 1_500, for: lostAtMs + lastsMs - 1_500, fault: { disk: { on, latency } } },
      { at: lostAtMs, for: lastsMs, fault: loss },
    ],
    expect: {
      'new-leader-within': `${NEW_LEADER_SECONDS}s`,
      'unavailable-at-most': `${NEXT_WRITE_SECONDS}s`,
    },
  };
}
