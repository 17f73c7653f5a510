/**
 * Caches the last session salt in both of its forms: 8 bytes in an entry, and 16 hex digits. Commands of one
 * session tend to be consecutive, and converting the salt costs as much as handling the rest of an entry.
 */
const lastBytes = Buffer.alloc(8);
let lastSalt = lastBytes.toString('hex');

export function readSalt(bytes: Uint8Array, offset: number): string {
  let hasChanged = false;
  for (let at = 0; at < 8; at += 1) {
    const byte = bytes[offset + at] ?? 0;
    hasChanged ||= byte !== lastBytes[at];
    lastBytes[at] = byte;
  }
  if (hasChanged) lastSalt = lastBytes.toString('hex');
  return lastSalt;
}

export function writeSalt(bytes: Uint8Array, offset: number, salt: string): void {
  if (salt !== lastSalt) {
    lastBytes.write(salt, 'hex');
    // Derive the string from the bytes, so that `readSalt` never returns a value that depends on how an
    // earlier argument was spelled.
    lastSalt = lastBytes.toString('hex');
  }
  for (let at = 0; at < 8; at += 1) bytes[offset + at] = lastBytes[at] ?? 0;
}
