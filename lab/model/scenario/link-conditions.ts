import { isPartialLoss } from './fault-traits.ts';
import type { LinkSpec } from './scenario.ts';

/** One setting of a link or a network fault, as a report describes it. */
export interface LinkCondition {
  readonly text: string;
  readonly isHiddenByTcp?: boolean;
}

export function linkConditionsOf({
  latency,
  lossPerMille,
  duplicatePerMille,
  bytesPerSecond,
}: Omit<LinkSpec, 'on' | 'from'>): LinkCondition[] {
  const settings: LinkCondition[] = [];
  if (latency !== null) settings.push({ text: `latency ${latency.fromMs}..${latency.toMs} ms` });
  if (lossPerMille !== null)
    settings.push({ text: `loss ${lossPerMille / 10}%`, isHiddenByTcp: isPartialLoss(lossPerMille) });
  if (duplicatePerMille !== null)
    settings.push({ text: `duplicates ${duplicatePerMille / 10}%`, isHiddenByTcp: duplicatePerMille > 0 });
  if (bytesPerSecond != null) settings.push({ text: `${bytesPerSecond} bytes a second` });
  return settings;
}
