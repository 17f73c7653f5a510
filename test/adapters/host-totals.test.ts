import { Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import { metricProducer } from '../../src/adapters/opentelemetry.ts';
import { collectMetrics } from '../../src/adapters/prom-client.ts';
import { Histogram } from '../../src/metrics/histogram.ts';

function group(name: string, proposals: number, more = {}) {
  const latency = new Histogram();
  latency.observe(1, proposals);
  const metrics = {
    raft_proposals_total: proposals,
    raft_proposal_latency_seconds: latency.value(),
    raft_is_leader: 1,
    raft_leader_known: 1,
    raft_term: 3,
    storage_writes_total: 7,
    ...more,
  };
  return { id: 'a', group: name, metrics: () => metrics as never };
}

describe('the metrics of many groups', () => {
  it('are combined per host, and a counter does not fall when a group leaves or restarts', async () => {
    let nodes = [group('x', 5), group('y', 10, { raft_leader_known: 0 })];
    const registry = new Registry();
    collectMetrics({ registry, nodes: () => nodes, hostTotals: true });
    const scrape = async () =>
      (await registry.metrics()).split('\n').filter((line) => /^\w/.test(line) && !/_bucket|_sum/.test(line));
    expect(await scrape()).toEqual([
      'raft_is_leader{replica="a"} 2',
      'raft_leader_known{replica="a"} 0',
      'raft_proposals_total{replica="a"} 15',
      'raft_proposal_latency_seconds_count{replica="a"} 15',
      'storage_writes_total{replica="a"} 7',
    ]);
    nodes = [group('x', 6)];
    expect(await scrape()).toContain('raft_proposals_total{replica="a"} 16');
    nodes = [group('x', 2)];
    expect(await scrape()).toContain('raft_proposal_latency_seconds_count{replica="a"} 18');
  });

  it('are combined for OpenTelemetry too', async () => {
    const produced = await metricProducer({
      nodes: [group('x', 5), group('y', 10)],
      hostTotals: true,
    }).collect();
    const metric = produced.resourceMetrics.scopeMetrics[0]?.metrics.find(
      ({ descriptor }) => descriptor.name === 'raft_proposals_total',
    );
    expect(metric?.dataPoints.map(({ attributes, value }) => [attributes, value])).toEqual([
      [{ replica: 'a' }, 15],
    ]);
  });

  it('reach the registry in several turns', async () => {
    const registry = new Registry();
    collectMetrics({ registry, nodes: Array.from({ length: 200 }, (_, n) => group(`g${n}`, 1)) });
    let hasTurned = false;
    setImmediate(() => {
      hasTurned = true;
    });
    expect(await registry.metrics()).toContain('storage_writes_total{replica="a",group="g199"} 7');
    expect(hasTurned).toBe(true);
  });
});
