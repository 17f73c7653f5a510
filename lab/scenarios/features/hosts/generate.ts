import type { GroupAction } from '../../../model/scenario/feature-specs.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings, StepDocument } from '../../generators/document.ts';
import { type Family, pick } from '../../generators/families.ts';
import { generateStep } from '../../generators/generate-steps.ts';

/** The share of scenarios without membership changes, in thousandths, that run several groups per process. */
const HOSTED_PER_MILLE = 200;
/** Two groups may be busy, and each costs as much to simulate as a whole scenario with one group. */
const OPERATIONS_PER_SECOND_MAX = 10;

/**
 * Turns a share of the generated scenarios into ones in which every process is a `RaftHost` with several
 * groups, and adds faults of single groups. Scenarios that change the members of the first group are left
 * alone, because those changes start and stop whole processes.
 */
export function withHosts(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if ('spares' in document.cluster || !random.chance(HOSTED_PER_MILLE)) return document;
  const { cluster, workload } = document;
  const groups = pick(random, [2, 2, 3, 3, 3, 4]);
  const rate = Math.min(Number(workload['operations-per-second']), OPERATIONS_PER_SECOND_MAX);
  // Often keep few of the other faults or none, because they would excuse one group's effect on another, and
  // keep idle groups from becoming quiescent.
  const others = document.timeline.slice(0, pick(random, [0, 2, Infinity, Infinity]));
  const ofGroups = Array.from({ length: pick(random, [0, 1, 2, 3, 5]) }, () =>
    generateGroupSteps(random, document, groups),
  );
  const rot = cluster.replicas >= 3 && random.chance(400) ? generateRot(random, document) : [];
  const changes =
    cluster.replicas >= 3 && random.chance(350) ? [generateChange(random, document, groups)] : [];
  return {
    ...document,
    cluster: {
      ...cluster,
      groups,
      ...generateHostSettings(random, cluster),
      ...(rot.length > 0 ? { scrub: '1s' } : {}),
      // A group has a floor only after its log has been compacted.
      ...(Object(rot[0]?.fault.disk).rot === 'floor'
        ? { snapshots: { ...Object(cluster.snapshots), entries: 3, 'keep-entries': 0 } }
        : {}),
    },
    workload: { ...workload, 'operations-per-second': rate },
    timeline: [...rot, ...changes, ...ofGroups.flat(), ...others],
  };
}

function generateHostSettings(random: SimulatedRandom, { sessions, snapshots }: Settings): Settings {
  return {
    // Groups have little load, and without frequent snapshots a removed one would have no files to leave.
    ...(random.chance(600) ? { snapshots: { ...Object(snapshots), entries: random.integer(3, 9) } } : {}),
    ...(random.chance(150) ? { 'deletes-logs': false } : {}),
    ...(random.chance(200) ? { shards: 2 } : {}),
    ...(random.chance(300) ? { segment: pick(random.stream('segment'), ['1KiB', '1KiB', '64KiB']) } : {}),
    // With one callback in each turn, the groups form a backlog, as they do on a busy host.
    ...(random.stream('backlog').chance(300) ? { slices: { steps: 1 } } : {}),
    // With a short timeout, sessions expire while their group is quiescent.
    ...(random.chance(800) ? { sessions: { ...Object(sessions), timeout: pick(random, ['2s', '8s']) } } : {}),
  };
}

/** Generates a membership change of one group, which is reversed when the step ends. */
function generateChange(
  random: SimulatedRandom,
  { duration }: ScenarioDocument,
  groups: number,
): StepDocument {
  const name = `g${random.integer(2, groups + 1)}`;
  const group = { name, do: pick(random, ['leave', 'leave', 'demote']), on: '1 random' };
  return { at: random.integer(0, duration * 1_000 - 2_000), for: random.integer(1, 2_000), fault: { group } };
}

/**
 * Generates bit rot on one host, which hits some of its groups or its registry. A scrub finds damaged blocks,
 * and a restart reads the other files.
 */
function generateRot(random: SimulatedRandom, { duration }: ScenarioDocument): StepDocument[] {
  const at = random.integer(1_000, duration * 1_000 - 2_000);
  const on = pick(random, ['n1', 'n2', 'n3']);
  const rot = pick(random, ['blocks', 'blocks', 'hard-state', 'floor', 'floor', 'snapshots']);
  // A single group is quarantined only if it loses its floor and the registry does not.
  const places = pick<unknown>(random, rot === 'floor' ? [1, 1, 1, 'all'] : [1, 3, 'all']);
  // The next compaction would replace a damaged floor before the restart could read it.
  const restartAt = at + random.integer(1, rot === 'floor' ? 20 : 1_500);
  return [
    { at, fault: { disk: { on, rot, places } } },
    { at: restartAt, for: random.integer(1, 500), fault: { crash: on } },
  ];
}

/**
 * Generates a fault of one group. Sometimes the group then fails to open when that fault ends, or a crash
 * interrupts its closing or removal.
 */
function generateGroupSteps(
  random: SimulatedRandom,
  { cluster: { replicas }, duration }: ScenarioDocument,
  groups: number,
): StepDocument[] {
  // Prefer the third group, because it is busy and has snapshots.
  const name = `g${random.chance(500) ? Math.min(groups, 3) : random.integer(2, groups + 1)}`;
  const family = (action: GroupAction, targets: readonly string[]): Family => ({
    name: 'group',
    longestMs: 2_000,
    replicasMin: 1,
    generate: () => ({ name, do: action, ...(targets.length === 0 ? {} : { on: pick(random, targets) }) }),
  });
  const anywhere = ['1 random', '1 random', 'majority', 'all'];
  const failSnapshots = family('fail-snapshots', anywhere);
  const recreate = family('recreate', []);
  const families = [
    family('close', anywhere),
    family('remove', ['1 random']),
    recreate,
    recreate,
    failSnapshots,
  ];
  const step = generateStep(random, { replicas, duration, families });
  const leftMs = duration * 1_000 - step.at;
  const sequel = pick(random, ['failed open', 'crash', null, null]);
  if (sequel === null) return [step];
  if (sequel === 'crash') {
    const at = step.at + random.integer(0, Math.min(leftMs, 30));
    const crash = { on: pick(random, anywhere), power: random.chance(500) };
    return [step, { at, for: Math.min(duration * 1_000 - at, random.integer(1, 300)), fault: { crash } }];
  }
  const forMs = Math.min(leftMs, (step.for ?? 0) + random.integer(100, 2_000));
  return [step, { at: step.at, for: forMs, fault: { group: failSnapshots.generate(random, replicas) } }];
}
