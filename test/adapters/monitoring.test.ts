import { readFileSync } from 'node:fs';
import { Registry, type RegistryContentType } from 'prom-client';
import { beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { collectMetrics, type MetricsSource } from '../../src/adapters/prom-client.ts';
import { queue } from '../../src/index.ts';
import { CallCounter } from '../../src/service/monitoring/call-counter.ts';
import { fileStorage } from '../../src/storage/index.ts';
import { ServedCluster } from '../client/served-cluster.ts';
import { Cluster } from '../coordination/cluster.ts';
import { withCluster } from '../definition/cluster.ts';
import { bug, eventsOf, shop } from '../definition/writes/shop.ts';
import { restartWithHeaps } from '../definition/writes/small-heaps.ts';
import type { Node } from '../node/nodes.ts';
import { onSharedDisks } from '../sqlite/database/space/shared-disks.ts';
import { temporaryFolderForFile } from '../support/folders.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { certificateOf } from '../transport/certificates.ts';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

const rules: { alert: string; expr: string; annotations: Record<string, string> }[] = parse(
  read('monitoring/alerts.yaml'),
).groups.flatMap((group: { rules: unknown }) => group.rules);

const dashboard: {
  panels: { targets?: { expr: string; legendFormat?: string }[] }[];
  templating: { list: { query: string }[] };
} = JSON.parse(read('monitoring/dashboard.json'));

/** A PromQL expression, and the template that shows the labels of its result. */
interface Query {
  readonly expr: string;
  readonly template?: string | undefined;
}

const queries: Query[] = [
  ...rules.map(({ expr, annotations }) => ({ expr, template: Object.values(annotations).join(' ') })),
  ...dashboard.panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr, legendFormat }) => ({ expr, template: legendFormat })),
  ...dashboard.templating.list.flatMap(({ query }) => {
    const [, expr, label] = /^label_values\((.*), (\w+)\)$/.exec(query) ?? [];
    return expr === undefined ? [] : [{ expr, template: `{{${label}}}` }];
  }),
];

type Labels = Readonly<Record<string, string>>;
const GROUPING = /\b(?:by|without|on|ignoring) \(([^)]*)\)/g;

/** Returns the metrics, labels and label values that a query names and the scrape lacks. */
function missingFrom(scrape: ReadonlyMap<string, Labels[]>, { expr, template = '' }: Query): string[] {
  // Without groupings, ranges, functions and operators, only selectors and numbers remain.
  const rest = expr.replace(GROUPING, '').replace(/\[[^\]]*\]|\w+ *\(|\b(?:and|or|unless|offset)\b/g, ' ');
  const selectors = [...rest.matchAll(/\b([a-z_]\w*)(?:\{([^}]*)\})?/gi)];
  const names = selectors.map(([, name = '']) => name);
  const missing: string[] = names.length === 0 ? ['any metric'] : [];
  for (const [, name = '', matchers = ''] of selectors) {
    // A counter whose name depends on the format must be queried under both names.
    const twin = name.endsWith('_total') ? name.slice(0, -'_total'.length) : `${name}_total`;
    const series = scrape.get(name) ?? (names.includes(twin) ? scrape.get(twin) : undefined);
    if (series === undefined) missing.push(name);
    for (const [matcher, label = '', value = ''] of matchers.matchAll(/(\w+)[=!~]+"([^"]*)"/g)) {
      const matches = (labels: Labels): boolean =>
        value.startsWith('$') ? label in labels : labels[label] === value;
      if (series?.some(matches) === false) missing.push(`${name}{${matcher}}`);
    }
  }
  const labels = [
    ...[...expr.matchAll(GROUPING)].flatMap(([, list = '']) => list.split(', ')),
    ...[...template.matchAll(/\{\{ ?(?:\$labels\.)?(\w+) ?\}\}/g)].map(([, label = '']) => label),
  ];
  const series = names.flatMap((name) => scrape.get(name) ?? []);
  return [...missing, ...labels.filter((label) => !series.some((one) => label in one))];
}

const sources: MetricsSource[] = [];

function capture(node: Node): void {
  const metrics = node.metrics();
  sources.push({ id: node.id, group: node.group, metrics: () => metrics });
}

async function serviceSources() {
  const cluster = await Cluster.ready(['n1']);
  const { coordinator } = cluster.user('n1');
  const calls = new CallCounter();
  calls.countedCoordinator(coordinator);
  coordinator.jobs.schedule('report', '@daily', () => {});
  return {
    nodes: [...sources, { id: 'n1', group: 'sql', metrics: () => cluster.leader.metrics() }],
    coordinators: [coordinator],
    services: [{ id: 'n1', group: '', metrics: () => ({ service_ready: 1, ...calls.metrics() }) }],
  };
}

const directory = temporaryFolderForFile();

// Some series exist only on a leader with peers, after a failure, with TLS, with SQL, with a definition, or on a real disk.
beforeAll(async () => {
  await onSharedDisks({ sizesMiB: [8] }, async (_, { node }) => capture(node));
  await VirtualCluster.play(async (cluster) => {
    const { followers } = await cluster.bootstrap(['a', 'b']);
    cluster.partition(followers);
    for (const follower of followers) {
      await Promise.allSettled([follower.propose(1), follower.read('total', { timeoutMs: 1 })]);
    }
    cluster.nodes.forEach(capture);
    await cluster.close();
  });
  const failing = shop({ tables: { mail: queue() }, commands: { bug } });
  await withCluster(failing, async (cluster) => {
    await restartWithHeaps(cluster, failing);
    eventsOf(cluster, 'handler-failed');
    await Promise.allSettled([failing.bind(cluster.leader).bug(), failing.bind(cluster.leader).total()]);
    capture(cluster.leader);
  });
  const served = new ServedCluster();
  try {
    const storage = fileStorage({ directory });
    capture((await served.openAlone('n1', { tls: certificateOf('n1') }, { storage })).node);
  } finally {
    await served.close();
  }
});

/** Returns the label sets of each exported metric, with the `job` label that Prometheus adds. */
async function scrapeIn(contentType: RegistryContentType): Promise<Map<string, Labels[]>> {
  const registry = new Registry<RegistryContentType>();
  registry.setContentType(contentType);
  collectMetrics({ registry: registry as Registry, ...(await serviceSources()) });
  // Prometheus writes these two itself.
  const scrape = new Map<string, Labels[]>([
    ['up', [{ job: 'kontiki' }]],
    ['ALERTS', rules.map(({ alert }) => ({ alertname: alert }))],
  ]);
  for (const [, name = '', text = ''] of (await registry.metrics()).matchAll(/^(\w+)\{(.*)\} /gm)) {
    const labels = [...text.matchAll(/(\w+)="([^"]*)"/g)].map(([, label, value]) => [label, value]);
    scrape.set(name, [...(scrape.get(name) ?? []), { job: 'kontiki', ...Object.fromEntries(labels) }]);
  }
  return scrape;
}

describe.each([
  ['Prometheus', Registry.PROMETHEUS_CONTENT_TYPE, 'raft_leader_changes_total'],
  ['OpenMetrics', Registry.OPENMETRICS_CONTENT_TYPE, 'raft_leader_changes'],
] as const)('a scrape in the %s format', (_, contentType, absentName) => {
  it('has every metric, label and label value that the alerts and the dashboard name', async () => {
    const scrape = await scrapeIn(contentType);
    expect(queries.length).toBeGreaterThan(30);
    const problems = queries.flatMap((query) =>
      missingFrom(scrape, query).map((one) => `${one}: ${query.expr}`),
    );
    expect(problems).toEqual([]);
  });

  it('lacks misspelled names, and the name of a counter in the other format', async () => {
    const scrape = await scrapeIn(contentType);
    const expr = `sum by (pier) (rate(${absentName}[5m]) or raft_consistency_verdict{verdict="divergent"})`;
    expect(missingFrom(scrape, { expr, template: '{{ $labels.node }} {{replica}}' })).toEqual([
      absentName,
      'raft_consistency_verdict{verdict="divergent"}',
      'pier',
      'node',
    ]);
  });
});

it('docs/guide/monitoring.md lists every alert, and the package includes the files', () => {
  const documented = [...read('docs/guide/monitoring.md').matchAll(/^\| `(Kontiki\w+)`/gm)].map(
    ([, name]) => name,
  );
  expect(documented).toEqual(rules.map(({ alert }) => alert));
  expect(JSON.parse(read('package.json')).files).toContain('monitoring');
});
