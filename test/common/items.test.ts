import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeItems, encodeItems, msgpackCodec, ValueRefused } from '../../src/index.ts';

const bytesOf = (items: Iterable<unknown>, options = {}) => Buffer.concat([...encodeItems(items, options)]);
const nested = (levels: number, wrap: (inner: unknown) => unknown) =>
  Array.from({ length: levels }).reduce(wrap, 1);
const textCodec = {
  encode: (url: URL) => Buffer.from(url.href),
  decode: (bytes: Uint8Array) => new URL(bytes.toString()),
};

const EVERY_KIND = [
  ...[undefined, null, false, true, 0, -0, 127, 128, 2 ** 31 - 1, 2 ** 31, -1, 0.1, Number.NaN, -Infinity],
  ...[0n, -(2n ** 200n), '', 'é😀', `\ufeff${'x'.repeat(100)}`, 'half \ud83d'],
  JSON.parse('{"__proto__":{"a":1},"b":2,"\\ud83d":3,"\\ud83e":4}'),
  Object.assign(Object.create(null), { a: [] }),
  new Map<unknown, unknown>([
    [{ a: 1 }, [1, [2]]],
    [[1, 2], new Set([1, 'a'])],
  ]),
  ...[new Date(-1), Object.assign(/a\/b/giu, { lastIndex: 2 })],
  ...[new TypeError('no', { cause: [undefined] }), Object.assign(new Error('no'), { name: 'Own' })],
  ...[Buffer.from('abc'), new ArrayBuffer(2), new DataView(Uint8Array.of(1, 2, 3).buffer, 1)],
  ...[
    Uint8Array,
    Uint8ClampedArray,
    Int8Array,
    Uint16Array,
    Int16Array,
    Uint32Array,
    Int32Array,
    Float32Array,
    Float64Array,
  ].map((type) => type.of(1, 2, 3).subarray(1)),
  ...[BigUint64Array.of(1n), BigInt64Array.of(-1n)],
];

describe('encodeItems and decodeItems', () => {
  it('keep the bytes of version 1, and return every kind of value exactly', async () => {
    const path = new URL('../fixtures/items/version-1.bin', import.meta.url);
    if (process.env.MAKE_GOLDEN && !existsSync(path)) writeFileSync(path, bytesOf(EVERY_KIND));
    expect(bytesOf(EVERY_KIND).toString('hex')).toBe(readFileSync(path, 'hex'));
    const decoded = await decodeItems([readFileSync(path)]);
    expect(decoded).toStrictEqual(EVERY_KIND);
    expect(bytesOf(decoded).equals(readFileSync(path))).toBe(true);
  });

  it('return any generated value exactly, however the bytes are divided', async () => {
    const text = fc.string({ unit: fc.integer({ min: 0, max: 0xffff }).map(String.fromCharCode) });
    const kinds = {
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withTypedArray: true,
      withNullPrototype: true,
    };
    const values = fc.array(
      fc.oneof(text, fc.anything({ ...kinds, key: fc.oneof(text, fc.constant('__proto__')) })),
    );
    await fc.assert(
      fc.property(values, fc.integer({ min: 1, max: 50 }), async (items, size) => {
        const bytes = bytesOf(items);
        const pieces = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
          bytes.subarray(at * size, (at + 1) * size),
        );
        expect(await decodeItems(pieces)).toStrictEqual(items);
      }),
    );
  });

  it.each([
    { kind: 'arrays', wrap: (inner) => [inner] },
    { kind: 'objects', wrap: (inner) => ({ inner }) },
    { kind: 'sets', wrap: (inner) => new Set([inner]) },
    { kind: 'errors', wrap: (cause) => new Error('no', { cause }) },
  ])('carry the deepest command of $kind inside an entry of a Map', async ({ wrap }) => {
    const codec = msgpackCodec();
    const bytes = bytesOf(new Map([['key', { command: codec.decode(codec.encode(nested(1000, wrap))) }]]));
    expect(bytesOf(await decodeItems([bytes])).equals(bytes)).toBe(true);
  });

  it('give equal items equal bytes, whatever their history or realm', () => {
    const otherNaN = new Float64Array(Uint32Array.of(1, 0xfff80000).buffer)[0];
    const one = [['é', 1, Number.NaN, { a: [new Date(5)] }]];
    expect(bytesOf([['€é'.slice(1), 0.5 * 2, otherNaN, runInNewContext('({ a: [new Date(5)] })')]])).toEqual(
      bytesOf(one),
    );
    expect(bytesOf(new Map([['a', 1]]))).toEqual(bytesOf([['a', 1]]));
  });

  it('copy the list at the call, and encode each chunk only when it is read', async () => {
    let reads = 0;
    const item = () => ({
      get text() {
        reads += 1;
        return 'x'.repeat(1000);
      },
    });
    const map = new Map(Array.from({ length: 1000 }, (_, n) => [n, item()]));
    const chunks = encodeItems(map);
    map.clear();
    const [, first] = chunks;
    expect([reads, first.length < 70_000]).toEqual([65, true]);
    expect((await decodeItems(chunks, { into: new Map() })).size).toBe(1000);
  });

  it('fill a Set, and use a codec', async () => {
    const urls = new Set([new URL('https://a.example/'), new URL('https://b.example/')]);
    expect(
      await decodeItems(encodeItems(urls, { codec: textCodec }), { into: new Set(), codec: textCodec }),
    ).toEqual(urls);
    expect(await decodeItems(encodeItems([]))).toEqual([]);
  });
});

describe('encodeItems', () => {
  const circular: Record<string, unknown> = {};
  circular.self = circular;

  it.each([
    { value: { run() {} }, message: 'value[1].run of item 1 (key "b") is a function' },
    {
      value: new (class Seat {
        row = 1;
      })(),
      message: 'is an instance of Seat',
    },
    { value: new (class Seats extends Map {})(), message: 'is an instance of Seats' },
    { value: Object.create({ inherited: 1 }), message: 'is an instance of a class' },
    { value: Object.assign(new Error('no'), { code: 1 }), message: 'is an instance of Error' },
    {
      value: Object.assign(new Error('no'), { message: undefined }),
      message: 'whose message is not a string',
    },
    { value: new Float16Array(1), message: 'Convert it to a Float32Array, pass its bytes as a Uint8Array' },
    { value: new Temporal.PlainDate(2020, 1, 2), message: 'is an instance of PlainDate' },
    { value: Promise.resolve(), message: 'is an instance of Promise' },
    { value: { [Symbol('s')]: 1 }, message: 'has the key Symbol(s)' },
    { value: Array(2), message: 'is an array with holes' },
    { value: circular, message: 'has a circular reference' },
    { value: nested(1300, (inner) => [inner]), message: 'is nested more than 1200 levels deep' },
  ])('refuses an item whose value $message', ({ value, message }) => {
    const encode = () =>
      bytesOf(
        new Map([
          ['a', 1],
          ['b', value],
        ]),
      );
    expect(encode).toThrow(ValueRefused);
    expect(encode).toThrow(message);
  });

  it('names the item at which a codec fails', () => {
    expect(() => bytesOf([new URL('https://a.example'), null], { codec: textCodec })).toThrow(
      'the codec cannot encode item 1',
    );
  });

  it.each([{ a: 1 }, 'text', undefined])('refuses %j, which is no list', (items) => {
    expect(() => encodeItems(items)).toThrow('expected an array, a Map or another iterable');
  });
});

describe('decodeItems', () => {
  const bytes = bytesOf(EVERY_KIND);

  it.each([bytesOf([1]), undefined, ['text']])(
    'says what it needs in place of the chunks %#',
    async (given) => {
      await expect(decodeItems(given as never)).rejects.toThrow(/^decodeItems: expected .*chunks/);
    },
  );

  it('closes a source whose bytes it rejects', async () => {
    const source = Readable.from([Buffer.from('bytes of another format'), Buffer.from('and more')]);
    await expect(decodeItems(source)).rejects.toThrow(RangeError);
    expect(source.destroyed).toBe(true);
  });

  it('rejects every prefix of a snapshot', async () => {
    for (let length = 0; length < bytes.length; length += 1)
      await expect(decodeItems([bytes.subarray(0, length)])).rejects.toThrow(/cut short/);
  });

  it('rejects a changed byte with a RangeError, if it notices it', async () => {
    for (let at = 0; at < bytes.length; at += 1) {
      const changed = Buffer.from(bytes);
      changed[at] ^= at < 14 ? 1 : 0x9f;
      await decodeItems([changed]).catch((error) => expect(error).toBeInstanceOf(RangeError));
    }
  });

  it.each([
    { given: Buffer.from('[["a1","Ada"]]'), options: {}, message: 'was not written by encodeItems()' },
    { given: Buffer.concat([bytes, bytes]), options: {}, message: 'has more bytes than its' },
    { given: Buffer.from('KTKI\x02\0\0\0\0\0'), options: {}, message: 'has version 2' },
    { given: bytes, options: { codec: textCodec }, message: 'was written without a codec' },
    { given: bytesOf([], { codec: textCodec }), options: {}, message: 'was written with a codec' },
    { given: bytes, options: { into: new Map() }, message: 'item 0 of the snapshot is not a pair' },
    { given: bytes, options: { into: new Set([1]) }, message: 'must be an empty Map or Set' },
  ])('rejects with "$message"', ({ given, options, message }) =>
    expect(decodeItems([given], options)).rejects.toThrow(message),
  );
});
