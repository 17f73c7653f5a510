/**
 * Makes V8 look at young garbage often enough for a busy connection (docs/decisions/0021).
 *
 * V8 collects what is young when its young heap is full, and the bytes of buffers lie outside of that. They do count towards the thorough
 * collection, which begins after some 8 MiB of them, dead or not, and marks the whole heap of the program. A replica makes buffers of all
 * that it receives, and few objects beside them: it would have several of those a second. So the young heap is filled in step with the
 * buffers, and the cheap collection comes first and frees them.
 */
export function matchWithGarbage(bufferBytes: number): void {
  garbage.owedBytes += bufferBytes;
  for (; garbage.owedBytes >= PIECE_BYTES; garbage.owedBytes -= PIECE_BYTES) {
    garbage.last = new Array(PIECE_BYTES / ELEMENT_BYTES);
  }
}

/** What nobody keeps, the compiler would not make. */
const garbage: { owedBytes: number; last: unknown } = { owedBytes: 0, last: null };

/** From 128 KiB on an object is put elsewhere. */
const PIECE_BYTES = 64 * 1024;
const ELEMENT_BYTES = 8;
