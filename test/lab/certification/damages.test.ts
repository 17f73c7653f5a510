import { describe, expect, it } from 'vitest';
import type { Image } from '../../../lab/user-tests/certification/disk-model/image.ts';
import { RecordedDatabase } from '../../../lab/user-tests/certification/disk-model/recorded-database.ts';
import type { Damage } from '../../../lab/user-tests/certification/faults/damage.ts';
import {
  bitFlips,
  largeDamages,
  missingFiles,
} from '../../../lab/user-tests/certification/faults/file-damages.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';

const random = () => SimulatedRandom.fromSeed(1);
const imageOf = (files: Record<string, string>, batches: Image['databases'] = new Map()): Image => ({
  folders: ['/db'],
  files: new Map(Object.entries(files).map(([path, content]) => [path, Buffer.from(content)])),
  databases: batches,
});

const put = (key: string, value: string) => ({ key, value: Buffer.from(value) });
const database = (...batches: { key: string; value: Uint8Array | null }[][]): Image['databases'] =>
  new Map([['/db', { batches, opens: true }]]);

/** Returns the content that a program would read from the damaged database. */
function read({ image }: Damage): string {
  const damaged = image.databases.get('/db');
  if (damaged?.opens !== true) return 'does not open';
  const entries = new RecordedDatabase(damaged).entries();
  return entries.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`).join(' ');
}

describe('the disk corruptions generated for testing a storage', () => {
  it('flip each bit of each small file in turn, and leave the rest of the disk unchanged', () => {
    const image = imageOf({ '/a': 'ab', '/b': 'c' });
    const damages = bitFlips(image, random()).map((make) => make());
    expect(damages).toHaveLength(24);
    const contents = damages.map(({ image: { files } }) => [...files.values()].join(','));
    expect(new Set(contents).size).toBe(24);
    expect(contents).toContain('ab,b');
    expect(contents).toContain('\u0061c,c');
    expect(image.files.get('/a')).toEqual(Buffer.from('ab'));
  });

  it('flip one bit in every non-zero byte of a large file, and in a sample of the other bytes', () => {
    const long = imageOf({ '/a': `${'\0'.repeat(20_000)}end` });
    const damages = bitFlips(long, random()).map((make) => make());
    expect(damages.length).toBeGreaterThan(400);
    for (const at of [20_000, 20_001, 20_002]) {
      expect(damages.filter(({ description }) => description.includes(`byte ${at} `))).toHaveLength(1);
    }
  });

  it('delete a file, zero it or its sectors, and truncate it', () => {
    const image = imageOf({ '/a': 'x'.repeat(600) });
    expect(missingFiles(image).map(({ image: { files } }) => files.size)).toEqual([0]);
    const descriptions = largeDamages(image, random()).map(({ description }) => description);
    expect(descriptions).toEqual([
      '/a reads as zeros',
      'the sector at 0 of /a reads as zeros',
      'the sector at 512 of /a reads as zeros',
      '/a ends after 0 of 600 bytes',
      '/a ends after 512 of 600 bytes',
      '/a ends after 300 of 600 bytes',
      '/a ends after 599 of 600 bytes',
    ]);
  });

  it('reproduce the database corruptions that were observed in LevelDB', () => {
    const batches = database([put('a', '1')], [put('b', '2')], [put('a', '3')], [{ key: 'b', value: null }]);
    const damages = largeDamages(imageOf({}, batches), random());
    const of = (kind: string): string[] => damages.filter((one) => one.kind === kind).map(read);
    expect(of('an empty database')).toEqual(['']);
    expect(of('a corrupt database')).toEqual(['does not open']);
    // When a delete or an overwrite vanishes, the previous value reappears.
    expect(of('records vanished')).toEqual([
      ...['a=3', 'a=3', '', ''],
      ...['a=3', 'a=1', 'a=1'],
      ...['a=1', 'a=1 b=2'],
      'a=3 b=2',
    ]);
    expect(of('an older value')).toEqual(['a=1', 'a=3 b=2']);
    const changed = of('a changed value');
    expect(changed).toHaveLength(1);
    expect(changed[0]).toMatch(/^a=[^3]$/);
  });
});
