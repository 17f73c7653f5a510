import { type BatchObservableResult, type MeterProvider, metrics, type Observable } from '@opentelemetry/api';
import { Slices } from '../platform/slices.ts';
import type { Steps } from '../platform/steps.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { definitionsOf, type MetricsOptions, metricsReader, type Snapshot } from './metrics-source.ts';
import { isTotal, units } from './opentelemetry-units.ts';

/**
 * Exports the metrics of one or more nodes through the OpenTelemetry API: every metric in docs/reference/metrics.md,
 * with the attributes `replica` and `group`. The values are read when a reader collects.
 *
 * The API has no observable histogram, so each histogram is exported as three series, as in Prometheus:
 * `_bucket` (cumulative, with the attribute `le`), `_sum` and `_count`. If you create the reader yourself,
 * use `metricProducer` to get real histograms.
 *
 * @param options.meterProvider - Defaults to the global meter provider.
 * @returns An object whose `stop` method stops the export.
 */
export function observeMetrics(
  options: MetricsOptions & {
    readonly meterProvider?: MeterProvider | undefined;
  },
): { stop(): void } {
  const read = metricsReader(options);
  const meter = (options.meterProvider ?? metrics).getMeter('kontiki');
  const observed: Observable[] = [];
  const reporters: ((result: BatchObservableResult, snapshot: Snapshot) => Steps)[] = [];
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

  for (const [name, definition] of definitionsOf(options)) {
    const { kind, help } = definition;
    const unit = units[definition.unit];
    if (kind === 'histogram') {
      const bucket = observable('UpDownCounter', `${name}_bucket`, help, units.count);
      const sum = observable('UpDownCounter', `${name}_sum`, help, unit);
      const count = observable('UpDownCounter', `${name}_count`, help, units.count);
      reporters.push(function* (result, snapshot) {
        for (const { labels, value } of snapshot.histograms(name)) {
          for (const { le, count } of value.buckets)
            result.observe(bucket, count, { ...labels, le: String(le) });
          result.observe(bucket, value.count, { ...labels, le: '+Inf' });
          result.observe(sum, value.sum, labels);
          result.observe(count, value.count, labels);
          yield;
        }
      });
      continue;
    }
    const counterType = isTotal(name, definition) ? 'Counter' : 'UpDownCounter';
    const instrument = observable(kind === 'counter' ? counterType : 'Gauge', name, help, unit);
    reporters.push(function* (result, snapshot) {
      for (const { labels, value } of snapshot.samples(name)) {
        result.observe(instrument, value, labels);
        yield;
      }
    });
  }

  const observe = async (result: BatchObservableResult): Promise<void> => {
    const snapshot = await read();
    const slices = new Slices(nodeClock());
    for (const report of reporters) await slices.complete(report(result, snapshot));
  };
  meter.addBatchObservableCallback(observe, observed);
  return { stop: () => meter.removeBatchObservableCallback(observe, observed) };
}
