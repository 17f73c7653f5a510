import type { Feature } from '../../scenarios/features/contract.ts';
import { features } from '../../scenarios/features/list.ts';
import { withAim } from '../../scenarios/generators/aims.ts';
import {
  hasStep,
  type ScenarioDocument,
  type Settings,
  type StepDocument,
} from '../../scenarios/generators/document.ts';
import { type Family, families, pick, themes, timingFaults } from '../../scenarios/generators/families.ts';
import { driftPercent, restrictToFaultModel } from '../../scenarios/generators/fault-model.ts';
import { withServiceableLimits } from '../../scenarios/generators/generate-limits.ts';
import { generateStep, generateSteps, type StepLimits } from '../../scenarios/generators/generate-steps.ts';
import { withLikelyTriggers } from '../../scenarios/generators/triggers.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import { conflict, optionalFeatures, withNeeds } from './situations.ts';

/** The share of the scenarios without a focus, in thousandths, that combine many features, and the chance of each. */
const COMBINED_PER_MILLE = 280;
const EACH_PER_MILLE = 500;
/** The chance that a scenario with a focus gives another feature its usual share. */
const BESIDE_FOCUS_PER_MILLE = 250;
const COMPANION_PER_MILLE = 333;
const AIMED_PER_MILLE = 800;
const ATTEMPTS_MAX = 1_000;

/**
 * Generates a random scenario. Each scenario uses only a random subset of the kinds of fault (swarm testing),
 * so a run can focus on one kind. Memory limits and snapshot intervals are deliberately small, so that
 * buffers fill up, logs are compacted and snapshots are restored within seconds. Most clusters get short
 * election timeouts, so that a run has several leaders.
 *
 * @param focus - The feature of a small, short scenario. Default: most scenarios have no focus.
 */
export function generateScenario(random: SimulatedRandom, focus = drawFocus(random)): ScenarioDocument {
  return generateFocused(random, focus);
}

/** Like `generateScenario`, but draws no focus. */
export function generateFocused(random: SimulatedRandom, focus: Feature | undefined): ScenarioDocument {
  if (focus === undefined)
    return generateWith(random, {
      wanted: random.chance(COMBINED_PER_MILLE) ? drawCombination(random) : [],
      isSmall: false,
    });
  if (focus.generateAlone !== undefined) return focus.generateAlone(random);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const companions = features.filter(
      ({ name }) => focus.companions?.includes(name) && random.chance(COMPANION_PER_MILLE),
    );
    const document = generateWith(random, { wanted: [...withNeeds(focus), ...companions], isSmall: true });
    if (focus.isUsed?.(document) !== false) return document;
  }
  throw new Error(`the generators produce no scenario with the feature ${focus.name}`);
}

interface Plan {
  /** The features to add, whatever their usual share. A later generator or the fault model may still remove one. */
  readonly wanted: readonly Feature[];
  readonly isSmall: boolean;
}

export function drawFocus(random: SimulatedRandom): Feature | undefined {
  let ticket = random.integer(0, 1_000);
  for (const feature of features) {
    ticket -= feature.focusPerMille ?? 0;
    if (ticket < 0) return feature;
  }
  return undefined;
}

/** Draws features that can all be combined. With independent shares, most pairs would be too rare. */
function drawCombination(random: SimulatedRandom): Feature[] {
  const drawn = optionalFeatures.filter(
    ({ excludes }) => excludes !== 'all' && random.chance(EACH_PER_MILLE),
  );
  const wanted: Feature[] = [];
  while (drawn.length > 0) {
    const [next] = drawn.splice(random.integer(0, drawn.length), 1);
    if (next !== undefined && !wanted.some((one) => conflict(one, next))) wanted.push(...withNeeds(next));
  }
  return wanted;
}

function generateWith(random: SimulatedRandom, plan: Plan): ScenarioDocument {
  const extended = withSparesUsed(random, extend(random, plan, generateBase(random, plan), 'generate'));
  const aim = plan.isSmall && extended.cluster.replicas >= 3 ? plan.wanted[0]?.aim : undefined;
  const aimed = aim && random.chance(AIMED_PER_MILLE) ? withAim(random, extended, aim) : extended;
  const complete = extend(random, plan, restrictToFaultModel(aimed), 'generateLast');
  return extend(random, plan, withServiceableLimits(withLikelyTriggers(random, complete)), 'vary');
}

/** Adds a membership change to a scenario that has spares but none, as when a feature has dropped most steps. */
function withSparesUsed(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, timeline, duration } = document;
  if (!('spares' in cluster) || hasStep(document, 'membership')) return document;
  const change = { at: random.integer(0, duration * 1_000 - 1), fault: { membership: { any: 3 } } };
  return { ...document, timeline: [...timeline, change] };
}

/** Generates a scenario that has only the standard faults and workload. */
function generateBase(random: SimulatedRandom, { wanted, isSmall }: Plan): ScenarioDocument {
  const wants = (name: string): boolean => wanted.some((one) => one.name === name);
  const sizes = wanted.length > 0 ? [3, 3, 3, 3, 4, 5] : [1, 2, 3, 3, 3, 3, 4, 5, 5];
  const replicas = pick(random, isSmall ? [pick(random, [1, 2]), ...Array(9).fill(3)] : sizes);
  const changes = themes.filter((one) => one.includes('membership'));
  const theme = pick(random, wants('membership') ? changes : [...themes, null, null, null]);
  const isTimingTheme = theme === timingFaults;
  const enabled = sampleFamilies(random, replicas, theme).filter(
    ({ name }) => !wanted.some(({ excludes }) => excludes?.includes(name)),
  );
  const has = (name: string): boolean => enabled.some((family) => family.name === name);
  const isFast = isSmall || random.chance(700);
  const profile: Profile = {
    isFast,
    hasFewFaults: isFast && !wants('membership') && random.chance(250),
    hasSessions: wants('sessions') || random.chance(200),
    hasExternalClients: wants('clients') || random.chance(150),
    // Always use lease reads with timing faults (pauses, clock faults and the like), since only those can
    // make a leader trust its lease for too long. Add high latency too, since such a bug shows only if
    // responses are in flight for a while.
    readsByLease: isTimingTheme || wants('leases') || random.chance(200),
    hasHighLatency: random.chance(isTimingTheme ? 900 : 250),
  };
  const duration = isSmall ? 4 : random.integer(profile.hasFewFaults ? 5 : 4, 9);
  // Usually let the clients get some answers first, so that the faults have something to break.
  const fromMs = random.chance(900) ? 600 : 0;
  const limits = { replicas, duration, fromMs, families: enabled, electionMs: isFast ? 300 : 1_000 };
  const timeline = enabled.length === 0 ? [] : generateTimeline(random, limits, profile);
  return {
    name: 'found-by-chance',
    cluster: {
      replicas,
      ...(has('membership') ? { spares: random.integer(1, 4) } : {}),
      ...generateCluster(random, profile),
    },
    network: generateNetwork(random, profile),
    disk: random.chance(200) ? { latency: '1ms..20ms' } : {},
    workload: generateWorkload(random, profile),
    duration,
    timeline,
    expect: {},
  };
}

/** Passes the scenario through one generator of each feature. */
function extend(
  parent: SimulatedRandom,
  { wanted, isSmall }: Plan,
  base: ScenarioDocument,
  phase: 'generate' | 'generateLast' | 'vary',
): ScenarioDocument {
  return features.reduce((document, feature) => {
    const generate = feature[phase];
    if (generate === undefined || wanted.some((one) => conflict(one, feature))) return document;
    // The stream depends on the scenario, because callers may generate many scenarios from one parent stream.
    const random = parent.stream(`${feature.name} of ${JSON.stringify(document)}`);
    if (!wanted.includes(feature))
      return isSmall && feature.isUsed && !random.chance(BESIDE_FOCUS_PER_MILLE)
        ? document
        : generate(random, document);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const extended = generate(random, document);
      if (feature.isUsed?.(extended) !== false) return extended;
    }
    return document;
  }, base);
}

/**
 * Generates the faults of a scenario. Most timelines are dense, because bugs need several faults to coincide
 * and an extra fault costs no run time. Above three faults per second, though, the cluster serves no requests
 * and fewer bugs are found.
 */
function generateTimeline(
  random: SimulatedRandom,
  limits: StepLimits,
  { hasFewFaults }: Profile,
): StepDocument[] {
  const makePermanent = (step: StepDocument): StepDocument => untilTheEnd(step, limits);
  if (hasFewFaults) {
    const restricted = random.chance(500) ? { ...limits, families: partitionFamilies(limits) } : limits;
    return Array.from({ length: pick(random, [1, 1, 2]) }, () =>
      makePermanent(generateStep(random, restricted)),
    );
  }
  const steps = Math.ceil(limits.duration * pick(random, [0.5, 1, 2]));
  const sampled = Array.from({ length: steps }, () => generateSteps(random, limits)).flat();
  const permanentCount = pick(random, [0, 1]);
  return sampled.map((step, at) => (at < permanentCount ? makePermanent(step) : step));
}

/**
 * Returns the generators of partition faults, or the scenario's other fault generators if the cluster is too
 * small for a partition. Partitions are preferred for faults that last the whole run because they are the
 * most realistic: a crashed machine restarts, but a wrong firewall rule stays.
 */
function partitionFamilies({ replicas, families: enabled }: StepLimits): readonly Family[] {
  const links = families.filter(({ name, replicasMin }) => name === 'partition' && replicas >= replicasMin);
  return links.length > 0 ? links : enabled;
}

function untilTheEnd(step: StepDocument, { duration, fromMs = 0 }: StepLimits): StepDocument {
  if (step.for === undefined || 'every' in step.fault) return step;
  const at = Math.min(step.at, Math.max(fromMs, 300));
  return { ...step, at, for: duration * 1_000 - at };
}

/**
 * The random choices that are made once per scenario, because its cluster, network and workload settings all
 * depend on them.
 */
interface Profile {
  /** Whether the generated cluster has short election timeouts, so that one fault spans many elections. */
  readonly isFast: boolean;
  /**
   * Whether the scenario has only one or two faults, which are injected at the start and last for the whole
   * run. Such scenarios are needed because liveness during a fault can be checked only if no other fault
   * interferes.
   */
  readonly hasFewFaults: boolean;
  readonly hasSessions: boolean;
  readonly hasExternalClients: boolean;
  readonly readsByLease: boolean;
  /**
   * Whether the generated network has high latency, so that messages are always in flight when a fault is
   * injected.
   */
  readonly hasHighLatency: boolean;
}

function generateCluster(random: SimulatedRandom, { isFast, hasSessions, readsByLease }: Profile): Settings {
  const limits = {
    ...(random.chance(500) ? { cache: '0B' } : {}),
    message: '1KiB',
    window: '4KiB',
    'disk-backlog': '5KiB',
  };
  const snapshots = {
    entries: random.integer(5, 50),
    'keep-entries': pick(random, [0, 0, 5, 20]),
    // Sometimes set a tiny chunk size, so that a snapshot transfer takes many messages. With the default
    // size, it takes a single message.
    ...(random.chance(400) ? { chunk: '256B' } : {}),
  };
  return {
    ...(isFast ? { 'election-timeout': '150ms..300ms', heartbeat: '30ms' } : {}),
    ...(readsByLease ? { 'clock-drift': `${driftPercent}%` } : {}),
    // Sometimes limit the cluster to fewer client sessions than there are clients, so that sessions get
    // evicted, or let it store no results.
    ...(hasSessions && random.chance(650)
      ? { sessions: random.chance(750) ? { max: random.integer(1, 5) } : { 'result-bytes': '1B' } }
      : {}),
    ...(random.chance(800) ? { snapshots } : {}),
    ...(random.chance(350) ? { limits } : {}),
    ...(random.chance(150) ? { backend: 'level' } : {}),
    ...(random.chance(150) ? { codec: 'gzip' } : {}),
  };
}

function generateNetwork(random: SimulatedRandom, { isFast, hasHighLatency }: Profile): Settings {
  return {
    ...(hasHighLatency ? { latency: isFast ? '5ms..20ms' : '20ms..50ms' } : {}),
    ...(random.chance(500)
      ? { loss: `${random.integer(1, 6)}%`, duplicate: pick(random, ['0%', '5%', '50%']) }
      : {}),
  };
}

function generateWorkload(
  random: SimulatedRandom,
  { isFast, hasFewFaults, hasSessions, hasExternalClients, readsByLease }: Profile,
): Settings {
  const writesAtEach = random.chance(200);
  return {
    clients: random.integer(1, 7),
    // Keep the client request rate low. One operation costs as much to simulate as 100 ms of an idle cluster,
    // and few bugs need many operations.
    'operations-per-second': pick(random, [5, 10, 20, 40]),
    // Use few keys, because a stale read is visible only if its key was written in the meantime.
    keys: pick(random, [1, 1, 1, 2, 5]),
    // The deadlines of the liveness checks are multiples of the client timeout, so a short timeout makes them
    // stricter. Sometimes use a long timeout anyway, so that a client is still waiting when a paused leader
    // resumes.
    ...(isFast ? { timeout: hasFewFaults ? '300ms' : pick(random, ['300ms', '1s']) } : {}),
    ...(readsByLease ? { reads: 'lease' } : {}),
    // Choose where clients read. `all` reads from every replica whenever two consecutive writes are
    // acknowledged by different replicas. If clients write to each replica in turn, that would add those
    // reads to every write, so use `each` (one replica per read, in turn) instead.
    ...(random.chance(800) ? { 'reads-at': writesAtEach ? 'each' : 'all' } : {}),
    ...(writesAtEach ? { 'writes-at': 'each' } : {}),
    ...(hasExternalClients ? { outside: pick(random, ['half', 'all']), 'local-reads': true } : {}),
    ...(hasSessions ? { sessions: true, 'lost-answers': `${random.integer(0, 10)}%` } : {}),
  };
}

function sampleFamilies(
  random: SimulatedRandom,
  replicas: number,
  theme: readonly string[] | null,
): Family[] {
  const applicable = families.filter(({ replicasMin }) => replicas >= replicasMin);
  const share = pick(random, [80, 150, 300, 600]);
  const sampled = applicable.filter(({ name }) =>
    theme === null ? random.chance(share) : theme.includes(name),
  );
  return sampled.length > 0 || random.chance(50) ? sampled : [pick(random, applicable)];
}
