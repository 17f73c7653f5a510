// A host with many groups, and the export of its metrics.
import { Registry } from 'prom-client';
import { metricProducer } from '../../src/adapters/opentelemetry.ts';
import { collectMetrics } from '../../src/adapters/prom-client.ts';
import { connectAdmin } from '../../src/client/index.ts';
import { RaftHost } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { type LimitCases, MEMBERS, spin, startAll, TIMEOUT_MS, until } from './set-up.ts';
import { phase } from './turns.ts';

const GROUPS = 1000;

const stateMachine = {
  apply: () => spin(1),
  query: () => null,
  *snapshot(): Generator<Uint8Array> {
    for (let chunk = 0; chunk < 10; chunk += 1) {
      spin(0.1);
      yield Buffer.alloc(100);
    }
  },
  restore: () => {},
};

export const HOST_CASES: LimitCases = {
  groups: {
    description: '1,000 groups on one host, whose commands and snapshots take 1 ms each',
    async run() {
      const network = memoryNetwork();
      const host = await phase('open', async () => {
        const opened = await RaftHost.open({
          id: 'a',
          storage: memoryStorage(),
          transport: network.transport('a'),
          serveAdmin: { insecure: true },
          groups: () => ({ stateMachine: { ...stateMachine }, requestTimeoutMs: TIMEOUT_MS }),
          initialGroups: Array.from({ length: GROUPS }, (_, n) => ({ name: `g${n}`, members: MEMBERS })),
        });
        for (const node of opened.nodes.values()) await node.ready({ timeoutMs: TIMEOUT_MS });
        return opened;
      });
      const nodes = [...host.nodes.values()];
      await phase('a command in each', () => Promise.all(nodes.map((node) => node.propose(0 as never))));
      await phase('a snapshot of each', async () => {
        await startAll(GROUPS, (n) => nodes[n]?.snapshot());
        await until(() => nodes.at(-1)?.metrics().raft_snapshots_taken_total === 1);
      });
      const admin = connectAdmin({ members: MEMBERS, platform: { dial: network.dial } });
      await phase('admin listing', () => admin.hosts.list());
      await admin.close();
      const registry = new Registry();
      collectMetrics({ registry, nodes });
      await phase('Prometheus', () => registry.metrics());
      const totals = new Registry();
      collectMetrics({ registry: totals, nodes, hostTotals: true });
      await phase('Prometheus, host totals', () => totals.metrics());
      await phase('OpenTelemetry', () => metricProducer({ nodes }).collect());
      await phase('close', () => host.close());
    },
  },
};
