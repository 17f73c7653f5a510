/**
 * Allocates short-lived garbage in proportion to `bufferBytes`, so that V8 runs minor GCs often enough for a
 * busy connection (docs/decisions/0021).
 *
 * V8 runs a minor GC when its young generation is full, but buffer contents live outside the heap and do not
 * fill it. They do count towards a major GC, which starts after about 8 MiB of buffers, live or dead, and
 * marks the whole heap. A replica allocates buffers for everything that it receives and few other objects, so
 * it would trigger several major GCs per second. Filling the young generation in step with the buffers makes
 * a minor GC free them first.
 */
export function paceMinorGc(bufferBytes: number): void {
  garbage.owedBytes += bufferBytes;
  for (; garbage.owedBytes >= PIECE_BYTES; garbage.owedBytes -= PIECE_BYTES) {
    garbage.last = new Array(PIECE_BYTES / ELEMENT_BYTES);
  }
}

/**
 * The state of the deliberate garbage allocation that triggers minor GCs. `last` holds the latest allocation,
 * because the optimizing compiler would remove an allocation that is never stored.
 */
const garbage: { owedBytes: number; last: unknown } = { owedBytes: 0, last: null };

/**
 * The size of each piece of garbage that is allocated to fill V8's young generation. It must stay below 128
 * KiB, from which V8 uses its large-object space instead.
 */
const PIECE_BYTES = 64 * 1024;
const ELEMENT_BYTES = 8;
