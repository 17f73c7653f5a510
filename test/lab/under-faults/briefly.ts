import type { UnderFaultsReport } from '../../../lab/user-tests/under-faults/options.ts';
import { underFaultsWithin } from '../../../lab/user-tests/under-faults/under-faults.ts';

/** Like `underFaults`, but only the first sequence runs before the clusters. */
export function briefly(options: object): Promise<UnderFaultsReport> {
  return underFaultsWithin(options, { sequences: 1 });
}
