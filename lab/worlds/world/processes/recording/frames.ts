import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';

const LENGTH_BYTES = 4;
const CHUNK_BYTES = 1024 * 1024;

/** Appends one serialized, length-prefixed value to an open file, with a synchronous write. */
export function appendFrame(file: number, value: unknown): void {
  const body = serialize(value);
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + body.length);
  frame.writeUInt32LE(body.length);
  body.copy(frame, LENGTH_BYTES);
  writeSync(file, frame);
}

/**
 * Reads the values in a file, in order. An incomplete last frame, which a killed process can leave, is
 * ignored.
 */
export function* readFrames(path: string): Generator<unknown> {
  const file = openSync(path, 'r');
  try {
    let left = Buffer.alloc(0);
    while (true) {
      const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
      const bytes = readSync(file, chunk);
      if (bytes === 0) return;
      left = Buffer.concat([left, chunk.subarray(0, bytes)]);
      let at = 0;
      while (at + LENGTH_BYTES <= left.length) {
        const end = at + LENGTH_BYTES + left.readUInt32LE(at);
        if (end > left.length) break;
        yield deserialize(left.subarray(at + LENGTH_BYTES, end));
        at = end;
      }
      left = left.subarray(at);
    }
  } finally {
    closeSync(file);
  }
}
