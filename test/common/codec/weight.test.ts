import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { WEIGHT_PER_BYTE_MAX, weightOfData, weightOfEncoded } from '../../../src/common/codec/weight.ts';
import { shallowCopyOf } from '../../../src/platform/index-keys.ts';
import { drawShape, ordinary } from './shapes.mjs';

const { encode, decode } = msgpackCodec();
const weightOf = (value: unknown) => weightOfEncoded(encode(value));

it('no bytes weigh more than their bound, however malformed', async () => {
  const byte = fc.oneof(
    fc.integer({ min: 0, max: 3 }),
    fc.integer({ min: 0x80, max: 0xff }),
    fc.constantFrom(0x65, 0x73, 0x74, 0x78, 0xd4, 0x80, 0x81),
  );
  await fc.assert(
    fc.property(fc.array(byte, { maxLength: 12 }), (values) => {
      expect(weightOfEncoded(Uint8Array.from(values))).toBeLessThanOrEqual(
        WEIGHT_PER_BYTE_MAX * values.length,
      );
    }),
    { numRuns: 3000 },
  );
});

it('truncated bytes weigh as much as a decoder would build of them', () => {
  const whole = ordinary.pairs(1000);
  expect(weightOfEncoded(whole.subarray(0, -1))).toBeGreaterThan(0.99 * weightOfEncoded(whole));
});

it('data weighs at most as much as its encoding, and as much if it has only ASCII', () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const value = drawShape(seed)(seed);
    expect(weightOfData(value)).toBeLessThanOrEqual(weightOf(value));
  }
  const record = { id: 1, name: 'guest', tags: ['a', null, true], 404: { bytes: Buffer.alloc(9) } };
  expect(weightOfData(record)).toBe(weightOf(record));
});

it('an object without a prototype weighs as much as any other', () => {
  const bare = Object.assign(Object.create(null), { a: [1, 2], 1000: 1 });
  expect([weightOfData(bare), weightOf(bare)]).toEqual(Array(2).fill(weightOf({ ...bare })));
});

it('the weighing of shared data ends soon after the limit, and that of circular data at once', () => {
  const circular: unknown[] = [];
  circular.push(circular, circular);
  expect(weightOfData(circular)).toBeNaN();
  expect(weightOfData(Array(1e4).fill(Array(1e4).fill([])), 1e6)).toBeLessThan(1.01e6);
});

it.each([
  ['five fields', (id) => ({ id, name: `guest ${id}`, price: id / 7, paid: true, room: `r${id % 500}` })],
  [
    'many optional fields',
    (id) => Object.fromEntries(Array.from({ length: 30 + (id % 70) }, (_, at) => [`f${at + (id % 9)}`, 1])),
  ],
])('16 MB of records with %s are within a quarter of the default heap', (_, recordOf) => {
  const records = Array.from({ length: 1000 }, (_, id) => recordOf(id));
  for (const length of [JSON.stringify(records).length, encode(records).length])
    expect((weightOf(records) / length) * 16e6).toBeLessThan(2 ** 30);
});

it('objects with indexes as keys keep all their fields, also the index that prepares them', () => {
  const value = { 7: 'a', [2 ** 30]: 'b', [2 ** 30 + 1]: 'c', name: 'd' };
  const own = Object.defineProperty({ 7: 1 }, '__proto__', { value: 2, enumerable: true });
  expect([decode(encode(value)), shallowCopyOf(value)]).toStrictEqual([value, value]);
  expect(Object.entries(shallowCopyOf(own))).toEqual(Object.entries(own));
});
