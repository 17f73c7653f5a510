/**
 * Returns a copy of the same class with memory of its own. `Buffer.from` would put a short one into Node's
 * shared pool.
 */
export function ownCopy<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  return Uint8Array.prototype.slice.call(bytes) as Uint8Array as Bytes;
}
