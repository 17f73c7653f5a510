import { describe, expect, it } from 'vitest';
import { certify, type DamageKind, formatCertification, type StorageFactory } from '../../../lab/index.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { runs } from '../../runs.ts';
import { certifyOldFiles } from './old-files.ts';

const CRASH_STATES = runs(2_500);
const DAMAGED_STATES = runs(2_500);

const storages = [
  { backend: 'files', codec: 'none', shards: 1, seed: 1 },
  { backend: 'files', codec: 'gzip', shards: 2, seed: 2 },
  { backend: 'level', codec: 'none', shards: 1, seed: 3 },
  { backend: 'level', codec: 'gzip', shards: 2, seed: 4 },
] as const;

describe('certification of the file storage', () => {
  it.each(storages)(
    'recovers cleanly from every power loss and reports all data lost to corruption: $backend, $codec, $shards storage shards',
    async ({ seed, ...options }) => {
      // Use the smallest segments, so that compaction deletes some of them.
      const factory: StorageFactory = (platform) =>
        fileStorage({ directory: '/data', segmentBytes: 512, platform, ...options });
      const result = await certify(factory, {
        seed,
        crashStates: CRASH_STATES,
        damagedStates: DAMAGED_STATES,
      });
      const report = formatCertification(result);
      expect(result.failure, report).toBeNull();
      console.log(`${options.backend}, ${options.codec}, ${options.shards} shards: ${report}`);
      expect(result.crashes.states).toBeGreaterThanOrEqual(CRASH_STATES);
      expect(result.damages.states).toBeGreaterThanOrEqual(DAMAGED_STATES);
      expect(result.crashes.completeMoments).toBeGreaterThan(result.crashes.moments / 2);
      const { verdicts, inVain } = result.damages;
      // Unnecessary reports are allowed only for segments: the damaged bytes could belong to a block that is
      // newer than the durability watermark, even if all other blocks are obsolete.
      for (const path of Object.keys(inVain)) expect(path).toMatch(/\.blocks$/);
      const countReported = (kind: DamageKind): number => {
        const ofKind = Object.entries(verdicts[kind] ?? {});
        return ofKind.reduce((sum, [verdict, count]) => (verdict === 'clean' ? sum : sum + count), 0);
      };
      expect(countReported('flipped bit')).toBeGreaterThan(100);
      expect(verdicts['flipped bit']?.clean).toBeGreaterThan(100);
      // A storage that cannot be opened is always quarantined. A corrupt database never is, because peers can
      // repair its log.
      const all = Object.values(verdicts);
      expect(all.some((ofKind) => 'refused' in ofKind || 'failed' in ofKind)).toBe(false);
      expect(all.reduce((sum, ofKind) => sum + (ofKind['put aside'] ?? 0), 0)).toBeGreaterThan(10);
      const isLevel = options.backend === 'level';
      // Indexed segments are not verified on open, so damage in them is detected only on read.
      expect(result.damages.foundByReading > 0).toBe(!isLevel);
      expect(Object.keys(verdicts['a corrupt database'] ?? {})).toEqual(isLevel ? ['lost tail'] : []);
      expect(countReported('records vanished') > 10).toBe(isLevel);
      expect(countReported('a changed value') > 100).toBe(isLevel);
    },
    300_000,
  );

  it('recovers cleanly from every power loss while entries are moved out of old segment files', async () => {
    const result = await certifyOldFiles({ crashStates: runs(100), damagedStates: 0 });
    expect(result.failure, formatCertification(result)).toBeNull();
  });

  it('gives the same report for the same seed, and a different report for another seed', async () => {
    const reportFor = async (seed: number): Promise<string> => {
      const factory: StorageFactory = (platform) => fileStorage({ directory: '/data', platform });
      const result = await certify(factory, { seed, crashStates: 300, damagedStates: 300 });
      // The default segments are large enough that this also covers preallocation with zeros.
      expect(result.failure).toBeNull();
      return formatCertification(result);
    };
    const report = await reportFor(1);
    expect(await reportFor(1)).toBe(report);
    expect(await reportFor(2)).not.toBe(report);
  });
});
