/**
 * The salt of a session: 16 hex digits, and 8 bytes in an entry. Commands of one session follow each other, so the last one is
 * kept in both forms: to turn one into the other costs as much as the rest of an entry.
 */
const lastBytes = Buffer.alloc(8);
let lastSalt = lastBytes.toString('hex');

export function readSalt(bytes: Uint8Array, offset: number): string {
  let isOther = false;
  for (let at = 0; at < 8; at += 1) {
    const byte = bytes[offset + at] ?? 0;
    isOther ||= byte !== lastBytes[at];
    lastBytes[at] = byte;
  }
  if (isOther) lastSalt = lastBytes.toString('hex');
  return lastSalt;
}

export function writeSalt(bytes: Uint8Array, offset: number, salt: string): void {
  if (salt !== lastSalt) {
    lastBytes.write(salt, 'hex');
    // Of the bytes, so that what is read never depends on what was written.
    lastSalt = lastBytes.toString('hex');
  }
  for (let at = 0; at < 8; at += 1) bytes[offset + at] = lastBytes[at] ?? 0;
}
