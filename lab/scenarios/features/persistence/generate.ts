import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, StepDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

const PERSISTENCE_PER_MILLE = 120;
/** The share of the scenarios with persistence in which members run without their data directories. */
const UNMOUNT_PER_MILLE = 300;
/** The share of the other scenarios in which the leader loses its directory while the followers are damaged. */
const DAMAGED_FOLLOWERS_PER_MILLE = 15;

/**
 * Keeps the state on disk in a share of the scenarios, and adds restarts, without which that changes little. Also adds
 * the loss of data directories.
 */
export function withPersistence(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!random.chance(PERSISTENCE_PER_MILLE))
    return random.chance(DAMAGED_FOLLOWERS_PER_MILLE) ? withDamagedFollowers(random, document) : document;
  const { cluster, workload, timeline, duration } = document;
  const persistence = {
    ...(random.chance(300) ? { 'sync-latency': '10ms..60ms' } : {}),
    ...(random.chance(300) ? { lost: '30%' } : {}),
    ...(random.chance(400) ? { damaged: '50%' } : {}),
  };
  const restarts = Array.from({ length: random.integer(1, 4) }, (): StepDocument => {
    const on = pick(random, ['leader', '1 random', 'all']);
    const fault = { crash: { on, power: random.chance(700) } };
    return { at: random.integer(300, duration * 1_000 - 400), for: random.integer(10, 300), fault };
  });
  // Only a session shows whether Kontiki's records are stored with the data.
  const sessions = random.chance(400) ? { sessions: true, 'lost-answers': '10%' } : {};
  // The default policy of persistent state machines. The smallest interval doubles even for the lab's small states.
  const scaling = random.chance(400) ? { 'snapshot-interval': pick(random, ['64B', '512B', '2KiB']) } : {};
  const unmount = random.chance(UNMOUNT_PER_MILLE) ? generateUnmount(random, duration) : [];
  return {
    ...document,
    cluster: { ...cluster, persistence: { ...persistence, ...scaling } },
    workload: { ...sessions, ...workload },
    timeline: [...timeline, ...restarts, ...unmount],
  };
}

/** Generates an `unmount`, which is often long enough for a bootstrap, and sometimes a restart in the middle of it. */
function generateUnmount(random: SimulatedRandom, duration: number): StepDocument[] {
  const at = random.integer(200, duration * 1_000 - 2_000);
  const forMs = random.integer(50, duration * 1_000 - at - 300);
  const unmount = pick(random, ['all', 'all', 'all', 'majority', 'majority', 'all followers', 'minority']);
  const step = { at, for: forMs, fault: { ...(random.chance(300) ? { burst: 10 } : {}), unmount } };
  const crash = { on: pick(random, ['all', '1 random']), power: random.chance(500) };
  const restart = { at: at + random.integer(1, forMs), for: random.integer(10, 300), fault: { crash } };
  return random.chance(500) ? [step, restart] : [step];
}

/**
 * Replaces the faults: the followers lose their snapshots, so that their logs look empty, and the leader, which is
 * usually the bootstrap node, starts without its directory. The followers stop first, so that this directory has all
 * their entries and can repair them when it comes back.
 */
function withDamagedFollowers(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, duration } = document;
  if (cluster.replicas < 3 || 'groups' in cluster) return document;
  const at = random.integer(1_000, 2_000);
  const on = 'all followers';
  return {
    ...document,
    cluster: { ...cluster, snapshots: { ...Object(cluster.snapshots), entries: 3, 'keep-entries': 0 } },
    timeline: [
      { at, for: 200, fault: { crash: on } },
      { at: at + 1, fault: { disk: { on, rot: 'snapshots', places: 'all' } } },
      { at: at + 100, for: duration * 1_000 - at - 100, fault: { unmount: 'leader' } },
    ],
  };
}
