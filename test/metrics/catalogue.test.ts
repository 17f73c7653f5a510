import { readFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { type MetricDefinition, metricCatalogue } from '../../src/metrics/catalogue.ts';
import { coordinatorMetricCatalogue } from '../../src/metrics/coordinator-metrics.ts';
import { bucketBounds } from '../../src/metrics/histogram.ts';
import { serviceMetricCatalogue } from '../../src/metrics/service-metrics.ts';

const page = new URL('../../docs/reference/metrics.md', import.meta.url);
const all: [string, MetricDefinition][] = Object.entries({
  ...metricCatalogue,
  ...coordinatorMetricCatalogue,
  ...serviceMetricCatalogue,
});

describe('the metric catalogue', () => {
  it.each(['reference/metrics.md', 'guide/troubleshooting.md'])(
    'contains every metric that %s mentions',
    async (path) => {
      const named =
        (await readFile(new URL(`../${path}`, page), 'utf8'))
          .replace('raft_leader_changes_total', '')
          .match(/\b(raft|storage|transport)_[a-z_]+/g) ?? [];
      expect(named.filter((name) => !(name in metricCatalogue))).toEqual([]);
    },
  );

  it('has its histogram bucket bounds listed in docs/reference/metrics.md', async () => {
    expect((await readFile(page, 'utf8')).replaceAll('\n', ' ')).toContain(bucketBounds.join(', '));
  });

  it.each(all)('%s follows the Prometheus naming conventions', (name, { kind, unit, labels = [], help }) => {
    expect(name).toMatch(/^(raft|storage|transport|coordination|service)(_[a-z]+)+$/);
    // This counter keeps its widely known name, which has no _total suffix.
    if (name !== 'raft_leader_changes') expect(name.endsWith('_total')).toBe(kind === 'counter');
    if (unit === 'seconds') expect(name).toMatch(/_seconds(_total)?$/);
    if (unit === 'bytes') expect(name).toMatch(/_bytes(_total)?$/);
    if (kind === 'histogram') expect([unit, labels]).toEqual(['seconds', []]);
    for (const label of labels) expect(label).toMatch(/^[a-z]+$/);
    // These labels are reserved for identifying the node and the histogram bucket.
    for (const reserved of ['replica', 'group', 'le']) expect(labels).not.toContain(reserved);
    expect(help).toMatch(/^[A-Z].*\.$/);
    expect(help).not.toMatch(/[|\n]/);
  });
});
