/**
 * Exports the metrics of Kontiki nodes through a prom-client registry.
 *
 * @module kontiki/prom-client
 */

import type { Metric, Registry } from 'prom-client';
import type { MetricDefinition } from '../metrics/catalogue.ts';
import { Slices } from '../platform/slices.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { definitionsOf, type MetricsOptions, metricsReader, type Snapshot } from './metrics-source.ts';

export type {
  CoordinatorMetricsSource,
  MetricsOptions,
  MetricsSource,
  MetricsSources,
} from './metrics-source.ts';

/**
 * Registers the metrics of one or more nodes in a prom-client registry: every metric in docs/reference/metrics.md,
 * labelled with `replica` and `group`. The values are read when the registry is scraped, those of one node
 * at the same moment. No work is done between scrapes.
 *
 * ```js
 * collectMetrics({ registry, nodes: [node] });
 * response.setHeader('content-type', registry.contentType).end(await registry.metrics());
 * ```
 *
 * @throws Error if the registry already has metrics with these names. Call this function once per registry.
 */
export function collectMetrics(options: MetricsOptions & { readonly registry: Registry }): void {
  const { registry } = options;
  const definitions = [...definitionsOf(options)];
  const conflicts = definitions.filter(([name]) => registry.getSingleMetric(name) !== undefined);
  if (conflicts.length > 0) {
    throw new Error(
      `the registry already has ${conflicts.map(([name]) => name).join(', ')}; call collectMetrics once, with all nodes`,
    );
  }
  const scrape = new Scrapes(metricsReader(options));
  for (const [name, definition] of definitions) {
    // This is not a real prom-client `Metric`, but the cast is safe: a registry only needs a metric's name,
    // type and `get` method.
    registry.registerMetric(new CollectedMetric(name, definition, scrape) as unknown as Metric);
  }
}

interface Value {
  readonly metricName?: string | undefined;
  readonly labels: Record<string, string | number>;
  readonly value: number;
}

/** The most series that the registry formats in one turn, unless one metric has more. */
const SERIES_PER_TURN = 2000;

/**
 * Shares one snapshot among all metrics that are read in the same scrape. The registry asks for them all at once, and
 * formats each as soon as it has its values, so they are handed over a few per turn.
 */
class Scrapes {
  readonly #read: () => Promise<Snapshot>;
  #current: { last: Promise<Snapshot>; series: number } | null = null;

  constructor(read: () => Promise<Snapshot>) {
    this.#read = read;
  }

  values(valuesOf: (snapshot: Snapshot) => Value[]): Promise<Value[]> {
    if (this.#current === null) {
      this.#current = { last: this.#read(), series: 0 };
      queueMicrotask(() => {
        this.#current = null;
      });
    }
    const scrape = this.#current;
    const step = scrape.last.then(async (snapshot) => {
      const slices = new Slices(nodeClock());
      if (scrape.series > SERIES_PER_TURN) {
        await slices.next();
        scrape.series = 0;
      }
      const values = valuesOf(snapshot);
      scrape.series += values.length;
      if (values.length > SERIES_PER_TURN) await slices.next();
      return { snapshot, values };
    });
    scrape.last = step.then(({ snapshot }) => snapshot);
    // The caller gets any error through the result.
    scrape.last.catch(() => {});
    return step.then(({ values }) => values);
  }
}

class CollectedMetric {
  /**
   * The metric name. It is mutable because a prom-client registry in OpenMetrics mode strips `_total` from a
   * counter's `name` field, and adds the suffix again in its output.
   */
  name: string;
  readonly help: string;
  readonly type: MetricDefinition['kind'];
  readonly aggregator = 'sum';
  readonly #metric: string;
  readonly #scrape: Scrapes;

  constructor(metric: string, { kind, help }: MetricDefinition, scrape: Scrapes) {
    this.name = metric;
    this.help = help;
    this.type = kind;
    this.#metric = metric;
    this.#scrape = scrape;
  }

  async get(): Promise<{
    name: string;
    help: string;
    type: string;
    aggregator: string;
    values: Value[];
  }> {
    const { name, help, type, aggregator } = this;
    return {
      name,
      help,
      type,
      aggregator,
      values: await this.#scrape.values((snapshot) =>
        type === 'histogram' ? this.#histograms(snapshot) : this.#samples(snapshot),
      ),
    };
  }

  /** Does nothing. The registry calls it from `resetMetrics`, but a node's metrics cannot be reset. */
  reset(): void {}

  #samples(snapshot: Snapshot): Value[] {
    return snapshot.samples(this.#metric).map(({ labels, value }) => ({ labels: { ...labels }, value }));
  }

  #histograms(snapshot: Snapshot): Value[] {
    const bucket = `${this.#metric}_bucket`;
    return snapshot.histograms(this.#metric).flatMap(({ labels, value: { count, sum, buckets } }) => [
      ...buckets.map((one) => ({
        metricName: bucket,
        labels: { ...labels, le: one.le },
        value: one.count,
      })),
      { metricName: bucket, labels: { ...labels, le: '+Inf' }, value: count },
      { metricName: `${this.#metric}_sum`, labels: { ...labels }, value: sum },
      { metricName: `${this.#metric}_count`, labels: { ...labels }, value: count },
    ]);
  }
}
