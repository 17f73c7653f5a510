import { Gauge, Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import { collectMetrics } from '../../src/adapters/prom-client.ts';
import { type MetricSample, type Metrics, metricCatalogue } from '../../src/index.ts';
import { type Node, Nodes } from '../node/nodes.ts';
import { histogramsOf, parsePrometheus } from './prometheus-text.ts';

/** Long election timeouts, so that load from other tests does not depose the leader. */
const steady = { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 3_000 };

const nodes = Nodes.perTest();

/** Freezes a node's current metrics, so that a test sees the same values each time it reads them. */
function frozenMetricsOf(node: Node): { id: string; group: string; metrics(): Metrics; calls: number } {
  const metrics = node.metrics();
  return {
    id: node.id,
    group: node.group,
    calls: 0,
    metrics() {
      this.calls += 1;
      return metrics;
    },
  };
}

async function threeNodeSources() {
  const {
    leader,
    nodes: all,
    followers,
  } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({ raft: steady }));
  for (let i = 0; i < 20; i += 1) await leader.propose(1).catch(() => {});
  await followers[0]?.propose(1).catch(() => {});
  return all.map(frozenMetricsOf);
}

describe('collectMetrics', () => {
  it('exports every metric of every node with its type, help text and values', async () => {
    const all = await threeNodeSources();
    const registry = new Registry();
    collectMetrics({ registry, nodes: all });
    const families = parsePrometheus(await registry.metrics());
    expect([...families.keys()]).toEqual(Object.keys(metricCatalogue));
    for (const family of families.values()) {
      const definition = metricCatalogue[family.name as keyof Metrics];
      expect([family.type, family.help]).toEqual([definition.kind, definition.help]);
      if (definition.kind === 'histogram') {
        const expected = all.map((node) => ({
          labels: { replica: node.id, group: 'default' },
          ...totalsOf(node, family.name),
        }));
        expect(histogramsOf(family).map(({ buckets: _, ...rest }) => rest)).toEqual(expected);
        continue;
      }
      const expected = all.flatMap((node) =>
        samplesOf(node.metrics(), family.name).map(({ labels, value }) => ({
          name: family.name,
          labels: { replica: node.id, group: 'default', ...labels },
          value,
        })),
      );
      expect(family.samples).toEqual(expected);
    }
  });

  it("reads each node's metrics exactly once per scrape", async () => {
    const all = await threeNodeSources();
    const registry = new Registry();
    collectMetrics({ registry, nodes: all });
    expect(all.map(({ calls }) => calls)).toEqual([0, 0, 0]);
    await registry.metrics();
    expect(all.map(({ calls }) => calls)).toEqual([1, 1, 1]);
    await registry.metrics();
    expect(all.map(({ calls }) => calls)).toEqual([2, 2, 2]);
  });

  it('exports the metrics of the current nodes when the nodes are given as a function whose result changes', async () => {
    const all = await threeNodeSources();
    const registry = new Registry();
    let present = all.slice(0, 1);
    collectMetrics({ registry, nodes: () => present });
    const replicas = async () => {
      const terms = parsePrometheus(await registry.metrics()).get('raft_term')?.samples ?? [];
      return terms.map(({ labels }) => labels.replica);
    };
    expect(await replicas()).toEqual(['n1']);
    present = all.slice(1);
    expect(await replicas()).toEqual(['n2', 'n3']);
    present = [];
    expect(await replicas()).toEqual([]);
  });

  it('works with a prom-client registry that uses default labels, other metrics, resetMetrics() and JSON output', async () => {
    const all = await threeNodeSources();
    const registry = new Registry();
    registry.setDefaultLabels({ zone: 'a' });
    collectMetrics({ registry, nodes: all });
    new Gauge({ name: 'my_gauge', help: 'Mine.', registers: [registry] }).set(5);
    registry.resetMetrics();
    const families = parsePrometheus(await registry.metrics());
    expect(families.get('my_gauge')?.samples[0]?.value).toBe(0);
    expect(families.get('raft_commit_index')?.samples[0]).toMatchObject({
      labels: { zone: 'a', replica: 'n1' },
      value: all[0]?.metrics().raft_commit_index,
    });
    const asJson = await registry.getMetricsAsJSON();
    expect(asJson.map(({ name }) => name)).toEqual([...Object.keys(metricCatalogue), 'my_gauge']);
  });

  it('produces valid metric names in an OpenMetrics registry', async () => {
    const all = await threeNodeSources();
    const registry = new Registry();
    registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never);
    collectMetrics({ registry, nodes: all });
    for (let scrape = 0; scrape < 2; scrape += 1) {
      const text = await registry.metrics();
      expect(text).toMatch(/^# TYPE raft_proposals counter$/m);
      expect(text).toMatch(/^raft_proposals_total\{replica="n1",group="default"\} \d+$/m);
      expect(text).toMatch(/^raft_term\{replica="n1",group="default"\} \d+$/m);
      expect(text).toMatch(
        /^raft_commit_latency_seconds_bucket\{replica="n1",group="default",le="\+Inf"\} \d+$/m,
      );
      expect(text.endsWith('# EOF\n')).toBe(true);
    }
  });

  it('throws if the registry already has one of the metric names, and leaves the registry unchanged', async () => {
    const registry = new Registry();
    new Gauge({ name: 'raft_term', help: 'Not ours.', registers: [registry] });
    expect(() => collectMetrics({ registry, nodes: [] })).toThrow(/the registry already has raft_term/);
    expect(registry.getMetricsAsArray()).toHaveLength(1);
    const fresh = new Registry();
    collectMetrics({ registry: fresh, nodes: [] });
    expect(() => collectMetrics({ registry: fresh, nodes: [] })).toThrow(
      /call collectMetrics once, with all nodes/,
    );
  });
});

function samplesOf(metrics: Metrics, name: string): readonly MetricSample[] {
  const value: unknown = metrics[name as keyof Metrics];
  if (value === null) return [];
  return typeof value === 'number' ? [{ labels: {}, value }] : (value as MetricSample[]);
}

function totalsOf(node: { metrics(): Metrics }, name: string): { count: number; sum: number } {
  const { count, sum } = node.metrics()[name as 'raft_commit_latency_seconds'];
  return { count, sum };
}
