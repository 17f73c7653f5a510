/** One change to a file that has not been synced yet. */
export type FileChange = { readonly number: number } & (
  | { readonly kind: 'write'; readonly offset: number; readonly data: Uint8Array }
  | { readonly kind: 'resize'; readonly length: number }
);

/**
 * The model of one file: the bytes that programs see, the bytes that are durable, and the unsynced changes
 * between the two. Byte arrays are never mutated, so disk images can share them.
 */
export class ModelFile {
  /** The path at which the file was created. It is used only to name the file in failure reports. */
  readonly path: string;
  cached: Uint8Array;
  durable: Uint8Array;
  unsynced: FileChange[] = [];

  constructor(path: string, bytes: Uint8Array) {
    this.path = path;
    this.cached = bytes;
    this.durable = bytes;
  }

  change(change: FileChange): void {
    this.cached = withChange(this.cached, change);
    this.unsynced.push(change);
  }

  /**
   * Makes this file's unsynced changes durable, up to and including the change with sequence number `upTo`.
   */
  sync(upTo: number): void {
    const later: FileChange[] = [];
    for (const change of this.unsynced) {
      if (change.number <= upTo) this.durable = withChange(this.durable, change);
      else later.push(change);
    }
    this.unsynced = later;
    // With no unsynced change left, the file's durable bytes equal those that programs see (`cached`), so
    // both can share one array.
    if (later.length === 0) this.durable = this.cached;
  }
}

export function withChange(bytes: Uint8Array, change: FileChange): Uint8Array {
  if (change.kind === 'write') return withWrite(bytes, change.offset, change.data);
  return copyWithLength(bytes.subarray(0, change.length), change.length);
}

/**
 * Returns a copy of `bytes` with `data` written at `offset`. A gap between the old end and the write is
 * filled with zeros.
 */
export function withWrite(bytes: Uint8Array, offset: number, data: Uint8Array): Uint8Array {
  const result = copyWithLength(bytes, Math.max(bytes.length, offset + data.length));
  result.set(data, offset);
  return result;
}

/**
 * Returns a copy of `bytes`, padded with zeros to `length`. The copy comes from Node's buffer pool, because
 * allocating a separate buffer for each copy would take longer than everything else that is done with it.
 */
function copyWithLength(bytes: Uint8Array, length: number): Uint8Array {
  const result = Buffer.allocUnsafe(length);
  result.set(bytes);
  return result.fill(0, bytes.length);
}
