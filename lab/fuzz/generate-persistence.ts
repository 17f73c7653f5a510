import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { ScenarioDocument, StepDocument } from './candidate.ts';
import { pick } from './families.ts';

const PERSISTENCE_PER_MILLE = 120;

/** Keeps the state on disk in a share of the scenarios, and adds restarts, without which that changes little. */
export function withPersistence(parent: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  // The stream depends on the scenario, because callers may generate many scenarios from one parent stream.
  const random = parent.stream(`persistence of ${JSON.stringify(document)}`);
  if (!random.chance(PERSISTENCE_PER_MILLE)) return document;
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
  return {
    ...document,
    cluster: { ...cluster, persistence: { ...persistence, ...scaling } },
    workload: { ...sessions, ...workload },
    timeline: [...timeline, ...restarts],
  };
}
