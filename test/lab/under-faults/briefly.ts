import type { UnderFaultsReport } from '../../../lab/under-faults/options.ts';
import { underFaultsWithin } from '../../../lab/under-faults/under-faults.ts';

/** Like `underFaults`, but only the first sequence runs before the clusters. */
export function briefly(options: object): Promise<UnderFaultsReport> {
  return underFaultsWithin(options, { sequences: 1 });
}
