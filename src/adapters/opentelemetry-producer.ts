import { type Attributes, type HrTime, ValueType } from '@opentelemetry/api';
import type { MetricDefinition } from '../metrics/catalogue.ts';
import type { HistogramValue } from '../metrics/histogram.ts';
import { Slices } from '../platform/slices.ts';
import type { Steps } from '../platform/steps.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { type MetricsOptions, metricsReader, type Snapshot } from './metrics-source.ts';
import { isTotal, units } from './opentelemetry-units.ts';

/**
 * The result that the OpenTelemetry metrics SDK expects from a metric producer. The types are declared here
 * to avoid a dependency on the SDK.
 */
export interface ProducedMetrics {
  readonly resourceMetrics: {
    readonly resource: ProducedResource;
    scopeMetrics: { readonly scope: { readonly name: string }; metrics: ProducedMetric[] }[];
  };
  readonly errors: unknown[];
}

interface ProducedResource {
  readonly attributes: Attributes;
  merge(other: ProducedResource | null): ProducedResource;
  getRawAttributes(): [string, never][];
}

type ProducedMetric =
  | (Described & { readonly dataPointType: 0; readonly dataPoints: Point<Buckets>[] })
  | (Described & { readonly dataPointType: 2; readonly dataPoints: Point<number>[] })
  | (Described & {
      readonly dataPointType: 3;
      readonly dataPoints: Point<number>[];
      readonly isMonotonic: boolean;
    });

interface Described {
  readonly descriptor: {
    readonly name: string;
    readonly description: string;
    readonly unit: string;
    readonly valueType: ValueType;
  };
  readonly aggregationTemporality: 1;
}

interface Point<Value> {
  readonly startTime: HrTime;
  readonly endTime: HrTime;
  readonly attributes: Attributes;
  readonly value: Value;
}

interface Buckets {
  readonly buckets: { readonly boundaries: number[]; readonly counts: number[] };
  readonly sum: number;
  readonly count: number;
}

const noResource: ProducedResource = {
  attributes: {},
  merge: (other) => other ?? noResource,
  getRawAttributes: () => [],
};

/**
 * Creates a metric producer for a reader of the OpenTelemetry SDK. It provides every metric in
 * docs/reference/metrics.md for one or more nodes, with the attributes `replica` and `group`, and exports histograms as
 * real histograms. The values are read when the reader collects.
 *
 * ```js
 * new PeriodicExportingMetricReader({ exporter, metricProducers: [metricProducer({ nodes: [node] })] });
 * ```
 */
export function metricProducer(options: MetricsOptions): {
  collect(): Promise<ProducedMetrics>;
} {
  const read = metricsReader(options);
  const startTime = now();
  return {
    collect: async () => {
      const snapshot = await read();
      const times = { startTime, endTime: now() };
      const metrics = await new Slices(nodeClock()).run(metricsOf(snapshot, times));
      const scopeMetrics = [{ scope: { name: 'kontiki' }, metrics }];
      return { resourceMetrics: { resource: noResource, scopeMetrics }, errors: [] };
    },
  };
}

type Times = Pick<Point<never>, 'startTime' | 'endTime'>;

function* metricsOf(snapshot: Snapshot, times: Times): Steps<ProducedMetric[]> {
  const metrics: ProducedMetric[] = [];
  for (const [name, definition] of snapshot.definitions) {
    const metric = metricOf(name, definition, snapshot, times);
    if (metric.dataPoints.length > 0) metrics.push(metric);
    yield;
  }
  return metrics;
}

function metricOf(
  name: string,
  definition: MetricDefinition,
  snapshot: Snapshot,
  times: Times,
): ProducedMetric {
  const { kind, help: description, unit } = definition;
  const described: Described = {
    descriptor: { name, description, unit: units[unit], valueType: ValueType.DOUBLE },
    aggregationTemporality: 1,
  };
  if (kind === 'histogram') {
    const dataPoints = snapshot
      .histograms(name)
      .map(({ labels, value }) => ({ ...times, attributes: labels, value: bucketsOf(value) }));
    return { ...described, dataPointType: 0, dataPoints };
  }
  const dataPoints = snapshot
    .samples(name)
    .map(({ labels, value }) => ({ ...times, attributes: labels, value }));
  return kind === 'gauge'
    ? { ...described, dataPointType: 2, dataPoints }
    : { ...described, dataPointType: 3, dataPoints, isMonotonic: isTotal(name, definition) };
}

/** Converts Kontiki's cumulative bucket counts to the per-bucket counts that OpenTelemetry uses. */
function bucketsOf({ buckets, sum, count }: HistogramValue): Buckets {
  const below = [0, ...buckets.map((bucket) => bucket.count), count];
  return {
    buckets: {
      boundaries: buckets.map(({ le }) => le),
      counts: below.slice(1).map((upTo, position) => upTo - (below[position] ?? 0)),
    },
    sum,
    count,
  };
}

/**
 * Returns the current time as seconds and nanoseconds since the Unix epoch. It uses the system clock, not the
 * `Clock` interface, because the timestamps go to external systems.
 */
function now(): HrTime {
  const ms = Date.now();
  return [Math.floor(ms / 1000), (ms % 1000) * 1_000_000];
}
