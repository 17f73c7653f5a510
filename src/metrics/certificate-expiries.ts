import type { MetricSample } from './catalogue.ts';

/** Returns the samples of `transport_certificate_expiry_timestamp_seconds`. */
export function earliestExpiries(
  certificates: readonly { readonly role: string; readonly validToMs: number }[],
): MetricSample<'role'>[] {
  const earliest = new Map<string, number>();
  for (const { role, validToMs } of certificates)
    earliest.set(role, Math.min(validToMs, earliest.get(role) ?? validToMs));
  return [...earliest].map(([role, ms]) => ({ labels: { role }, value: ms / 1000 }));
}
