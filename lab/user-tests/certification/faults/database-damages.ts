import type { TableChange } from '../../../worlds/world/simulated/database/database-content.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { DatabaseImage } from '../disk-model/image.ts';
import type { DamageKind } from './damage.ts';

export interface DatabaseDamage {
  readonly kind: DamageKind;
  readonly damaged: DatabaseImage;
  readonly description: string;
}

/** The maximum number of single-bit corruptions to try on one value stored in the database. */
const FLIPS_MAX = 64;

/**
 * Returns the effects of corruption that have been observed in LevelDB, most of which raise no error: a run
 * of consecutive synced records vanishes, including deletes and overwrites; an older value of a key
 * reappears; a value changes; or the database opens empty or fails to open.
 */
export function databaseDamages({ batches }: DatabaseImage, random: SimulatedRandom): DatabaseDamage[] {
  if (batches.length === 0) return [];
  return [
    { kind: 'an empty database', damaged: { batches: [], opens: true }, description: 'all records are gone' },
    {
      kind: 'a corrupt database',
      damaged: { batches, opens: false },
      description: 'opening fails with a corruption error',
    },
    ...vanishedRuns(batches),
    ...olderValues(batches),
    ...changedValues(batches, random),
  ];
}

function vanishedRuns(batches: DatabaseImage['batches']): DatabaseDamage[] {
  const damages: DatabaseDamage[] = [];
  for (let from = 0; from < batches.length; from += 1) {
    for (let to = from + 1; to <= batches.length; to += 1) {
      const left = [...batches.slice(0, from), ...batches.slice(to)];
      const description = `records ${from + 1} to ${to} of ${batches.length} vanished`;
      damages.push({ kind: 'records vanished', damaged: { batches: left, opens: true }, description });
    }
  }
  return damages;
}

/**
 * Returns corrupted copies of the database, each with a single key reverted to one of its earlier values.
 * This includes a deleted key that reappears.
 */
function olderValues(batches: DatabaseImage['batches']): DatabaseDamage[] {
  const changes = new Map<string, TableChange[]>();
  for (const change of batches.flat()) changes.set(change.key, [...(changes.get(change.key) ?? []), change]);
  return [...changes].flatMap(([key, ofKey]): DatabaseDamage[] => {
    const older = ofKey.slice(0, -1).reverse();
    return older.map(({ value }) => ({
      kind: 'an older value',
      damaged: { batches: [...batches, [{ key, value }]], opens: true },
      description: `an older value of key ${hex(key)} has reappeared`,
    }));
  });
}

function changedValues(batches: DatabaseImage['batches'], random: SimulatedRandom): DatabaseDamage[] {
  const values = new Map<string, Uint8Array | null>();
  for (const { key, value } of batches.flat()) values.set(key, value);
  return [...values].flatMap(([key, value]): DatabaseDamage[] => {
    if (value === null || value.length === 0) return [];
    const offsets = Array.from({ length: Math.min(FLIPS_MAX, value.length) }, () =>
      random.integer(0, value.length),
    );
    return [...new Set(offsets)].map((at) => {
      const flipped = new Uint8Array(value);
      flipped[at] = (flipped[at] ?? 0) ^ (1 << random.integer(0, 8));
      return {
        kind: 'a changed value',
        damaged: { batches: [...batches, [{ key, value: flipped }]], opens: true },
        description: `byte ${at} of the value of key ${hex(key)} is ${flipped[at]}, not ${value[at]}`,
      };
    });
  });
}

function hex(key: string): string {
  return Buffer.from(key, 'latin1').toString('hex');
}
