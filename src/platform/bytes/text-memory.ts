const BEYOND_LATIN_1 = /[\u0100-\uffff]/;

/** Returns the memory that the characters of a string take. One character beyond Latin-1 makes V8 use two bytes for each. */
export function textMemoryBytes(text: string): number {
  return BEYOND_LATIN_1.test(text) ? 2 * text.length : text.length;
}
