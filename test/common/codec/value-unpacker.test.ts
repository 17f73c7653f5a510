import * as fc from 'fast-check';
import { Packr, Unpackr } from 'msgpackr';
import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { checkPacked } from '../../../src/common/codec/packed-check.ts';
import { unpackValue } from '../../../src/common/codec/value-unpacker.ts';

/** Releases up to 0.12.0 decoded with this version of msgpackr. */
const reference = new Unpackr({ useRecords: false, copyBuffers: true });
const packrs = [{ useRecords: false }, { useRecords: false, variableMapSize: true }].map(
  (options) => new Packr({ moreTypes: true, ...options }),
);

/** Describes a value with its classes, and with its keys in order. */
function describeValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const parts =
    value instanceof Set
      ? [...value]
      : value instanceof Error
        ? [value.name, value.message, value.cause, Object(value).errors]
        : [];
  const text = value instanceof Date || value instanceof RegExp ? String(value.valueOf()) : null;
  const bytes = value instanceof ArrayBuffer ? [...new Uint8Array(value)] : null;
  return [
    Object.getPrototypeOf(value)?.constructor.name,
    text,
    bytes,
    ...[...parts, ...Object.entries(value).flat()].map(describeValue),
  ];
}

function outcomeOf(decode: () => unknown): unknown {
  try {
    return describeValue(decode());
  } catch {
    return 'threw';
  }
}

function isOwnEncoding(bytes: Uint8Array): boolean {
  try {
    return Buffer.from(bytes).equals(msgpackCodec().encode(reference.unpack(Buffer.from(bytes))));
  } catch {
    return false;
  }
}

const usual = (bytes: Uint8Array) => reference.unpack(Buffer.from(bytes));

function expectSameIfUntrusted(bytes: Uint8Array): void {
  const untrusted = outcomeOf(() => unpackValue(bytes, true));
  if (untrusted === 'threw') expect(isOwnEncoding(bytes)).toBe(false);
  else expect(untrusted).toEqual(outcomeOf(() => checkPacked(bytes) ?? usual(bytes)));
}

function expectSameAsMsgpackr(bytes: Uint8Array): void {
  expect(outcomeOf(() => unpackValue(bytes, false))).toEqual(outcomeOf(() => usual(bytes)));
  expectSameIfUntrusted(bytes);
}

const text = fc.oneof(
  fc.string({ maxLength: 40 }),
  fc.string({ unit: 'binary', maxLength: 40 }),
  fc.constantFrom('__proto__', 'é', '\uFEFFa', 'a'.repeat(300), 'é'.repeat(3000)),
);
const errorName = fc.constantFrom(
  'TypeError',
  'Custom',
  'AggregateError',
  'constructor',
  'toString',
  '__proto__',
);
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    text,
    fc.anything({ maxDepth: 0, withDate: true, withBigInt: true, withTypedArray: true }),
    fc.constantFrom(
      /a+/gi,
      2n ** 63n,
      -(2n ** 70n),
      -129,
      -40_000,
      70_000,
      Buffer.alloc(300, 1),
      Buffer.of(1),
    ),
    fc.array(tie('value'), { maxLength: 18 }),
    fc.array(tie('value'), { maxLength: 3 }).map((items) => new Set(items)),
    fc.dictionary(text, tie('value'), { maxKeys: 4 }),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 2 }).map((entries) => new Map(entries)),
    fc
      .tuple(errorName, fc.oneof(text, fc.nat()), tie('value'))
      .map(([name, message, cause]) => Object.assign(new Error('', { cause }), { name, message })),
  ),
}));
const encoders = [msgpackCodec(), ...packrs].map(
  (codec) => (given: unknown) => new Uint8Array(codec.encode(given)),
);
const encoded = fc.tuple(value, fc.constantFrom(...encoders)).map(([given, encode]) => {
  try {
    return encode(given);
  } catch {
    return Uint8Array.of(0xc0);
  }
});

it('decodes what msgpackr decodes, in every encoding that a release has written', async () => {
  await fc.assert(fc.property(encoded, expectSameAsMsgpackr), { numRuns: 500 });
});

it('refuses damaged bytes, or gives the same value as msgpackr', async () => {
  const change = fc.tuple(fc.nat(60), fc.integer({ min: 0x70, max: 0xff }));
  await fc.assert(
    fc.property(encoded, fc.array(change, { maxLength: 2 }), fc.nat(3), (bytes, changes, cut) => {
      const damaged = bytes.slice(0, bytes.length - (cut === 3 ? 1 : 0));
      for (const [at, byte] of changes) damaged[at % damaged.length] = byte;
      expectSameIfUntrusted(damaged);
    }),
    { numRuns: 500 },
  );
});

it('builds the same value as msgpackr from any data of an extension that a client can send', async () => {
  const length = fc.constantFrom(0, 1, 2, 3, 4, 5, 8, 9, 12, 17, 50);
  const data = length.chain((size) => fc.uint8Array({ minLength: size, maxLength: size }));
  const agrees = (type: number, bytes: Uint8Array, first: number | null) => {
    const packed = Uint8Array.of(
      0xc7,
      bytes.length,
      type,
      ...bytes.map((one, at) => (at === 0 ? (first ?? one) : one)),
    );
    expect(outcomeOf(() => unpackValue(packed, true))).toEqual(outcomeOf(() => usual(packed)));
  };
  await fc.assert(fc.property(fc.constantFrom(0, 0x42, 0x74, 0xff), data, fc.option(fc.nat(18)), agrees), {
    numRuns: 1000,
  });
  agrees(0xff, Uint8Array.of(0x81, 2, 3, 4, 0x80, 9, 0xff, 0xff, 0xff, 1, 2, 3), null);
  agrees(0xff, Uint8Array.of(0x41, 2, 3, 4, 0x01, 9, 0, 0, 0, 1, 2, 3), null);
});

it('does not take a key that is not ASCII for the one whose character codes equal its bytes', () => {
  expectSameAsMsgpackr(msgpackCodec().encode({ é: 1, 'Ã©': 2 }));
  expectSameAsMsgpackr(Uint8Array.of(0x81, 0xa1, 0xe9, 1));
});
