import { parseDurationRange } from '../../../src/tooling/durations.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings } from './document.ts';
import { pick } from './families.ts';

/** The share of scenarios, in thousandths, that get further small limits. */
const LIMITED_PER_MILLE = 350;
/** The chance of each limit in such a scenario. With all of them at once, one would hide another. */
const EACH_PER_MILLE = 250;

/**
 * Values that a run of a few seconds reaches, by the path of their setting under `cluster`. A test checks that
 * every numeric option of the library is varied, here or elsewhere in the generator.
 */
const smallValues: Readonly<Record<string, readonly (number | string)[]>> = {
  'limits.window-messages': [1, 2],
  'limits.uncommitted': ['256B', '1KiB'],
  'limits.apply': ['1B', '200B'],
  'limits.pending-requests': [2, 4],
  'limits.request-weight': ['12KiB', '20KiB'],
  'sessions.timeout': ['1s'],
  'sessions.result-bytes': ['1B', '64B'],
  'snapshots.bytes-per-second': [2_000, 10_000],
  scrub: ['500ms', '2s'],
  reserve: ['0B', '16KiB'],
  'options.node.requestTimeoutMs': [20, 300],
  'options.node.commandBytesMax': [128],
  'options.node.storageStallMs': [150, 400],
  'options.node.applyStallMs': [150, 400],
  'options.node.sessionWindow': [1, 2],
  'options.raft.electionPriority': [0, 50],
  'options.raft.clockGapMs': [20, 100],
  'options.raft.applyEntriesMax': [1, 3],
  'options.raft.snapshotChunksInflightMax': [1, 2],
  'options.raft.snapshotPinnedEntriesMax': [0, 5],
  'options.raft.catchUpTimeoutMs': [1_000, 2_000],
  'options.snapshots.bytes': [500, 2_000],
  'options.storage.scrubBytesPerSecond': [1_024],
  'options.client.requestTimeoutMs': [20, 300],
  'options.client.pendingRequestsMax': [1, 2],
  'options.reconnect.fromMs': [1, 10],
  'options.reconnect.toMs': [50, 200],
};

/** Makes a random subset of the limits and timeouts small enough to be hit, in a share of the scenarios. */
export function withSmallLimits(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!random.chance(LIMITED_PER_MILLE)) return document;
  let cluster: Settings = document.cluster;
  for (const [path, values] of Object.entries(smallValues)) {
    if (random.chance(EACH_PER_MILLE)) cluster = withValue(cluster, path.split('.'), pick(random, values));
  }
  // The leader appends an entry per time step for as long as a session exists. A small step therefore needs
  // sessions that expire, or the log would never come to rest.
  if (Object(cluster.sessions).timeout === '1s' && random.chance(500))
    cluster = withValue(cluster, ['options', 'node', 'sessionTimeStepMaxMs'], 100);
  return { ...document, cluster: { ...document.cluster, ...cluster } };
}

/** Checks the memory use of the replicas in every scenario that sets limits. */
export function withMemoryBounds(_random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!('limits' in document.cluster)) return document;
  return { ...document, expect: { ...document.expect, 'memory-bounded': true } };
}

/** Raises the limits under which a cluster cannot serve the scenario's workload (docs/reference/guarantees.md). */
export function withServiceableLimits(document: ScenarioDocument): ScenarioDocument {
  let { network, workload } = document;
  let cluster: Settings = document.cluster;
  // These workloads write until every member has caught up, so each snapshot would be outdated on arrival.
  const { snapshotPinnedEntriesMax } = Object(Object(cluster.options).raft);
  if (
    snapshotPinnedEntriesMax !== undefined &&
    ['coordination', 'calls', 'definition'].some((name) => name in workload)
  )
    cluster = withValue(cluster, ['options', 'raft', 'snapshotPinnedEntriesMax'], 1_000);
  // Job instances that keep evicting each other's sessions cannot renew their leases. One more has a wrong date.
  const { jobs, ttl } = Object(workload.coordination);
  const { max } = Object(cluster.sessions);
  if (jobs !== undefined && max !== undefined)
    cluster = withValue(cluster, ['sessions', 'max'], max + jobs + 1);
  // An aim may have added clients after the limit was chosen.
  const { 'client-connections': connections } = Object(network.tcp);
  if (connections < permanentConnections(document))
    network = withValue(network, ['tcp', 'client-connections'], permanentConnections(document));
  // An aim may have slowed the links. A lease of 500 ms ends if a renewal takes 240 ms, as many then do.
  const latency = parseDurationRange(String(network.latency));
  if (ttl === '500ms' && latency.ok && latency.value.toMs >= 40)
    workload = withValue(workload, ['coordination', 'ttl'], '1s');
  // If every member counts as stalled in every command, they hand the leadership around, and no majority is healthy.
  const applyLatency = parseDurationRange(String(cluster['apply-latency']));
  const { applyStallMs } = Object(Object(cluster.options).node);
  if (
    applyLatency.ok &&
    applyLatency.value.toMs >= applyStallMs &&
    'majority-serves-within' in document.expect
  )
    cluster = withValue(cluster, ['options', 'node', 'applyStallMs'], 2 * applyLatency.value.toMs);
  return { ...document, cluster: { ...document.cluster, ...cluster }, network, workload };
}

/** Returns how many connections the workload's external clients keep open to each replica. */
export function permanentConnections({ network, workload }: ScenarioDocument): number {
  const { 'stalled-clients': stalled = 0 } = Object(network.tcp);
  const processes = Math.ceil(Number(workload.clients) / (workload.outside === 'half' ? 2 : 1));
  return processes + stalled;
}

function withValue(settings: Settings, [key = '', ...rest]: readonly string[], value: unknown): Settings {
  return { ...settings, [key]: rest.length === 0 ? value : withValue(Object(settings[key]), rest, value) };
}
