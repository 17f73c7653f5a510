import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Image } from '../disk-model/image.ts';
import { withChange, withWrite } from '../disk-model/model-file.ts';
import type { Damage } from './damage.ts';
import { databaseDamages } from './database-damages.ts';
import { SECTOR_BYTES } from './torn-write.ts';

/**
 * In a file of up to this many bytes, flipping each single bit is a candidate corruption. In a larger file of
 * up to `EVERY_BYTE_UP_TO` bytes, one random bit of each byte is a candidate.
 */
const EVERY_BIT_UP_TO = 1024;
const EVERY_BYTE_UP_TO = 16 * 1024;
/**
 * In a file larger than `EVERY_BYTE_UP_TO`, bit flips are tried in the non-zero bytes and at this many
 * additional random offsets.
 */
const RANDOM_OFFSETS = 512;

/**
 * Returns one damaged copy of the disk per file, with that file deleted. These copies show which files the
 * storage can do without; corruption in such a file should not stop the storage either.
 */
export function missingFiles(image: Image): Damage[] {
  return [...image.files.keys()].map((path) => ({
    kind: 'missing file',
    path,
    image: withFile(image, path, null),
    description: `${path} is missing`,
  }));
}

/**
 * Returns copies of the disk with one coarse corruption each: a zeroed file or sector, a truncated file, or a
 * corrupted database. Compared with bit flips in files, there are few of these, and they are the most likely
 * to expose bugs.
 */
export function largeDamages(image: Image, random: SimulatedRandom): Damage[] {
  const files = [...image.files].flatMap(([path, bytes]) => [
    ...zeroed(image, path, bytes),
    ...truncated(image, path, bytes),
  ]);
  const databases = [...image.databases].flatMap(([path, database]) =>
    databaseDamages(database, random).map(({ kind, description, damaged }) => ({
      kind,
      path,
      image: { ...image, databases: new Map(image.databases).set(path, damaged) },
      description: `in database ${path}, ${description}`,
    })),
  );
  return [...files, ...databases];
}

/**
 * Returns one function for each single-bit corruption of a file on the disk. Each function builds its
 * corrupted copy of the disk only when it is called.
 */
export function bitFlips(image: Image, random: SimulatedRandom): (() => Damage)[] {
  return [...image.files].flatMap(([path, bytes]) =>
    bitsOf(bytes, random).map(({ at, bit }) => () => ({
      kind: 'flipped bit',
      path,
      image: withFile(image, path, withWrite(bytes, at, Uint8Array.of((bytes[at] ?? 0) ^ (1 << bit)))),
      description: `bit ${bit} of byte ${at} of ${path} is flipped`,
    })),
  );
}

function bitsOf(bytes: Uint8Array, random: SimulatedRandom): { readonly at: number; readonly bit: number }[] {
  if (bytes.length <= EVERY_BIT_UP_TO) {
    return [...bytes.keys()].flatMap((at) => Array.from({ length: 8 }, (_, bit) => ({ at, bit })));
  }
  const offsets = new Set<number>();
  const isLong = bytes.length > EVERY_BYTE_UP_TO;
  // Choose the bytes in which to flip a bit: every byte of a small file, but only the non-zero bytes of a
  // large one, because zeros are mostly unused space.
  for (const [at, byte] of bytes.entries()) if (byte !== 0 || !isLong) offsets.add(at);
  for (let count = 0; isLong && count < RANDOM_OFFSETS; count += 1)
    offsets.add(random.integer(0, bytes.length));
  return [...offsets].map((at) => ({ at, bit: random.integer(0, 8) }));
}

function zeroed(image: Image, path: string, bytes: Uint8Array): Damage[] {
  const damages: Damage[] = [];
  if (bytes.length > 0) {
    const damagedImage = withFile(image, path, new Uint8Array(bytes.length));
    damages.push({ kind: 'zeroed file', path, image: damagedImage, description: `${path} reads as zeros` });
  }
  for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
    const sector = bytes.subarray(at, at + SECTOR_BYTES);
    if (sector.every((byte) => byte === 0)) continue;
    const damagedImage = withFile(image, path, withWrite(bytes, at, new Uint8Array(sector.length)));
    damages.push({
      kind: 'zeroed sector',
      path,
      image: damagedImage,
      description: `the sector at ${at} of ${path} reads as zeros`,
    });
  }
  return damages;
}

function truncated(image: Image, path: string, bytes: Uint8Array): Damage[] {
  const sectors = Math.ceil(bytes.length / SECTOR_BYTES);
  const ends = Array.from({ length: Math.min(sectors, 16) }, (_, sector) => sector * SECTOR_BYTES);
  const lengths = new Set([...ends, bytes.length >> 1, bytes.length - 1].filter((length) => length >= 0));
  return [...lengths]
    .filter((length) => length < bytes.length)
    .map((length) => ({
      kind: 'truncated file',
      path,
      image: withFile(image, path, withChange(bytes, { kind: 'resize', length, number: 0 })),
      description: `${path} ends after ${length} of ${bytes.length} bytes`,
    }));
}

function withFile(image: Image, path: string, bytes: Uint8Array | null): Image {
  const files = new Map(image.files);
  if (bytes === null) files.delete(path);
  else files.set(path, bytes);
  return { ...image, files };
}
