// Snapshots contain lossy results, so their bytes must stay those that msgpackr 2.1.3 wrote for earlier releases.
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import { packLossy } from '../../../src/common/codec/lossy-packer.ts';

const reference = new Packr({ useRecords: false, moreTypes: true, copyBuffers: true });
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function outcomeOf(pack: () => Uint8Array): string {
  try {
    return hex(pack());
  } catch {
    return 'threw';
  }
}

function expectSameBytes(value: unknown): void {
  const packAndCheck = () => {
    const bytes = Buffer.from(reference.pack(value));
    reference.unpack(bytes);
    return bytes;
  };
  expect(outcomeOf(() => packLossy(value))).toBe(outcomeOf(packAndCheck));
}

function withJson(Base, json: (self: object) => unknown) {
  return class extends Base {
    toJSON() {
      return json(this);
    }
  };
}

it.each([
  ['a date after 2106', new Date('2200-01-01T00:00:00.005Z'), 'c70cff004c4b4000000001b09e1900'],
  ['a short string with a lone surrogate', 'a\ud83d', 'a461eda0bd'],
  ['a key with a lone surrogate', { '\udc00': 1 }, 'de0001a3edb08001'],
  ['a typed array with its own toJSON', new (withJson(Int16Array, () => 'j'))(1), 'a16a'],
  ['an AggregateError', new AggregateError([1], 'm'), 'd4650093ae4167677265676174654572726f72a16dd40000'],
])('%s keeps the bytes that later versions of msgpackr have changed', (_, value, bytes) => {
  expect(hex(packLossy(value))).toBe(bytes);
  expectSameBytes(value);
});

const builtIns = [
  [Object, []],
  [Array, [2]],
  [Map, [[[1, 2]]]],
  [Set, [['a']]],
  [Date, [5]],
  [RegExp, ['a', 'g']],
  [Error, ['m']],
  [TypeError, ['m']],
  [ArrayBuffer, [2]],
  [DataView, [new ArrayBuffer(4), 1]],
  [Uint8Array, [2]],
  [Float16Array, [2]],
  [BigInt64Array, [2]],
  [Promise, [() => {}]],
  [Function, []],
];
const instances = builtIns.flatMap(([Base, args]) =>
  [Base, class extends Base {}, withJson(Base, () => [1]), withJson(Base, (self) => self)].flatMap((Type) => [
    new Type(...args),
    Object.assign(new Type(...args), { field: 1 }),
    Object.assign(new Type(...args), { toJSON: () => 2 }),
    Object.assign(new Type(...args), { toJSON: null }),
  ]),
);
const others = [
  ...runInNewContext(
    '[{ a: 1 }, [1], new Map([[1, 2]]), new Set([1]), new Date(1), /a/, new Error("m"), new Uint8Array(2)]',
  ),
  ...[64n, 127n, 65_535n, 65_536n, 65_537n, 65_543n].flatMap((bits) =>
    [-1n, 0n, 1n].flatMap((step) => [2n ** bits + step, step - 2n ** bits]),
  ),
  ...[10, 11, 63, 64].map((length) => '\ud800'.repeat(length)),
  ...[15, 16, 65_535, 65_536].flatMap((length) => {
    const entries = Array.from({ length }, (_, at) => [at, 0] as const);
    return [new Map(entries), Object.fromEntries(entries)];
  }),
  ...[-0, Symbol('s'), Buffer.of(1), new URL('https://example.com'), new Date(Number.NaN)],
  ...[{ constructor: 1 }, { hasOwnProperty: 1 }, Object.create(null), Object.create({ inherited: 1 })],
  new Map([[{}, 1]]),
];

it('instances, values of another realm and values at each boundary get the bytes of msgpackr', () => {
  for (const value of [...instances, ...others]) expectSameBytes(value);
});

it('drawn values get the bytes of msgpackr', async () => {
  const anything = fc.anything({
    withBigInt: true,
    withBoxedValues: true,
    withDate: true,
    withMap: true,
    withNullPrototype: true,
    withSet: true,
    withSparseArray: true,
    withTypedArray: true,
    stringUnit: fc.constantFrom('a', 'é', '€', '😀', '\ud83d', '\ude00'),
    maxDepth: 3,
  });
  await fc.assert(fc.property(anything, expectSameBytes), { numRuns: 300 });
});
