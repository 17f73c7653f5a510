// The program that imports this file runs with --expose-gc.
const kept = [];

function live() {
  globalThis.gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Returns the memory that the result of a function takes. */
export function memoryOf(build) {
  // Hidden classes and buffers outlast their objects by a collection.
  live();
  const before = live();
  kept.push(build());
  live();
  const bytes = live() - before;
  kept.length = 0;
  return bytes;
}
