// Prints the heap that each shape takes once decoded, and its estimate. Run it with --expose-gc.
import { getHeapStatistics } from 'node:v8';
import { untrustedMsgpackCodec } from '../../../dist/src/common/codec/command-codec.js';
import { decodedSize } from '../../../dist/src/common/codec/decoded-size.js';
import { extreme, ordinary } from './shapes.mjs';

const TARGET_BYTES = 12 * 2 ** 20;
const codec = untrustedMsgpackCodec();
const kept = [];

function live() {
  globalThis.gc();
  return getHeapStatistics().used_heap_size;
}

const sizes = {};
for (const [name, shape] of Object.entries({ ...ordinary, ...extreme })) {
  const bytes = shape(Math.ceil((5000 * TARGET_BYTES) / decodedSize(shape(5000)).bytes));
  const estimate = decodedSize(bytes).bytes;
  // Hidden classes outlast their objects by a collection.
  live();
  live();
  const before = live();
  kept.push(codec.decode(bytes));
  sizes[name] = { encoded: bytes.length, estimate, real: live() - before };
  kept.pop();
}
console.log(JSON.stringify(sizes));
