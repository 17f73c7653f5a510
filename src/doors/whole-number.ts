/**
 * A whole number that is stored as a float64. V8 hands such a one out boxed, and a field that was given a boxed number
 * once holds boxes from then on, as do all objects of that shape and whatever is copied from them: terms and indexes
 * would infect the whole core. So it is made a small integer again where it is one.
 */
export function readWholeLE(bytes: Uint8Array, offset: number): number {
  const value = readDoubleLE.call(bytes, offset);
  const small = value | 0;
  return small === value ? small : value;
}

/** Methods of a Buffer work on any bytes. */
const { readDoubleLE } = Buffer.prototype as Buffer;
