// Maps keys to groups by rendezvous hashing (Thaler and Ravishankar, 1998): the group with the highest score
// for a key owns it. Stored data depends on the result, so no release may change it. docs/guide/clients.md specifies it.
import { crc32 } from '../platform/bytes/checksum.ts';

/** Returns the CRC-32 of the text's UTF-8 bytes. A lone surrogate counts as U+FFFD, as it does in a command. */
export const hashOf = (text: string): number => crc32(Buffer.from(text));

/** Returns the position of the key's group. `mix` is a bijection, so distinct `groupHashes` never tie. */
export function ownerOf(key: string, groupHashes: readonly number[]): number {
  const keyHash = hashOf(key);
  let owner = 0;
  let highest = -1;
  for (let at = 0; at < groupHashes.length; at += 1) {
    const score = mix(keyHash ^ (groupHashes[at] as number));
    if (score > highest) {
      highest = score;
      owner = at;
    }
  }
  return owner;
}

/** The finalizer of MurmurHash3. A CRC is linear, so without this step similar names would get unequal shares. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}
