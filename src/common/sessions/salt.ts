/**
 * Caches the most recently converted salt (the random part of a session id) in both of its forms: 8 bytes in
 * a log entry, and 16 hex digits. Commands of one session tend to be consecutive, and converting the salt
 * costs as much as handling the rest of an entry.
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
    // Derive the cached hex string from the bytes instead of storing the `salt` argument. `readSalt` also
    // returns the cached string, and its result must not depend on how a caller of `writeSalt` spelled the
    // hex digits (in upper case, for example).
    lastSalt = lastBytes.toString('hex');
  }
  for (let at = 0; at < 8; at += 1) bytes[offset + at] = lastBytes[at] ?? 0;
}
