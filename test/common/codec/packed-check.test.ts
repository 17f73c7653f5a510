import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { checkPacked } from '../../../src/common/codec/packed-check.ts';
import { ValueRefused } from '../../../src/common/errors.ts';

const codec = msgpackCodec();

it('the validator of encoded values (checkPacked) accepts everything that the default codec encodes', async () => {
  const kinds = [
    undefined,
    null,
    -1,
    2 ** 40,
    0.5,
    5n,
    2n ** 200n,
    'text',
    'long '.repeat(20_000),
    new Date(),
    new Date(Number.NaN),
    Buffer.alloc(300),
    new Float64Array(4),
    new Set([1, { a: [] }]),
    /a+/gi,
    new TypeError('why', { cause: [1] }),
    Array.from({ length: 70_000 }, () => 1),
  ];
  expect(() => checkPacked(codec.encode(kinds))).not.toThrow();
  let checked = 0;
  await fc.assert(
    fc.property(fc.anything({ withDate: true, withTypedArray: true, withBigInt: true }), (value) => {
      let packed: Uint8Array;
      try {
        packed = codec.encode(value);
      } catch (error) {
        expect(error).toBeInstanceOf(ValueRefused);
        return;
      }
      checkPacked(packed);
      checked += 1;
    }),
  );
  expect(checked).toBeGreaterThan(50);
});

it('the validator of encoded values (checkPacked) accepts a value encoded by 0.1.0-1', () => {
  const packr = new Packr({ useRecords: false });
  expect(() => checkPacked(packr.pack({ a: [1, 'b', null], c: { d: 1.5 } }))).not.toThrow();
});

it.each([
  [
    'a msgpackr record, for which msgpackr would generate a function',
    new Packr({ useRecords: true }).pack({ a: 1 }),
  ],
  ['a structured-clone pointer', Buffer.of(0xd6, 0x70, 0, 0, 0, 1)],
  ['an array longer than the input', Buffer.of(0xdd, 0, 0xff, 0xff, 0xff, 1)],
  ['a map longer than the input', Buffer.of(0xde, 0xff, 0xff, 1)],
  ['a string longer than the input', Buffer.of(0xdb, 0, 0, 1, 0, 65)],
  ['empty input', Buffer.alloc(0)],
  ['more than one value', Buffer.of(1, 2)],
  ['nesting that would overflow the stack', Buffer.alloc(100_000, 0x91)],
  ['the reserved tag 0xc1', Buffer.of(0xc1)],
])('the validator of encoded values (checkPacked) rejects invalid input: %s', (_, bytes) => {
  expect(() => checkPacked(bytes)).toThrow(RangeError);
});
