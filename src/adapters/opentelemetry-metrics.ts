import { type BatchObservableResult, type MeterProvider, metrics, type Observable } from '@opentelemetry/api';
import { definitions, type MetricsSources, Snapshot } from './metrics-source.ts';
import { isTotal, units } from './opentelemetry-units.ts';

/**
 * Exports the metrics of one or more nodes through the OpenTelemetry API: every metric in docs/metrics.md,
 * with the attributes `replica` and `group`. All values are read at the same moment, when a reader collects.
 *
 * The API has no observable histogram, so each histogram is exported as three series, as in Prometheus:
 * `_bucket` (cumulative, with the attribute `le`), `_sum` and `_count`. If you create the reader yourself,
 * use `metricProducer` to get real histograms.
 *
 * @param options.nodes - The nodes, or a function that returns them at each collection if they change over
 *   time.
 * @param options.meterProvider - Defaults to the global meter provider.
 * @returns An object whose `stop` method stops the export.
 */
export function observeMetrics(options: {
  readonly nodes: MetricsSources;
  readonly meterProvider?: MeterProvider | undefined;
}): { stop(): void } {
  const meter = (options.meterProvider ?? metrics).getMeter('kontiki');
  const observed: Observable[] = [];
  const reporters: ((result: BatchObservableResult, snapshot: Snapshot) => void)[] = [];
  const observable = (
    make: 'Counter' | 'UpDownCounter' | 'Gauge',
    name: string,
    description: string,
    unit: string,
  ) => {
    const instrument: Observable = meter[`createObservable${make}`](name, { description, unit });
    observed.push(instrument);
    return instrument;
  };

  for (const [name, definition] of definitions) {
    const { kind, help } = definition;
    const unit = units[definition.unit];
    if (kind === 'histogram') {
      const bucket = observable('UpDownCounter', `${name}_bucket`, help, units.count);
      const sum = observable('UpDownCounter', `${name}_sum`, help, unit);
      const count = observable('UpDownCounter', `${name}_count`, help, units.count);
      reporters.push((result, snapshot) => {
        for (const { labels, value } of snapshot.histograms(name)) {
          for (const { le, count } of value.buckets)
            result.observe(bucket, count, { ...labels, le: String(le) });
          result.observe(bucket, value.count, { ...labels, le: '+Inf' });
          result.observe(sum, value.sum, labels);
          result.observe(count, value.count, labels);
        }
      });
      continue;
    }
    const counterType = isTotal(name, definition) ? 'Counter' : 'UpDownCounter';
    const instrument = observable(kind === 'counter' ? counterType : 'Gauge', name, help, unit);
    reporters.push((result, snapshot) => {
      for (const { labels, value } of snapshot.samples(name)) result.observe(instrument, value, labels);
    });
  }

  const observe = (result: BatchObservableResult): void => {
    const snapshot = new Snapshot(options.nodes);
    for (const report of reporters) report(result, snapshot);
  };
  meter.addBatchObservableCallback(observe, observed);
  return { stop: () => meter.removeBatchObservableCallback(observe, observed) };
}
