// Prints the weight of fixed and drawn shapes, and the memory that each decoder and copy really takes for them.
// Usage: node --expose-gc measure-shapes.mjs SEED DRAWN_SHAPES
import { msgpackCodec, untrustedMsgpackCodec } from '../../../dist/src/common/codec/command-codec.js';
import { weightOfEncoded } from '../../../dist/src/common/codec/weight.js';
import { ItemReader } from '../../../dist/src/common/items/item-reader.js';
import { copyPlain } from '../../../dist/src/common/plain-copy.js';
import { copyData } from '../../../dist/src/definition/base/data.js';
import { decodeRow } from '../../../dist/src/definition/tables/row-reader.js';
import { encodeRow, itemOf } from '../../../dist/src/definition/tables/row-writer.js';
import { memoryOf } from './memory-of.mjs';
import { drawShape, extreme, ordinary } from './shapes.mjs';

const TARGET_WEIGHT = 6 * 2 ** 20;
const [seed, drawn] = process.argv.slice(2).map(Number);
const codec = untrustedMsgpackCodec();

function measure(name, shape, isData) {
  const bytes = shape(Math.ceil((200 * TARGET_WEIGHT) / weightOfEncoded(shape(200))));
  const real = { decoded: memoryOf(() => codec.decode(bytes)) };
  if (isData) {
    const value = codec.decode(bytes);
    const row = encodeRow(copyData(value, 'row'));
    real.copyData = memoryOf(() => copyData(value, 'value'));
    real.copyPlain = memoryOf(() => copyPlain(value));
    if (row !== null) {
      const item = Buffer.from(itemOf(row), 'latin1');
      real.row = memoryOf(() => decodeRow(row));
      real.item = memoryOf(() => new ItemReader(item).read());
    }
  }
  return { name, encoded: bytes.length, weight: weightOfEncoded(bytes), real };
}

const sizes = Object.entries({ ...ordinary, ...extreme }).map(([name, shape]) => measure(name, shape, false));
for (let at = 0; at < drawn; at += 1) {
  const make = drawShape(seed + at);
  const shape = (count) =>
    msgpackCodec().encode(Array.from({ length: count }, (_, position) => make(position)));
  sizes.push(measure(`the shape of seed ${seed + at}`, shape, true));
}
console.log(JSON.stringify(sizes));
