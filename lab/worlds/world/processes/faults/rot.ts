import { closeSync, openSync, readdirSync, readSync, statSync, writeSync } from 'node:fs';
import { join, sep } from 'node:path';
import type { ClusterSpec, RotPlaces, RotTarget } from '../../../../model/scenario/scenario.ts';
import { isRotTarget } from '../../fault-effects/rot-target.ts';
import type { SimulatedRandom } from '../../simulated/engine/random.ts';

/** Matches LevelDB's data files. */
const DATABASE = /\/(\d+\.(log|ldb)|MANIFEST-\d+)$/;

/**
 * Corrupts `places` random bytes of the selected files, even if a process has them open. Returns the number
 * of bytes corrupted, which is 0 if the files are empty or missing.
 */
export function rot(
  { directory, backend }: { readonly directory: string; readonly backend: ClusterSpec['backend'] },
  what: RotTarget,
  places: RotPlaces,
  random: SimulatedRandom,
): number {
  const isTarget = (path: string): boolean =>
    what === 'blocks' && backend === 'level'
      ? DATABASE.test(path) && !/^\/(lock|damaged-)/.test(path)
      : isRotTarget(what, path);
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => isTarget(`/${name.replaceAll(sep, '/')}`))
    .map((name) => join(directory, name))
    .map((path) => ({ path, size: statSync(path).size }))
    .filter(({ size }) => size > 0);
  const total = files.reduce((sum, { size }) => sum + size, 0);
  if (total === 0) return 0;
  if (typeof places !== 'number') {
    for (const { path, size } of files) invertBytes(path, 0, size);
    return total;
  }
  for (let count = 0; count < places; count += 1) {
    let at = random.integer(0, total);
    for (const { path, size } of files) {
      if (at < size) {
        invertBytes(path, at, 1);
        break;
      }
      at -= size;
    }
  }
  return places;
}

function invertBytes(path: string, offset: number, length: number): void {
  const file = openSync(path, 'r+');
  const bytes = Buffer.alloc(length);
  readSync(file, bytes, 0, length, offset);
  for (const [at, byte] of bytes.entries()) bytes[at] = byte ^ 0xff;
  writeSync(file, bytes, 0, length, offset);
  closeSync(file);
}
