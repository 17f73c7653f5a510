// Prints the weights of lists of rows, of answers and of SQL results, and the memory that they really take.
// Usage: node --expose-gc measure-rows.mjs SEED DRAWN_SHAPES
import { AnswerScale } from '../../../dist/src/common/codec/answer-scale.js';
import { msgpackCodec } from '../../../dist/src/common/codec/command-codec.js';
import { copyData } from '../../../dist/src/definition/base/data.js';
import { decodeRow, hasSlices } from '../../../dist/src/definition/tables/row-reader.js';
import { encodeRow } from '../../../dist/src/definition/tables/row-writer.js';
import { weightOfResults } from '../../../dist/src/sqlite/database/protocol/refusals.js';
import { decodeResult } from '../../../dist/src/sqlite/database/protocol/statements.js';
import { memoryOf } from './memory-of.mjs';
import { rowShapes, sqlShapes } from './row-shapes.mjs';
import { drawShape } from './shapes.mjs';

const TARGET_WEIGHT = 3 * 2 ** 20;
const [seed, drawn] = process.argv.slice(2).map(Number);
const codec = msgpackCodec();

function weightOfList(rows) {
  const scale = new AnswerScale(Infinity);
  for (const row of rows) scale.add(decodeRow(row), hasSlices(row));
  return scale.weight;
}

const withCopy = (list) => [list, copyData(list, 'result')];

function measure(name, rowAt) {
  const rowsOf = (length) => Array.from({ length }, (_, at) => encodeRow(rowAt(at)));
  const rows = rowsOf(Math.ceil((200 * TARGET_WEIGHT) / weightOfList(rowsOf(200))));
  const bytes = codec.encode(rows.map(decodeRow));
  return {
    name,
    list: { real: memoryOf(() => rows.map(decodeRow)), weight: weightOfList(rows) },
    withCopy: memoryOf(() => withCopy(rows.map(decodeRow))),
    answer: {
      real: memoryOf(() => codec.decode(bytes)),
      weight: new AnswerScale(Infinity).add(codec.decode(bytes)).weight,
    },
  };
}

function measureResult([name, rowAt]) {
  const columns = rowAt(0).map((_, at) => `column${at}`);
  const resultOf = (length) => [columns, [], Array.from({ length }, (_, at) => rowAt(at)), 0, null];
  const result = resultOf(Math.ceil(TARGET_WEIGHT / weightOfResults([resultOf(1)])));
  const bytes = codec.encode(result);
  const real = memoryOf(() => decodeResult(codec.decode(bytes), 'number'));
  return { name, real, weight: weightOfResults([result]) };
}

const shapes = Object.entries(rowShapes).map(([name, rowAt]) => measure(name, rowAt));
for (let at = 0; at < drawn; at += 1)
  shapes.push(measure(`the shape of seed ${seed + at}`, drawShape(seed + at)));
console.log(JSON.stringify({ shapes, results: Object.entries(sqlShapes).map(measureResult) }));
