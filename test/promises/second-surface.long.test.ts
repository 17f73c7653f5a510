import { readFile } from 'node:fs/promises';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import type { Metrics } from 'kontiki';
import * as opentelemetry from 'kontiki/opentelemetry';
import { expect, it } from 'vitest';
import { current, type Library, secondFolder, secondRelease } from './libraries.ts';

// The exports, defaults and metrics of the second release are still there (docs/promises.md). Additions are fine.

/** Lists the exports of a module with their types, and the members of its classes. */
function surfaceOf(module: Record<string, unknown>): string[] {
  return Object.entries(module).flatMap(([name, value]) => {
    const { prototype } = Object(value) as { prototype?: object };
    const members = Object.getOwnPropertyNames(prototype ?? {});
    return [`${name}: ${typeof value}`, ...members.map((member) => `${name}#${member}`)];
  });
}

it('every entry point exports what it did, and classes have their methods', async (context) => {
  const folder = await secondFolder(context);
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

it('the Raft options have their defaults, and every metric has its kind, unit and labels', async (context) => {
  const { defaultRaftOptions, metricCatalogue } = await secondRelease(context);
  expect(current.defaultRaftOptions).toMatchObject(defaultRaftOptions);
  const definitions = Object.entries(metricCatalogue).map(([name, { help: _, ...rest }]) => [name, rest]);
  expect(current.metricCatalogue).toMatchObject(Object.fromEntries(definitions));
});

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

it('every OpenTelemetry instrument has its kind and unit', async (context) => {
  const second = await secondRelease(context);
  const adapter = await import(`${await secondFolder(context)}/dist/src/adapters/opentelemetry.js`);
  const [before, now] = [await instrumentsOf(second, adapter), await instrumentsOf(current, opentelemetry)];
  expect(before.length).toBeGreaterThan(2 * Object.keys(second.metricCatalogue).length);
  expect(before.filter((instrument) => !now.includes(instrument))).toEqual([]);
});
