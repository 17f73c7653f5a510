import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings } from '../../generators/document.ts';
import { pick } from '../../generators/families.ts';
import { permanentConnections } from '../../generators/generate-limits.ts';

/** The share of scenarios, in thousandths, that run the production TCP transport. */
const TCP_PER_MILLE = 150;
/** The share among scenarios with several groups, whose replicas and clients share connections. */
const HOSTED_PER_MILLE = 300;
/** The share among TCP scenarios that get long election timeouts. */
const LONG_PER_MILLE = 150;

/** Makes a share of the generated scenarios run the production TCP transport over simulated byte streams. */
export function withTcp(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  if (!random.chance('groups' in document.cluster ? HOSTED_PER_MILLE : TCP_PER_MILLE)) return document;
  const { network, workload } = document;
  const hasStalledClient = random.chance(350);
  const tcp = {
    buffer: pick(random, ['2KiB', '8KiB', '64KiB']),
    ...(random.chance(400) ? { resets: pick(random, ['0.1%', '0.5%']) } : {}),
    ...(hasStalledClient ? { 'stalled-clients': 1 } : {}),
    ...(random.chance(300) ? { queue: pick(random, ['1KiB', '8KiB']) } : {}),
    ...(random.chance(500) ? { 'keep-alive': pick(random, ['200ms', '500ms']) } : {}),
    ...(random.chance(500) ? { 'handshake-timeout': pick(random, ['500ms', '1s']) } : {}),
    ...(random.chance(500) ? { reconnect: '10ms..200ms' } : {}),
  };
  // Much of the transport serves clients, so most of these scenarios have some. External clients would
  // restrict the membership changes.
  const clients =
    !('spares' in document.cluster) && random.chance(600)
      ? { outside: pick(random, ['half', 'all']), 'local-reads': true }
      : {};
  const dns = random.chance(300) ? { 'dns-timeout': pick(random, ['1s', '5s']) } : {};
  const chosen = {
    ...document,
    network: { ...network, tcp: { ...tcp, ...dns } },
    workload: { ...clients, ...workload },
  };
  const framed = random.chance(300) ? withSmallFrames(chosen) : chosen;
  // A forgotten connection keeps its slot, so a firewall is not combined with few connections.
  return random.chance(300) ? withFewConnections(framed) : withFirewall(random.stream('firewall'), framed);
}

/**
 * Gives a share of the TCP scenarios an election timeout that exceeds the transport's own patience with a silent
 * connection. A deadline for the majority was derived from the scenario's own timeouts, so those are then kept.
 */
export function withLongElectionTimeouts(
  random: SimulatedRandom,
  document: ScenarioDocument,
): ScenarioDocument {
  const { cluster, network, workload, expect } = document;
  const hasHosts = 'groups' in cluster || 'service' in workload;
  const isEligible = 'tcp' in network && !hasHosts && !('majority-serves-within' in expect);
  if (!isEligible || !random.chance(LONG_PER_MILLE)) return document;
  return { ...document, cluster: { ...cluster, 'election-timeout': '1500ms..2s' } };
}

function withFirewall(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  return random.chance(500) ? withTcpSettings(document, { 'forgets-idle': '4s' }) : document;
}

/**
 * Sets the smallest `frameBytesMax` that a node accepts for commands of 32 KiB. The `large` calls fill such a
 * frame, and exceed it.
 */
function withSmallFrames(document: ScenarioDocument): ScenarioDocument {
  const { cluster, workload } = document;
  const options = Object(cluster.options);
  const { kinds = [], ...calls } = Object(workload.calls);
  return {
    ...withTcpSettings(document, { frame: '96KiB' }),
    cluster: {
      ...cluster,
      limits: { message: '32KiB', ...Object(cluster.limits) },
      snapshots: { chunk: '32KiB', ...Object(cluster.snapshots) },
      options: { ...options, node: { commandBytesMax: 32 * 1024, ...options.node } },
    },
    workload: { ...workload, calls: { ...calls, kinds: [...new Set([...kinds, 'large'])] } },
  };
}

/**
 * Leaves room for the connections of the permanent clients only. Visitors are refused, and so is a client that
 * reconnects before the replica has noticed that its old connection is dead.
 */
export function withFewConnections(document: ScenarioDocument): ScenarioDocument {
  if (!('outside' in document.workload)) return document;
  return withTcpSettings(document, { 'client-connections': permanentConnections(document) });
}

function withTcpSettings(document: ScenarioDocument, settings: Settings): ScenarioDocument {
  const { network } = document;
  return { ...document, network: { ...network, tcp: { ...Object(network.tcp), ...settings } } };
}
