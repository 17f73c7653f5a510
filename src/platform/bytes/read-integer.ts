/**
 * Reads an integer that is stored as a little-endian float64, and converts it to a V8 small integer if it
 * fits.
 *
 * V8 would otherwise return a heap-allocated double. Once a field has held one, V8 boxes that field in every
 * object of the same shape, and in the fields it is copied to. Boxed terms and indexes would spread through
 * the entire core.
 */
export function readIntegerLE(bytes: Uint8Array, offset: number): number {
  const value = readDoubleLE.call(bytes, offset);
  const small = value | 0;
  return small === value ? small : value;
}

/**
 * `readDoubleLE` is taken from Buffer's prototype because it works on any Uint8Array, not only on a Buffer.
 */
const { readDoubleLE } = Buffer.prototype as Buffer;
