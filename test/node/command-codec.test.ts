import { createRequire } from 'node:module';
import { isDeepStrictEqual } from 'node:util';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it, vi } from 'vitest';
import { ValueRefused } from '../../src/index.ts';
import { logCodec, msgpackCodec, userCodec } from '../../src/node/command-codec.ts';
import { isPackedBytes } from '../../src/node/value-packer.ts';

const codec = msgpackCodec<unknown>();
/** As the first release packs and unpacks, which may be a follower of this one. */
const options = { useRecords: false, moreTypes: true, copyBuffers: true };
const first = new Packr(options);
/** The same where msgpackr's native part, which is optional, is not installed: another copy of the module, without it. */
const firstWithoutNative = (() => {
  vi.stubEnv('MSGPACKR_NATIVE_ACCELERATION_DISABLED', 'true');
  const plain: typeof import('msgpackr') = createRequire(import.meta.url)('msgpackr');
  vi.unstubAllEnvs();
  expect(plain.isNativeAccelerationEnabled).toBe(false);
  return new plain.Packr(options);
})();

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

/** null when it is refused. */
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

describe('the default codec', () => {
  it('gives back what it took, whatever it is, and so does the first release', () => {
    let taken = 0;
    fc.assert(
      fc.property(anything, (value) => {
        const bytes = encoded(value);
        if (bytes === null) return;
        taken += 1;
        expect(codec.decode(bytes)).toStrictEqual(value);
        expect(first.unpack(new Uint8Array(bytes))).toStrictEqual(value);
        expect(firstWithoutNative.unpack(new Uint8Array(bytes))).toStrictEqual(value);
      }),
      { seed: 3, numRuns: 2_000 },
    );
    expect(taken).toBeGreaterThan(500);
  });

  it('packs the bytes that the first release packs, so that results are kept alike', () => {
    fc.assert(
      fc.property(anything, (value) => {
        const bytes = encoded(value);
        // It took -0 for 0.
        if (bytes === null || Buffer.from(bytes).includes('cb8000000000000000', 'hex')) return;
        expect(first.pack(value).equals(bytes)).toBe(true);
      }),
      { seed: 5, numRuns: 2_000 },
    );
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
  ])('gives back %#, as the first release does', (value) => {
    const bytes = codec.encode(value);
    expect(codec.decode(bytes)).toStrictEqual(value);
    expect(first.unpack(bytes)).toStrictEqual(value);
    expect(firstWithoutNative.unpack(bytes)).toStrictEqual(value);
  });

  it('takes text that was cut within a character, as end users and slice() make it', () => {
    const cut = { name: 'Ada 🚀'.slice(0, 5), ['🚀'.slice(1)]: 1 };
    expect(codec.decode(codec.encode(cut))).toStrictEqual({ name: 'Ada \ufffd', '\ufffd': 1 });
  });

  it('takes more than 65,535 of anything', () => {
    const list = Array.from({ length: 70_000 }, (_, i) => i);
    const value = { list, keys: Object.fromEntries(list.map((i) => [`k${i}`, i])), set: new Set(list) };
    const bytes = codec.encode(value);
    // Quicker than the matcher.
    expect(isDeepStrictEqual(codec.decode(bytes), value)).toBe(true);
    expect(isDeepStrictEqual(first.unpack(bytes), value)).toBe(true);
  });

  it('gives back a Buffer as a Buffer, whatever the bytes come in', () => {
    const { value } = codec.decode(new Uint8Array(codec.encode({ value: Buffer.from('text') }))) as {
      value: Buffer;
    };
    expect(value.toString()).toBe('text');
  });

  it('takes objects without a prototype, and those of another realm, for plain ones', () => {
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

  it('gives what may be changed: the bytes it was read from stay as they are', () => {
    const bytes = codec.encode({ value: new Uint8Array([1, 2, 3]), buffer: Buffer.from([4]) });
    const taken = codec.decode(bytes) as { value: Uint8Array; buffer: Buffer };
    taken.value[0] = 99;
    taken.buffer[0] = 99;
    expect(codec.decode(bytes)).toStrictEqual({ value: new Uint8Array([1, 2, 3]), buffer: Buffer.from([4]) });
  });

  it('packs what a getter packs meanwhile apart from it', () => {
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

class Point {
  readonly x = 1;
}
class Bytes extends Uint8Array {}
class List extends Array {}
const cycle: { self?: unknown } = {};
cycle.self = cycle;

describe('what the default codec refuses, and which part of it', () => {
  it.each([
    ['a Map', { at: [new Map([[new Date(0), 1]])] }, '.at[0]', /is a Map.*an array of its entries/],
    ['an instance', { point: new Point() }, '.point', /is an instance of Point/],
    ['a promise', { user: Promise.resolve(1) }, '.user', /is a promise.*Await it/],
    ['a function', { 'a b': () => 1 }, '["a b"]', /is a function/],
    ['a symbol', [Symbol('x')], '[0]', /is a symbol/],
    ['a symbol for a key', { a: { [Symbol('x')]: 1 } }, '.a', /has the key Symbol\(x\)/],
    ['a prototype in disguise', JSON.parse('{"a": {"__proto__": 1}}'), '.a.__proto__', /another name/],
    ['a cycle', cycle, '.self.self.self.self.self.self.self.self.self.self...', /holds itself/],
    ['a pattern with half a character', [new RegExp(`[${'🚀'[0]}-\uF8FF]`)], '[0]', /half of a character/],
    ['keys that would become one', { a: { 'x\ud83d': 1, 'x\ud83e': 2 } }, '.a', /differ only in halves/],
    ['a key that would become another', { 'x\ud83d': 1, 'x\ufffd': 2 }, '', /differ only in halves/],
    ['members that would become one', [new Set(['x\ud83d', 1, 'x\ud83e'])], '[0]', /differ only in halves/],
    ['a hole', { list: new Array(3) }, '.list', /holes/],
    ['the match of a pattern', /b/.exec('abc'), '', /properties of its own/],
    ['a byte order mark', [`\uFEFF${'a'.repeat(62)}`], '[0]', /byte order mark/],
    ['a boxed number', [new Number(1)], '[0]', /is an instance of Number/],
    ['an array of its own kind', new List(), '', /is an instance of List/],
    ['bytes of their own kind', new Bytes(1), '', /is an instance of Bytes/],
    ['an error with properties', Object.assign(new Error('no'), { code: 1 }), '', /is an instance of Error/],
    ['several errors', new AggregateError([], 'no'), '', /is an instance of AggregateError/],
    [
      'a pattern that Node 20 cannot read',
      [Object.defineProperty(/x/, 'source', { value: '(?i:x)' })],
      '[0]',
      /an older Node cannot read/,
    ],
    ['a pattern at work', Object.assign(/a/g, { lastIndex: 1 }), '', /is an instance of RegExp/],
    [
      'what other releases of Node do not know',
      new (class Float16Array extends Uint16Array {})(1),
      '',
      /Float16/,
    ],
  ])('%s', (_what, value, part, message) => {
    const refusal = (() => {
      try {
        return codec.encode(value);
      } catch (error) {
        return error;
      }
    })();
    expect(refusal).toBeInstanceOf(ValueRefused);
    expect(refusal).toMatchObject({ code: 'KONTIKI_VALUE_REFUSED', outcomeKnown: true, part });
    expect((refusal as Error).message).toMatch(message);
  });

  it.each([
    ['arrays', (value: unknown) => [value]],
    ['objects', (value: unknown) => ({ value })],
    ['sets', (value: unknown) => new Set([value])],
  ])('%s in each other, from the depth on that not every stack can follow', (_what, wrap) => {
    const deepest = nested(1_000, wrap);
    expect(codec.encode(codec.decode(codec.encode(deepest)))).toEqual(codec.encode(deepest));
    expect(() => codec.encode(wrap(deepest))).toThrow(/1000 levels/);
  });
});

describe("a user's codec", () => {
  const json = userCodec<unknown>('codec', {
    encode: (value) => Buffer.from(JSON.stringify(value)),
    decode: (bytes) => JSON.parse(bytes.toString()),
  });

  it('is given a Buffer, whatever the bytes come in', () => {
    const bytes = json.encode({ a: 1 });
    expect(json.decode(new Uint8Array(bytes))).toEqual({ a: 1 });
    expect(json.decode(Buffer.from(bytes))).toEqual({ a: 1 });
  });

  it.each([
    ['a string', (value: unknown) => JSON.stringify(value)],
    ['undefined', () => undefined],
    ['an object', async () => Buffer.from('x')],
  ])('that encodes to %s is refused by name', (found, encode) => {
    const wrong = userCodec<unknown>('resultCodec', { encode: encode as never, decode: () => 1 });
    expect(() => wrong.encode(1)).toThrow(`resultCodec.encode gave ${found}; it has to give bytes`);
  });

  it('may go on using the bytes that it gave', () => {
    const own = new Uint8Array([1]);
    const through = userCodec<Uint8Array>('codec', { encode: (bytes) => bytes, decode: (bytes) => bytes });
    const bytes = through.encode(own);
    own[0] = 2;
    expect([...bytes]).toEqual([1]);
  });

  it('is given bytes that may be changed, and handed to a worker with their memory', () => {
    // As entries come over a link: many in one piece of memory.
    const received = new Uint8Array([1, 2, 3, 4]);
    const through = userCodec<Uint8Array>('codec', { encode: (bytes) => bytes, decode: (bytes) => bytes });
    const taken = through.decode(received.subarray(0, 2));
    taken[0] = 99;
    expect([...structuredClone(taken, { transfer: [taken.buffer as ArrayBuffer] })]).toEqual([99, 2]);
    expect(taken).toHaveLength(0);
    expect([...received]).toEqual([1, 2, 3, 4]);
  });
});

describe('the codec of a log', () => {
  it('packs as the default one does, and leaves alone what it packed before', () => {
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

describe('bytes', () => {
  it.each([0, 1, 254, 255, 256, 65_534, 65_535, 65_536])('%i of them have memory of their own', (length) => {
    const bytes = new Uint8Array(length).map((_, at) => at);
    const packed = codec.encode(bytes);
    const given = codec.decode(packed) as Uint8Array;
    expect(isDeepStrictEqual(given, bytes)).toBe(true);
    expect(isDeepStrictEqual(given, first.unpack(new Uint8Array(packed)))).toBe(true);
    expect(given.buffer.byteLength).toBe(length);
  });

  it.each([0, 1, 253, 254, 255, 65_533, 65_534, 65_535])(
    '%i of them are known in the form that they are packed in',
    (length) => {
      const packed = codec.encode(new Uint8Array(length));
      expect(isPackedBytes(packed)).toBe(true);
      expect(isPackedBytes(packed.subarray(0, -1))).toBe(false);
      expect(isPackedBytes(Buffer.concat([packed, Buffer.from([0])]))).toBe(false);
    },
  );

  it('of other types, and in a longer form, are not', () => {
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

  it('that end too early, or go on, are refused', () => {
    const packed = codec.encode(new Uint8Array(300));
    expect(() => codec.decode(packed.subarray(0, -1))).toThrow();
    expect(() => codec.decode(Buffer.concat([packed, packed]))).toThrow();
  });
});

describe('what the default codec unpacked before', () => {
  const value = (fill: number) => [
    Buffer.alloc(9, fill),
    new Uint16Array(9).fill(fill),
    `${fill}`.repeat(70),
  ];

  it('is not changed by what it unpacks next', () => {
    const { encode, decode } = msgpackCodec();
    expect([1, 2].map((fill) => decode(encode(value(fill))))).toEqual([value(1), value(2)]);
  });

  it('never completes a value that was cut short', () => {
    const { encode, decode } = msgpackCodec();
    for (const bytes of [value(1), ...value(1), 1.5, null, new Date(5)].map(encode)) {
      decode(bytes);
      for (let length = 0; length < bytes.length; length += 1)
        expect(() => decode(bytes.subarray(0, length))).toThrow();
    }
  });
});
