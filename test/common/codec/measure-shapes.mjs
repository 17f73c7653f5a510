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
  // The estimate includes the strings that encoding makes for the keys of an object with many indexes.
  if (/^one object with \w+ indexes$/.test(name)) kept.push(Object.keys(kept[0]));
  sizes[name] = { encoded: bytes.length, estimate, real: live() - before };
  kept.length = 0;
}
console.log(JSON.stringify(sizes));
