/**
 * Returns bytes that take their full space on a file system that compresses. They come from a linear
 * congruential generator.
 */
export function incompressible(length: number): Uint8Array {
  const words = new Int32Array(Math.ceil(length / 4));
  for (let at = 0, state = 0; at < words.length; at += 1) {
    state = (Math.imul(state, 1664525) + 1013904223) | 0;
    words[at] = state ^ (state >>> 16);
  }
  return new Uint8Array(words.buffer, 0, length);
}
