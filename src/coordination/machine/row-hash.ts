import type { Stored } from '../protocol.ts';

/**
 * Returns a 32-bit hash of a row's fields. The digest adds these up, so that a write can update it without a pass
 * over the store. It detects accidents, and is not cryptographic.
 */
export function hashRow(fields: readonly (Stored | boolean | null)[]): number {
  let hash = 1;
  for (const field of fields) {
    if (typeof field === 'number' && (field | 0) === field) hash = mix(mix(hash, field), -1);
    else if (typeof field === 'object' && field !== null) {
      for (let at = 0; at < field.length; at += 1) hash = mix(hash, field[at] as number);
      hash = mix(hash, -2);
    } else {
      const text = String(field);
      for (let at = 0; at < text.length; at += 1) hash = mix(hash, text.charCodeAt(at));
      hash = mix(hash, typeof field === 'string' ? -3 : -4);
    }
  }
  return hash;
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}
