import type { Entry } from './entry.ts';
import { encodeEntryPayload } from './entry-codec.ts';

/** Returns the size of an entry on the wire and on disk: its payload plus a fixed overhead. */
export function entryBytes(entry: Entry): number {
  switch (entry.kind) {
    case 'command':
    case 'session':
      return ENTRY_OVERHEAD_BYTES + entry.payload.length;
    case 'noop':
      return ENTRY_OVERHEAD_BYTES;
    case 'configuration':
      return ENTRY_OVERHEAD_BYTES + configurationBytes(entry);
  }
}

/**
 * The memory that Node uses per entry in addition to `entryBytes`, for the objects that wrap the payload and
 * the buffer that it arrived in. This is the highest value that `npm run bench -- memory` shows; entries that
 * arrive in batches use half as much. Without it, the memory used by small entries would be underestimated
 * about twentyfold.
 */
export const MEMORY_OVERHEAD_BYTES = 448;

/** Returns the estimated memory use of an entry. */
export function entryMemoryBytes(entry: Entry): number {
  return MEMORY_OVERHEAD_BYTES + entryBytes(entry);
}

/** Returns the estimated memory use of a command once it has become an entry. */
export function commandMemoryBytes(payload: Uint8Array): number {
  return MEMORY_OVERHEAD_BYTES + ENTRY_OVERHEAD_BYTES + payload.length;
}

const ENTRY_OVERHEAD_BYTES = 16;

/**
 * Caches the encoded size of configuration entries. The size is needed several times per entry, and encoding
 * a large configuration is expensive.
 */
const configurations = new WeakMap<Entry, number>();

function configurationBytes(entry: Entry): number {
  let bytes = configurations.get(entry);
  if (bytes === undefined) {
    bytes = encodeEntryPayload(entry).length;
    configurations.set(entry, bytes);
  }
  return bytes;
}
