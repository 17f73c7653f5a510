// The hash of digests and of idempotent calls. It detects accidents, and is not cryptographic. Replicas of
// different releases compare it, so it is part of the format. It uses only 32-bit integer arithmetic, which
// is exact everywhere.

export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/**
 * Spreads a difference over all bits, as a hash needs before it is added to others. Otherwise two could
 * cancel out.
 */
export function finish(hash: number): number {
  return mix(mix(hash, 0x55555555), 0x33333333);
}

export function hashKey(sortKey: string): number {
  let hash = 1;
  for (let at = 0; at < sortKey.length; at += 1) hash = mix(hash, sortKey.charCodeAt(at));
  return hash;
}
