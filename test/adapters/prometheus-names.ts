/** The properties of an OpenTelemetry series that determine its name in Prometheus. */
export interface Series {
  readonly name: string;
  readonly unit: string;
  /** Whether the series is a sum that only increases. */
  readonly isMonotonic: boolean;
  readonly isGauge: boolean;
}

const words: Readonly<Record<string, string>> = { s: 'seconds', By: 'bytes', '1': '' };

/**
 * Returns the Prometheus name of a series, following OpenTelemetry's Prometheus compatibility specification,
 * as collectors do by default. The unit is appended if the name lacks it, except for parts in braces. A gauge
 * with unit `1` gets `_ratio`, and a monotonic sum ends in `_total`.
 */
export function prometheusName({ name, unit, isMonotonic, isGauge }: Series): string {
  const word = words[unit.replace(/\{.*\}/, '')] ?? unit.replace(/\{.*\}/, '');
  const parts = name.split('_').filter((part) => !isMonotonic || part !== 'total');
  if (word !== '' && !parts.includes(word)) parts.push(word);
  if (isGauge && unit === '1') parts.push('ratio');
  if (isMonotonic) parts.push('total');
  return parts.join('_');
}
