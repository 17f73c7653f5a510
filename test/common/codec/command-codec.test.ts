import { isDeepStrictEqual } from 'node:util';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { logCodec, msgpackCodec, userCodec } from '../../../src/common/codec/command-codec.ts';
import { isPackedBytes } from '../../../src/common/codec/value-packer.ts';
import { ValueRefused } from '../../../src/index.ts';
import { packedBy, recorded, valueFrom } from '../../fixtures/msgpackr-2.1.3/cases.mjs';
import { thrownBy } from '../../support/failures.ts';

const codec = msgpackCodec<unknown>();
const msgpackr = new Packr({ useRecords: false, moreTypes: true, copyBuffers: true });

const anything = fc.anything({
  withBigInt: true,
  withBoxedValues: true,
  withDate: true,
  withMap: true,
  withObjectString: true,
  withSet: true,
  withSparseArray: true,
  withTypedArray: true,
  stringUnit: 'binary',
});

/** Returns the encoded value, or null if the codec refuses it. */
function encoded(value: unknown): Uint8Array | null {
  try {
    return codec.encode(value);
  } catch (error) {
    expect(error).toBeInstanceOf(ValueRefused);
    return null;
  }
}

function nested(levels: number, wrap: (value: unknown) => unknown): unknown {
  let value: unknown = 1;
  for (let level = 0; level < levels; level += 1) value = wrap(value);
  return value;
}

describe('the default codec for commands', () => {
  it('round-trips every value that it accepts, and msgpackr decodes the same value', async () => {
    let taken = 0;
    await fc.assert(
      fc.property(anything, (value) => {
        const bytes = encoded(value);
        if (bytes === null) return;
        taken += 1;
        expect(codec.decode(bytes)).toStrictEqual(value);
        expect(msgpackr.unpack(new Uint8Array(bytes))).toStrictEqual(value);
      }),
      { seed: 3, numRuns: 2_000 },
    );
    expect(taken).toBeGreaterThan(500);
  });

  it('produces the bytes of msgpackr 2.1.3, so that results replay as earlier releases stored them', () => {
    for (const [source, bytes] of recorded('commands'))
      expect(
        packedBy(() => codec.encode(valueFrom(source))),
        source,
      ).toBe(bytes);
  });

  it.each([
    [new Set([new Set(['a']), { b: -0 }])],
    [new TypeError('no', { cause: { why: [1] } })],
    [/a\/b/giu],
    [[2n ** 63n, 2n ** 64n, -(2n ** 63n) - 1n, -(2n ** 252n), 3n ** 60_000n]],
    [[new Date(Number.NaN), new Date(-1), new Date(4_294_967_296_000), new Date(-8.64e15)]],
    [[new Uint8Array([1]), new Float64Array([1.5]), new Uint16Array([1, 2]).subarray(1)]],
    [new Uint8Array([1, 2, 3]).buffer],
    ['é'.repeat(70_000)],
    [`\uFEFF${'a'.repeat(61)}`],
  ])('round-trips edge-case value number %#, and msgpackr decodes the same value', (value) => {
    const bytes = codec.encode(value);
    expect(codec.decode(bytes)).toStrictEqual(value);
    expect(msgpackr.unpack(bytes)).toStrictEqual(value);
  });

  it('replaces lone surrogates, as produced by slicing user input, with U+FFFD', () => {
    const cut = { name: 'Ada 🚀'.slice(0, 5), ['🚀'.slice(1)]: 1 };
    expect(codec.decode(codec.encode(cut))).toStrictEqual({ name: 'Ada \ufffd', '\ufffd': 1 });
  });

  it('accepts arrays, objects and sets with more than 65,535 elements', () => {
    const list = Array.from({ length: 70_000 }, (_, i) => i);
    const value = { list, keys: Object.fromEntries(list.map((i) => [`k${i}`, i])), set: new Set(list) };
    const bytes = codec.encode(value);
    // `isDeepStrictEqual` is faster than the matcher on values this large.
    expect(isDeepStrictEqual(codec.decode(bytes), value)).toBe(true);
    expect(isDeepStrictEqual(msgpackr.unpack(bytes), value)).toBe(true);
  });

  it('decodes an encoded Buffer as a Buffer, even if the encoded bytes are passed in a plain Uint8Array', () => {
    const { value } = codec.decode(new Uint8Array(codec.encode({ value: Buffer.from('text') }))) as {
      value: Buffer;
    };
    expect(value.toString()).toBe('text');
  });

  it('treats objects without a prototype, and objects from another realm, as plain objects', () => {
    expect(codec.decode(codec.encode({ __proto__: null, a: 1 }))).toStrictEqual({ a: 1 });
    const foreign = runInNewContext(
      '({ list: [1], set: new Set([2]), at: new Date(3), bytes: new Uint8Array([4]) })',
    );
    expect(codec.decode(codec.encode(foreign))).toStrictEqual({
      list: [1],
      set: new Set([2]),
      at: new Date(3),
      bytes: new Uint8Array([4]),
    });
  });

  it('decodes to values that can be modified without changing the source bytes', () => {
    const bytes = codec.encode({ value: new Uint8Array([1, 2, 3]), buffer: Buffer.from([4]) });
    const taken = codec.decode(bytes) as { value: Uint8Array; buffer: Buffer };
    taken.value[0] = 99;
    taken.buffer[0] = 99;
    expect(codec.decode(bytes)).toStrictEqual({ value: new Uint8Array([1, 2, 3]), buffer: Buffer.from([4]) });
  });

  it('supports a getter that calls encode() re-entrantly', () => {
    const value = {
      before: 'a',
      get inner() {
        return codec.encode('b');
      },
      after: 'c',
    };
    expect(codec.decode(codec.encode(value))).toStrictEqual({
      before: 'a',
      inner: codec.encode('b'),
      after: 'c',
    });
  });
});

class Bytes extends Uint8Array {}
const cycle: { self?: unknown } = {};
cycle.self = cycle;

describe('a command that the default codec refuses', () => {
  it.each([
    ['a Map', { at: [new Map([[new Date(0), 1]])] }, '.at[0]', /is a Map.*an array of its entries/],
    ['a promise', { user: Promise.resolve(1) }, '.user', /is a promise.*Await it/],
    ['a function', { 'a b': () => 1 }, '["a b"]', /is a function/],
    ['a symbol', [Symbol('x')], '[0]', /is a symbol/],
    ['a symbol key', { a: { [Symbol('x')]: 1 } }, '.a', /has the key Symbol\(x\)/],
    ['a __proto__ key', JSON.parse('{"a": {"__proto__": 1}}'), '.a.__proto__', /Rename the key/],
    ['a cycle', cycle, '.self.self.self.self.self.self.self.self.self.self...', /circular reference/],
    [
      'a regular expression with a lone surrogate',
      [new RegExp(`[${'🚀'[0]}-\uF8FF]`)],
      '[0]',
      /with a lone surrogate/,
    ],
    [
      'keys that would collide',
      { a: { 'x\ud83d': 1, 'x\ud83e': 2 } },
      '.a',
      /differ only in lone surrogates/,
    ],
    [
      'a key that would collide with one containing U+FFFD',
      { 'x\ud83d': 1, 'x\ufffd': 2 },
      '',
      /differ only in lone surrogates/,
    ],
    [
      'set members that would collide',
      [new Set(['x\ud83d', 1, 'x\ud83e'])],
      '[0]',
      /differ only in lone surrogates/,
    ],
    ['a sparse array', { list: new Array(3) }, '.list', /holes/],
    ['a RegExp match array', /b/.exec('abc'), '', /extra properties/],
    ['a byte order mark', [`\uFEFF${'a'.repeat(62)}`], '[0]', /byte order mark/],
    ['a boxed number', [new Number(1)], '[0]', /is an instance of Number/],
    ['a Uint8Array subclass', new Bytes(1), '', /is an instance of Bytes/],
    [
      'an error with extra properties',
      Object.assign(new Error('no'), { code: 1 }),
      '',
      /is an instance of Error/,
    ],
    ['an AggregateError', new AggregateError([], 'no'), '', /is an instance of AggregateError/],
    [
      'a regular expression with a modifier',
      [Object.defineProperty(/x/, 'source', { value: '(?i:x)' })],
      '[0]',
      /older Node versions cannot parse/,
    ],
    [
      'a regular expression with a non-zero lastIndex',
      Object.assign(/a/g, { lastIndex: 1 }),
      '',
      /is an instance of RegExp/,
    ],
    [
      'a Float16Array',
      { vector: new Float16Array(1) },
      '.vector',
      /is a Float16Array.* Convert it to a Float32Array, pass its bytes as a Uint8Array, or use a custom codec$/,
    ],
  ])(
    'refuses a value that it cannot encode, and gives the path to the offending part: %s',
    (_what, value, part, message) => {
      const refusal = thrownBy(() => codec.encode(value));
      expect(refusal).toBeInstanceOf(ValueRefused);
      expect(refusal).toMatchObject({ code: 'KONTIKI_VALUE_REFUSED', outcomeKnown: true, part });
      expect((refusal as Error).message).toMatch(message);
    },
  );

  it.each([
    ['arrays', (value: unknown) => [value]],
    ['objects', (value: unknown) => ({ value })],
    ['sets', (value: unknown) => new Set([value])],
  ])('refuses %s nested more than 1,000 levels deep', (_what, wrap) => {
    const deepest = nested(1_000, wrap);
    expect(codec.encode(codec.decode(codec.encode(deepest)))).toEqual(codec.encode(deepest));
    expect(() => codec.encode(wrap(deepest))).toThrow(/1000 levels/);
  });
});

describe('a user-supplied codec', () => {
  const json = userCodec<unknown>('codec', {
    encode: (value) => Buffer.from(JSON.stringify(value)),
    decode: (bytes) => JSON.parse(bytes.toString()),
  });

  it('always receives a Buffer to decode', () => {
    const bytes = json.encode({ a: 1 });
    expect(json.decode(new Uint8Array(bytes))).toEqual({ a: 1 });
    expect(json.decode(Buffer.from(bytes))).toEqual({ a: 1 });
  });

  it.each([
    ['a string', (value: unknown) => JSON.stringify(value)],
    ['undefined', () => undefined],
    ['an object', async () => Buffer.from('x')],
  ])(
    "causes an error that names the codec's option if encode() returns something other than bytes: %s",
    (found, encode) => {
      const wrong = userCodec<unknown>('resultCodec', { encode: encode as never, decode: () => 1 });
      expect(() => wrong.encode(1)).toThrow(`resultCodec.encode returned ${found}; it must return bytes`);
    },
  );

  it('may overwrite the bytes that it returned from encode(), because they are copied', () => {
    const own = new Uint8Array([1]);
    const identityCodec = userCodec<Uint8Array>('codec', {
      encode: (bytes) => bytes,
      decode: (bytes) => bytes,
    });
    const bytes = identityCodec.encode(own);
    own[0] = 2;
    expect([...bytes]).toEqual([1]);
  });

  it('receives bytes that it can modify or transfer to a worker', () => {
    // Entries arrive from the network like this: several in one buffer.
    const received = new Uint8Array([1, 2, 3, 4]);
    const identityCodec = userCodec<Uint8Array>('codec', {
      encode: (bytes) => bytes,
      decode: (bytes) => bytes,
    });
    const taken = identityCodec.decode(received.subarray(0, 2));
    taken[0] = 99;
    expect([...structuredClone(taken, { transfer: [taken.buffer as ArrayBuffer] })]).toEqual([99, 2]);
    expect(taken).toHaveLength(0);
    expect([...received]).toEqual([1, 2, 3, 4]);
  });
});

describe('the codec for commands that are written to the log', () => {
  it('produces the same bytes as the default codec, and never overwrites earlier output in its shared buffers', () => {
    const log = logCodec<unknown>();
    const lengths = [0, 1, 200, 1000, 1020, 1030, 5000];
    const values = lengths.flatMap((length) => Array.from({ length: 20 }, (_, i) => [i, 'x'.repeat(length)]));
    const packed = values.map((value) => log.encode(value));
    for (const [at, bytes] of packed.entries()) {
      expect(isDeepStrictEqual(bytes, codec.encode(values[at]))).toBe(true);
      expect(log.decode(bytes)).toEqual(values[at]);
    }
  });
});

describe('a Uint8Array that the default codec encoded as the top-level value', () => {
  it.each([0, 1, 254, 255, 256, 65_534, 65_535, 65_536])(
    'of %i bytes is decoded into its own buffer',
    (length) => {
      const bytes = new Uint8Array(length).map((_, at) => at);
      const packed = codec.encode(bytes);
      const given = codec.decode(packed) as Uint8Array;
      expect(isDeepStrictEqual(given, bytes)).toBe(true);
      expect(isDeepStrictEqual(given, msgpackr.unpack(new Uint8Array(packed)))).toBe(true);
      expect(given.buffer.byteLength).toBe(length);
    },
  );

  it.each([0, 1, 253, 254, 255, 65_533, 65_534, 65_535])(
    'of %i bytes is recognized by isPackedBytes only if it is complete and nothing follows',
    (length) => {
      const packed = codec.encode(new Uint8Array(length));
      expect(isPackedBytes(packed)).toBe(true);
      expect(isPackedBytes(packed.subarray(0, -1))).toBe(false);
      expect(isPackedBytes(Buffer.concat([packed, Buffer.from([0])]))).toBe(false);
    },
  );

  it('is not recognized by isPackedBytes() if its header is longer than necessary, and neither is a value of another type', () => {
    const others = [
      new Uint16Array(3),
      Buffer.alloc(3),
      new Uint8Array(3).buffer,
      [new Uint8Array(3)],
      'abc',
      null,
    ];
    expect(others.map((value) => isPackedBytes(codec.encode(value)))).toEqual(others.map(() => false));
    for (const length of [3, 254, 65_533, 65_534]) {
      const head = length < 255 ? Buffer.from([0xc8, 0, 0]) : Buffer.from([0xc9, 0, 0, 0, 0]);
      head.writeUIntBE(length + 1, 1, head.length - 1);
      const longer = Buffer.concat([head, Buffer.from([0x74, 1]), new Uint8Array(length)]);
      expect(codec.decode(longer)).toHaveLength(length);
      expect(isPackedBytes(longer)).toBe(false);
    }
    expect(isPackedBytes(new Uint8Array(0))).toBe(false);
  });

  it('fails to decode if it is truncated or followed by extra bytes', () => {
    const packed = codec.encode(new Uint8Array(300));
    expect(() => codec.decode(packed.subarray(0, -1))).toThrow();
    expect(() => codec.decode(Buffer.concat([packed, packed]))).toThrow();
  });
});

describe('the scratch buffer that the default codec reuses between calls', () => {
  const value = (fill: number) => [
    Buffer.alloc(9, fill),
    new Uint16Array(9).fill(fill),
    `${fill}`.repeat(70),
  ];

  it('does not change a previously decoded value when the next value is decoded', () => {
    const { encode, decode } = msgpackCodec();
    expect([1, 2].map((fill) => decode(encode(value(fill))))).toEqual([value(1), value(2)]);
  });

  it('does not let a truncated value decode by supplying bytes left over from the previous call', () => {
    const { encode, decode } = msgpackCodec();
    for (const bytes of [value(1), ...value(1), 1.5, null, new Date(5)].map(encode)) {
      decode(bytes);
      for (let length = 0; length < bytes.length; length += 1)
        expect(() => decode(bytes.subarray(0, length))).toThrow();
    }
  });
});
