// The `coordination` benchmark: kontiki/coordination beside etcd, at two sizes, and with killed lock holders.
import { benchBesideEtcd, COMPARED_PARTS } from './coordination/beside-etcd.ts';
import { benchFailover } from './coordination/failover.ts';
import { benchLeaderChanges } from './coordination/leader-changes.ts';
import { benchScale } from './coordination/scale.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';

export const COORDINATION_PARTS: readonly string[] = [
  ...COMPARED_PARTS,
  'keys',
  'leases',
  'failover',
  'leader-changes',
];

/** @param isShort - Runs one round of each part, with a tenth of the keys. Its figures are only rough. */
export async function benchCoordination(
  scratch: string,
  parts: readonly string[],
  isShort: boolean,
): Promise<void> {
  await inScratchDirectory({ scratch, name: 'coordination', bytesFree: 5e9 }, async (directory) => {
    if (parts.some((part) => COMPARED_PARTS.includes(part))) await benchBesideEtcd(directory, parts, isShort);
    if (parts.includes('keys')) await benchScale(directory, 'keys', isShort);
    if (parts.includes('leases')) await benchScale(directory, 'leases', isShort);
    if (parts.includes('failover')) await benchFailover(directory, isShort);
    if (parts.includes('leader-changes')) await benchLeaderChanges(directory, isShort);
  });
}
