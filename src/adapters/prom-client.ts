/**
 * Exports the metrics of Kontiki nodes through a prom-client registry.
 *
 * @module kontiki/prom-client
 */

import type { Metric, Registry } from 'prom-client';
import type { MetricDefinition } from '../metrics/catalogue.ts';
import { definitions, type MetricsSources, Snapshot } from './metrics-source.ts';

export type { MetricsSource, MetricsSources } from './metrics-source.ts';

/**
 * Registers the metrics of one or more nodes in a prom-client registry: every metric in docs/metrics.md,
 * labelled with `replica` and `group`. All values are read at the same moment, when the registry is scraped.
 * No work is done between scrapes.
 *
 * ```js
 * collectMetrics({ registry, nodes: [node] });
 * response.setHeader('content-type', registry.contentType).end(await registry.metrics());
 * ```
 *
 * @param options.nodes - The nodes, each with a distinct (id, group), or a function that returns them at each
 *   scrape if they change over time.
 * @throws Error if the registry already has metrics with these names. Call this function once per registry.
 */
export function collectMetrics(options: {
  readonly registry: Registry;
  readonly nodes: MetricsSources;
}): void {
  const { registry, nodes } = options;
  const conflicts = definitions.filter(([name]) => registry.getSingleMetric(name) !== undefined);
  if (conflicts.length > 0) {
    throw new Error(
      `the registry already has ${conflicts.map(([name]) => name).join(', ')}; call collectMetrics once, with all nodes`,
    );
  }
  const scrape = new Scrape(nodes);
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

/** Shares one snapshot of the nodes' metrics among all metrics that are read in the same scrape. */
class Scrape {
  readonly #nodes: MetricsSources;
  #snapshot: Snapshot | null = null;

  constructor(nodes: MetricsSources) {
    this.#nodes = nodes;
  }

  snapshot(): Snapshot {
    if (this.#snapshot === null) {
      this.#snapshot = new Snapshot(this.#nodes);
      queueMicrotask(() => {
        this.#snapshot = null;
      });
    }
    return this.#snapshot;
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
  readonly #scrape: Scrape;

  constructor(metric: string, { kind, help }: MetricDefinition, scrape: Scrape) {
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
      values: type === 'histogram' ? this.#histograms() : this.#samples(),
    };
  }

  /** Does nothing. The registry calls it from `resetMetrics`, but a node's metrics cannot be reset. */
  reset(): void {}

  #samples(): Value[] {
    return this.#scrape
      .snapshot()
      .samples(this.#metric)
      .map(({ labels, value }) => ({ labels: { ...labels }, value }));
  }

  #histograms(): Value[] {
    const bucket = `${this.#metric}_bucket`;
    return this.#scrape
      .snapshot()
      .histograms(this.#metric)
      .flatMap(({ labels, value: { count, sum, buckets } }) => [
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
