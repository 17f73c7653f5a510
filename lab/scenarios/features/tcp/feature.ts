import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Feature } from '../contract.ts';
import { findExcessConnections } from './connection-bounds.ts';
import { Firewall, IDLE_MS_MIN } from './firewall.ts';
import { withLongElectionTimeouts, withTcp } from './generate.ts';
import { generateBusyConnections } from './generate-connections.ts';
import { tcp } from './settings.ts';
import { startStalledClients } from './stalled-client.ts';
import {
  connectionsBounded,
  connectionsKept,
  connectionsReplaced,
  framesIntact,
  namesIsolated,
  TcpNetwork,
} from './tcp-network.ts';

/**
 * `network.tcp`: the production TCP transport over simulated byte streams.
 * See docs/internals/lab-features.md#tcp.
 */
export const tcpFeature: Feature = {
  name: 'tcp',
  settings: { network: { tcp } },
  generate: withTcp,
  isUsed: ({ network }) => 'tcp' in network,
  situations: {
    'lab/scenarios/features/tcp/frame-count.js': {
      'a message arrives': 'if (this.#hasHandshake)',
    },
    'src/transport/tcp/liveness/keep-alive.js': {
      'a silent connection is closed': 'if (this.#unanswered >= SILENT_TICKS_MAX)',
    },
    'src/transport/tcp/link.js': {
      'a peer is reported lost': 'if (isLost)',
      'a silent data connection is replaced': "data.close('it has stopped answering",
      'a connection ends with bytes queued': [
        '#onEnded({ reason, wasReady, refusal, malformed })',
        'wasReady && this.queuedBytes > 0',
      ],
    },
    'src/node/reads/read-queue.js': {
      'reads are held for a congested client': 'this.#postponed.push(read);',
    },
  },
  properties: (scenario) => ({
    [connectionsReplaced]:
      expectsReplacement(scenario) &&
      'A connection that a firewall has forgotten is closed within 5.5 s of its next use.',
    [connectionsKept]:
      scenario.network.tcp !== undefined &&
      'No replica replaces a connection within its election timeout, or times out one whose input has arrived.',
    [connectionsBounded]:
      scenario.network.tcp !== undefined &&
      'Once the faults and the load have ended, no client holds a slot, and no connection is left over.',
    [framesIntact]:
      scenario.network.tcp !== undefined &&
      'No replica rejects or skips a frame, however its bytes are split or joined.',
    [namesIsolated]:
      scenario.network.tcp?.dnsTimeoutMs !== undefined &&
      'A host name that is slow to resolve does not hold up the lookups of others.',
  }),
  notOnProcesses: ({ network }) => ({
    'the settings under `network.tcp`: real processes use TCP with its defaults': network.tcp !== undefined,
  }),
  simulate({ scenario, cluster, report, examined, runUntil }) {
    if (scenario.network.tcp === undefined) return undefined;
    const { forgetsIdleMs } = scenario.network.tcp;
    const judge = (problem: string | null): void => {
      if (!expectsReplacement(scenario)) return;
      examined.add(connectionsReplaced);
      report(connectionsReplaced, problem);
    };
    const firewall =
      forgetsIdleMs === undefined ? undefined : new Firewall(cluster.network, forgetsIdleMs, judge);
    const network = new TcpNetwork(cluster.network, scenario.network.tcp, report, firewall);
    network.patienceMs = patienceMsOf(scenario);
    startStalledClients(network, scenario, cluster.machineIds);
    return {
      wiring: network,
      servesClients: true,
      async checkAtRest() {
        report(framesIntact, network.findBadFrames());
        const excess = await findExcessConnections(network, (forMs, when) =>
          runUntil(cluster.nowMs + forMs, when),
        );
        report(connectionsBounded, excess);
        for (const property of network.examined) examined.add(property);
      },
    };
  },
};

/** It comes last among the features, because the other generators take a stated election timeout for a short one. */
export const slowTcpFeature: Feature = { name: 'slow tcp', generateLast: withLongElectionTimeouts };

/** A wrong clock spoils the measurement, and a host has no election timeout for a peer with which it shares no open group. */
function patienceMsOf({ cluster, workload, timeline }: Scenario): number {
  const hasHosts = (cluster.groups ?? 1) > 1 || workload.service !== undefined;
  const isMeasurable = !hasHosts && timeline.every(({ fault }) => fault.kind !== 'clock');
  return isMeasurable ? cluster.electionTimeout.fromMs : 0;
}

/**
 * A process that was paused, or whose clock is wrong, cannot tell how long a connection has been idle or silent. A long
 * election timeout postpones the replacement.
 */
function expectsReplacement({ cluster, network, timeline }: Scenario): boolean {
  if (cluster.electionTimeout.fromMs > 1000) return false;
  const keepsTime = timeline.every(({ fault }) => !['pause', 'suspend', 'clock'].includes(fault.kind));
  return keepsTime && (network.tcp?.forgetsIdleMs ?? 0) >= IDLE_MS_MIN;
}

/** Scenarios that reach the rare paths of the transport. They use only the settings of other features. */
export const connectionsFeature: Feature = {
  name: 'connections',
  generateAlone: generateBusyConnections,
  situations: {
    'src/transport/channels/client-multiplexer.js': {
      'a message arrives in pieces': 'pieces.push(payload);',
    },
  },
};
