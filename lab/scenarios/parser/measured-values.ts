// A measured latency or loss has more digits than a scenario can express, such as half of a ping of 31 ms. It is rounded, and the
// results say so.
import { parseDurationRange } from '../../../src/tooling/durations.ts';
import { parsePercentage } from '../../model/scenario/values/percentages.ts';
import type { Path } from '../../model/scenario/yaml-document.ts';

/** Needs a digit before the point, so that `1ms...5s` stays as ambiguous as it was written. */
const NUMBER = /(\d+\.\d+)\s*(ms|s|%)/gi;

/** Returns the nearest valid text for a refused latency or share of messages, or null if its precision was not the problem. */
export function roundedMeasurement(path: Path, found: unknown): string | null {
  const key = path.at(-1);
  const isLatency = key === 'latency' || key === 'apply-latency';
  if (typeof found !== 'string' || !(isLatency || key === 'loss' || key === 'duplicate')) return null;
  const rounded = found.replace(NUMBER, (_, number: string, unit: string) =>
    roundedText(Number(number), unit.toLowerCase()),
  );
  const { ok } = isLatency ? parseDurationRange(rounded) : parsePercentage(rounded);
  return ok && rounded !== found ? rounded : null;
}

/** A partial loss stays partial, because none and all are different kinds of link. */
function roundedText(number: number, unit: string): string {
  if (unit !== '%') return `${Math.round(unit === 's' ? 1000 * number : number)}ms`;
  const perMille = Math.round(10 * number);
  const isPartial = number > 0 && number < 100;
  return number > 100
    ? `${number}%`
    : `${(isPartial ? Math.min(999, Math.max(1, perMille)) : perMille) / 10}%`;
}
