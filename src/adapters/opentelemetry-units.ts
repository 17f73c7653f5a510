import type { MetricDefinition } from '../metrics/catalogue.ts';

/**
 * Maps the units of Kontiki's metric definitions to OpenTelemetry units, chosen so that the standard
 * translation to Prometheus leaves the metric names unchanged. That translation appends `_ratio` to a gauge
 * with unit `1`, but ignores units in braces.
 */
export const units: Readonly<Record<MetricDefinition['unit'], string>> = {
  seconds: 's',
  bytes: 'By',
  entries: '{entry}',
  index: '{index}',
  term: '{term}',
  'yes=1': '{yes}',
  count: '{count}',
};

/**
 * Returns whether to export the metric as an OpenTelemetry monotonic sum. OpenTelemetry's Prometheus
 * exporters append `_total` to the names of monotonic sums, so a counter without that suffix is exported as
 * non-monotonic in order to keep its name.
 */
export function isTotal(name: string, { kind }: MetricDefinition): boolean {
  return kind === 'counter' && name.endsWith('_total');
}
