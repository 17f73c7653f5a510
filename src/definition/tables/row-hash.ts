// The hash of digests and of idempotent calls. It detects accidents, and is not cryptographic. Replicas of different
// releases compare it, so it is part of the format. It uses only 32-bit integer arithmetic, which is exact everywhere.
import { Tag } from '../../common/items/item-tags.ts';
import { type Encoded, RowCursor } from './row-codec.ts';

/**
 * Returns the hash of a row and its sort key, as a signed 32-bit integer. It ignores the order of an object's fields, so
 * that reordering them in a handler does not count as a divergence.
 */
export function hashRow(key: string, row: Encoded): number {
  return finish(new RowHasher(row).value(mixBytes(1, key, 0, key.length)));
}

class RowHasher extends RowCursor {
  /** Mixes the next value into `hash`. */
  value(hash: number): number {
    const from = this.at;
    const tag = this.byte();
    switch (tag) {
      case Tag.object: {
        let sum = 0;
        for (let left = this.size(); left > 0; left -= 1) sum = (sum + finish(this.value(this.value(1)))) | 0;
        return mix(mix(hash, tag), sum);
      }
      case Tag.array: {
        const length = this.size();
        let mixed = mix(mix(hash, tag), length);
        for (let left = length; left > 0; left -= 1) mixed = this.value(mixed);
        return mixed;
      }
      case Tag.date:
      case Tag.bigint:
        return this.value(mix(hash, tag));
      default:
        this.#skipScalar(tag);
        return mixBytes(hash, this.row, from, this.at);
    }
  }

  #skipScalar(tag: number): void {
    if (tag === Tag.count) this.size();
    else if (tag === Tag.double) this.at += 8;
    else if (tag === Tag.string || tag === Tag.binary) {
      if (tag === Tag.binary) this.at += 1;
      const length = this.size();
      this.at += length;
    }
  }
}

function mixBytes(hash: number, bytes: string, from: number, to: number): number {
  let mixed = hash;
  for (let at = from; at < to; at += 1) mixed = mix(mixed, bytes.charCodeAt(at));
  return mixed;
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/** Hashes are added up, so a small difference must first spread over all bits. Otherwise two of them could cancel out. */
function finish(hash: number): number {
  return mix(mix(hash, 0x55555555), 0x33333333);
}
