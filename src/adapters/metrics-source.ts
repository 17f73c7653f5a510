import {
  type MetricDefinition,
  type MetricSample,
  type Metrics,
  metricCatalogue,
} from '../metrics/catalogue.ts';
import type { HistogramValue } from '../metrics/histogram.ts';
import { stoppedReplicasOf } from '../metrics/stopped-replicas.ts';

/** A source of metrics. Every RaftNode implements this interface. */
export interface MetricsSource {
  readonly id: string;
  readonly group: string;
  metrics(): Metrics;
}

/** The nodes whose metrics are exported, or a function that returns the current nodes. */
export type MetricsSources = Iterable<MetricsSource> | (() => Iterable<MetricsSource>);

/** The name and definition of every metric that a node reports. */
export const definitions: readonly (readonly [name: string, definition: MetricDefinition])[] =
  Object.entries(metricCatalogue);

/** The metrics of several nodes at one moment, each labelled with its node's `replica` and `group`. */
export class Snapshot {
  readonly #nodes: readonly { readonly labels: MetricSample['labels']; readonly metrics: object }[];

  constructor(sources: MetricsSources) {
    const nodes = typeof sources === 'function' ? sources() : sources;
    // A failed replica reports nothing else, because its last values would keep other alerts firing.
    const stopped = stoppedReplicasOf(nodes).map((one) => ({ ...one, metrics: () => ({ raft_running: 0 }) }));
    this.#nodes = [...nodes, ...stopped].map((node) => ({
      labels: { replica: node.id, group: node.group },
      metrics: node.metrics(),
    }));
  }

  samples(name: string): MetricSample[] {
    return this.#nodes.flatMap(({ labels, metrics }) => {
      const value: unknown = Reflect.get(metrics, name);
      if (typeof value === 'number') return [{ labels, value }];
      if (!Array.isArray(value)) return [];
      return (value as readonly MetricSample[]).map((sample) => ({
        labels: { ...labels, ...sample.labels },
        value: sample.value,
      }));
    });
  }

  histograms(name: string): { readonly labels: MetricSample['labels']; readonly value: HistogramValue }[] {
    return this.#nodes.flatMap(({ labels, metrics }) =>
      name in metrics ? { labels, value: Reflect.get(metrics, name) } : [],
    );
  }
}
