import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';

/** The share, in thousandths, of the scenarios whose state machine has no other hooks. It is a tenth of all. */
const COORDINATION_PER_MILLE = 150;
/** The share among scenarios with the coordination workload in which a client holds a lock while its cluster is replaced. */
const REPLACED_PER_MILLE = 300;

/** Adds the coordination workload, with short leases and often with small limits, to a share of the scenarios. */
export function withCoordination(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const { cluster, workload } = document;
  if ('hooks' in cluster || 'persistence' in cluster || !random.chance(COORDINATION_PER_MILLE))
    return document;
  const clients = random.integer(0, 3);
  // Large values would not fit small limits, and would take too long in frequent snapshots or on a slow link.
  const hasRoom = !/"(snapshots|limits|options|bandwidth|tcp)"/.test(JSON.stringify(document));
  const ttl = pick(random, ['500ms', '1s', '1s', '2s']);
  const coordination = {
    clients,
    members: 2 - clients,
    ttl: hasSlowLinks(document) ? '2s' : ttl,
    drift: pick(random, ['5%', '10%', '25%']),
    ...(random.chance(600) ? { 'history-revisions': pick(random, [1, 3, 8, 20]) } : {}),
    ...(hasRoom && random.chance(500) ? { 'value-size': '64KiB' } : {}),
    ...(random.chance(200) ? { 'watchers-max': random.integer(1, 3) } : {}),
    ...(random.chance(400) ? { 'entry-work-max': random.integer(1, 3) } : {}),
    ...(random.stream('answers').chance(400) ? { 'unreliable-answers': '3%' } : {}),
  };
  const hasSmallLimits = /"(uncommitted|pending-requests|pendingRequestsMax|sessionWindow)"/.test(
    JSON.stringify(document),
  );
  const options = Object(cluster.options);
  const node = { ...options.node, subscriptionsMax: pick(random, [1, 2, 4]) };
  const rate = Math.min(Number(workload['operations-per-second']), 10);
  const coordinated = {
    ...document,
    cluster: random.chance(200) ? { ...cluster, options: { ...options, node } } : cluster,
    // The participants take the place of some of the key-value load.
    workload: {
      ...workload,
      'operations-per-second': rate,
      coordination: hasSmallLimits ? { ...coordination, 'bulk-writers': 4 } : coordination,
    },
  };
  return withReplacedCluster(random, coordinated);
}

/** On such links, a forwarded command takes about as long as a holder may use a short lease, so no lock could be had. */
export const hasSlowLinks = ({ network }: ScenarioDocument): boolean =>
  Object(network).latency === '20ms..50ms';

/** Ends a share of the scenarios with a drill that replaces the first group's cluster under a client. */
function withReplacedCluster(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!random.chance(REPLACED_PER_MILLE)) return document;
  const { cluster, timeline, duration } = document;
  const action = pick(random, [
    'restore',
    'recover',
    ...(Number(cluster.groups ?? 1) > 1 ? [] : ['empty', 'empty']),
  ]);
  const client = pick(random, ['follow', 'follow', 'follow', 'fail']);
  const drill = { on: action === 'restore' ? '1 random' : 'all', do: action, client };
  return { ...document, timeline: [...timeline, { at: duration * 1_000 - 1, fault: { drill } }] };
}
