import { readFile } from 'node:fs/promises';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import type { Metrics } from 'kontiki';
import { coordinatorMetricCatalogue } from 'kontiki/coordination';
import * as opentelemetry from 'kontiki/opentelemetry';
import { MemberFailed } from 'kontiki/service';
import { expect, it, type TestContext } from 'vitest';
import { serviceMetricCatalogue } from '../../src/metrics/service-metrics.ts';
import { current, type Library, releaseFolder } from './libraries.ts';

// The exports, defaults and metrics of the releases after 0.1.0-1 are still there (docs/promises.md). Additions are
// fine.

const releases = [
  '0.1.0-2',
  '0.2.0',
  '0.3.0',
  '0.4.0',
  '0.5.0',
  '0.6.0',
  '0.7.0',
  '0.8.0',
  '0.9.0',
  '0.10.0',
] as const;

const mainOf = async (name: (typeof releases)[number], context: TestContext): Promise<Library> =>
  import(`${await releaseFolder(name, context)}/dist/src/index.js`);

/** Lists the exports of a module with their types, and the members of its classes. */
function surfaceOf(module: Record<string, unknown>): string[] {
  return Object.entries(module).flatMap(([name, value]) => {
    const { prototype } = Object(value) as { prototype?: object };
    const members = Object.getOwnPropertyNames(prototype ?? {});
    return [`${name}: ${typeof value}`, ...members.map((member) => `${name}#${member}`)];
  });
}

it.for(releases)('%s: entry points have their exports and methods', async (name, context) => {
  const folder = await releaseFolder(name, context);
  const entriesOf = async (root: string): Promise<Record<string, { default?: string }>> =>
    JSON.parse(await readFile(`${root}/package.json`, 'utf8')).exports;
  const root = `${import.meta.dirname}/../..`;
  const entries = await entriesOf(root);
  for (const [entry, { default: file }] of Object.entries(await entriesOf(folder))) {
    if (file === undefined) continue;
    const source = entries[entry]?.default?.replace('./dist/', '').replace(/\.js$/, '.ts');
    const now = surfaceOf(await import(`${root}/${source}`));
    const missing = surfaceOf(await import(`${folder}/${file}`)).filter((one) => !now.includes(one));
    expect(missing, entry).toEqual([]);
  }
});

it.for(releases)('%s: Raft options have their defaults, and metrics their shapes', async (name, context) => {
  const { defaultRaftOptions, metricCatalogue } = await mainOf(name, context);
  expect(current.defaultRaftOptions).toMatchObject(defaultRaftOptions);
  const definitions = Object.entries(metricCatalogue).map(([name, { help: _, ...rest }]) => [name, rest]);
  expect(current.metricCatalogue).toMatchObject(Object.fromEntries(definitions));
});

it.for(['0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0'] as const)(
  "%s: the coordinator's metrics have their shapes, and the service's error its code",
  async (name, context) => {
    const release = await import(`${await releaseFolder(name, context)}/dist/src/coordination/index.js`);
    const before: typeof coordinatorMetricCatalogue = release.coordinatorMetricCatalogue;
    const definitions = Object.entries(before).map(([name, { help: _, ...rest }]) => [name, rest]);
    expect(coordinatorMetricCatalogue).toMatchObject(Object.fromEntries(definitions));
    expect(new MemberFailed('')).toMatchObject({ code: 'KONTIKI_MEMBER_FAILED', outcomeKnown: false });
  },
);

it.for(['0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0', '0.9.0', '0.10.0'] as const)(
  "%s: the service's metrics have their shapes",
  async (name, context) => {
    const release = await import(`${await releaseFolder(name, context)}/dist/src/metrics/service-metrics.js`);
    const before: typeof serviceMetricCatalogue = release.serviceMetricCatalogue;
    const definitions = Object.entries(before).map(([name, { help: _, ...rest }]) => [name, rest]);
    expect(serviceMetricCatalogue).toMatchObject(Object.fromEntries(definitions));
  },
);

class Reader extends MetricReader {
  protected override async onShutdown(): Promise<void> {}
  protected override async onForceFlush(): Promise<void> {}
}

/** Exports one value of every metric in both of the ways, and describes the instruments that a reader sees. */
async function instrumentsOf({ metricCatalogue }: Library, adapter: typeof opentelemetry): Promise<string[]> {
  const histogram = { count: 1, sum: 1, buckets: [{ le: 1, count: 1 }] };
  const values = Object.entries(metricCatalogue).map(([name, definition]) => {
    if (definition.kind === 'histogram') return [name, histogram];
    return [name, 'labels' in definition ? [{ labels: {}, value: 1 }] : 1];
  });
  const nodes = [{ id: 'a', group: 'default', metrics: () => Object.fromEntries(values) as Metrics }];
  const reader = new Reader({ metricProducers: [adapter.metricProducer({ nodes })] });
  adapter.observeMetrics({ nodes, meterProvider: new MeterProvider({ readers: [reader] }) });
  const { resourceMetrics } = await reader.collect();
  return resourceMetrics.scopeMetrics.flatMap(({ metrics }, source) =>
    metrics.map((metric) => {
      const { name, unit } = metric.descriptor;
      return `${source} ${name} ${unit} ${metric.dataPointType} ${'isMonotonic' in metric && metric.isMonotonic}`;
    }),
  );
}

it.for(releases)('%s: every OpenTelemetry instrument has its kind and unit', async (name, context) => {
  const release = await mainOf(name, context);
  const adapter = await import(`${await releaseFolder(name, context)}/dist/src/adapters/opentelemetry.js`);
  const [before, now] = [await instrumentsOf(release, adapter), await instrumentsOf(current, opentelemetry)];
  expect(before.length).toBeGreaterThan(2 * Object.keys(release.metricCatalogue).length);
  expect(before.filter((instrument) => !now.includes(instrument))).toEqual([]);
});

it('the scaling snapshot policy chooses the same entries as in 0.2.0', async (context) => {
  const choices = ({ scalingSnapshotPolicy }: Library) => {
    const { due, keepEntries } = scalingSnapshotPolicy();
    const entry = { entriesSince: 1, bytesSince: 2 ** 20, entryBytes: 2 ** 20 };
    const indexes = Array.from({ length: 1_000 }, (_, at) => at + 1);
    const chosen = [0, 2 ** 26].map((snapshotBytes) =>
      indexes.filter((index) => due({ ...entry, index, snapshotBytes })),
    );
    return { keepEntries, chosen };
  };
  const before = choices(await mainOf('0.2.0', context));
  expect(before.chosen[1]).not.toEqual([]);
  expect(choices(current)).toEqual(before);
});
