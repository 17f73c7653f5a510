import {
  type MetricDefinition,
  type MetricSample,
  type Metrics,
  metricCatalogue,
} from '../metrics/catalogue.ts';
import { type CoordinatorMetrics, coordinatorMetricCatalogue } from '../metrics/coordinator-metrics.ts';
import type { HistogramValue } from '../metrics/histogram.ts';
import { type ServiceMetrics, serviceMetricCatalogue } from '../metrics/service-metrics.ts';
import { stoppedReplicasOf } from '../metrics/stopped-replicas.ts';
import { Slices } from '../platform/slices.ts';
import type { Steps } from '../platform/steps.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { HostTotals, type Series } from './host-totals.ts';

/** A source of metrics. Every RaftNode implements this interface. */
export interface MetricsSource {
  readonly id: string;
  readonly group: string;
  metrics(): Metrics;
}

/** The nodes whose metrics are exported, or a function that returns the current nodes. */
export type MetricsSources = Iterable<MetricsSource> | (() => Iterable<MetricsSource>);

/** A source of a coordinator's metrics. Every Coordinator implements this interface. */
export interface CoordinatorMetricsSource extends Omit<MetricsSource, 'metrics'> {
  metrics(): CoordinatorMetrics;
}

export interface ServiceMetricsSource extends Omit<MetricsSource, 'metrics'> {
  metrics(): ServiceMetrics;
}

type Definitions = ReadonlyMap<string, MetricDefinition>;

/** The options of all metrics adapters. */
export interface MetricsOptions {
  /** The nodes, each with a distinct (id, group), or a function that returns them if they change over time. */
  readonly nodes: MetricsSources | (() => Promise<Iterable<MetricsSource>>);
  /** The coordinators, in the same form as `nodes`. Without them, the `coordination_*` metrics are not registered. */
  readonly coordinators?:
    | Iterable<CoordinatorMetricsSource>
    | (() => Iterable<CoordinatorMetricsSource>)
    | undefined;
  /** The sources of the `service_*` metrics. A service's `metrics` has this option, with `nodes` and `coordinators`. */
  readonly services?: Iterable<ServiceMetricsSource> | undefined;
  /**
   * Exports one set of series per host, without the label `group`, instead of one per group. Use it for more than
   * about 100 groups. See docs/reference/metrics.md for how each metric is combined. Default: false.
   */
  readonly hostTotals?: boolean | undefined;
}

/** Returns the name and definition of every metric that an adapter with these options exports. */
export function definitionsOf({ coordinators, services }: MetricsOptions): Definitions {
  return new Map(
    Object.entries({
      ...metricCatalogue,
      ...(coordinators && coordinatorMetricCatalogue),
      ...(services && serviceMetricCatalogue),
    }),
  );
}

/** Returns a function that reads the sources' metrics. It reads each source at one moment, and many in slices. */
export function metricsReader(options: MetricsOptions): () => Promise<Snapshot> {
  const { nodes, coordinators = [], services = [], hostTotals = false } = options;
  if (typeof hostTotals !== 'boolean')
    throw new TypeError(`hostTotals: expected true or false, found ${String(hostTotals)}`);
  const definitions = definitionsOf(options);
  // A coordinator has the id and group of its node, so the kinds of source need separate totals.
  const kinds = [nodes, coordinators, services];
  const totalsByKind = hostTotals ? kinds.map(() => new HostTotals()) : [];
  function* read(
    lists: readonly Iterable<MetricsSource | CoordinatorMetricsSource | ServiceMetricsSource>[],
  ): Steps<Snapshot> {
    const snapshot = new Snapshot(definitions);
    for (const [kind, current] of lists.entries()) {
      // A failed replica reports nothing else, because its last values would keep other alerts firing.
      const stopped = stoppedReplicasOf(current).map((one) => ({
        ...one,
        metrics: () => ({ raft_running: 0 }),
      }));
      const collection = totalsByKind[kind]?.collect(definitions);
      for (const source of [...current, ...stopped]) {
        const { id: replica, group } = source;
        if (collection === undefined)
          snapshot.add(seriesOf(definitions, source.metrics(), { replica, group }));
        else collection.add(replica, group, seriesOf(definitions, source.metrics(), {}));
        yield;
      }
      snapshot.add(collection?.finish() ?? []);
    }
    return snapshot;
  }
  return async () => {
    const lists = await Promise.all(
      kinds.map((sources) => (typeof sources === 'function' ? sources() : sources)),
    );
    return new Slices(nodeClock()).run(read(lists));
  };
}

function* seriesOf(
  definitions: Definitions,
  metrics: object,
  labels: MetricSample['labels'],
): Generator<Series> {
  for (const [name] of definitions) {
    const value: Series['value'] | MetricSample[] | null | undefined = Reflect.get(metrics, name);
    if (Array.isArray(value))
      for (const sample of value)
        yield { name, labels: { ...labels, ...sample.labels }, value: sample.value };
    else if (value !== null && value !== undefined) yield { name, labels, value };
  }
}

/** The series of one collection, by metric. */
export class Snapshot {
  readonly definitions: Definitions;
  readonly #series = new Map<string, Series[]>();

  constructor(definitions: Definitions) {
    this.definitions = definitions;
    for (const name of definitions.keys()) this.#series.set(name, []);
  }

  add(series: Iterable<Series>): void {
    for (const one of series) this.#series.get(one.name)?.push(one);
  }

  samples(name: string): readonly MetricSample[] {
    return this.#series.get(name) as MetricSample[];
  }

  histograms(
    name: string,
  ): readonly { readonly labels: MetricSample['labels']; readonly value: HistogramValue }[] {
    return this.#series.get(name) as (Series & { readonly value: HistogramValue })[];
  }
}
