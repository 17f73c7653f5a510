import { uniformInt } from 'pure-rand/distribution/uniformInt';
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';
import type { RandomSource } from '../../../src/raft/options.ts';

/**
 * Returns a separate random stream for each name, so that what happens to one replica does not change the
 * random numbers of another.
 */
export function randomStream(seed: number, name: string): RandomSource {
  const generator = xoroshiro128plus(hashOf(`${seed}/${name}`));
  return { integer: (from, to) => uniformInt(generator, from, to - 1) };
}

/** FNV-1a followed by MurmurHash3's finalizer, so that similar names give unrelated streams. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
