import fc from 'fast-check';
import { Packr, Unpackr } from 'msgpackr';
import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { checkPacked } from '../../../src/common/codec/packed-check.ts';
import { unpackValue } from '../../../src/common/codec/value-unpacker.ts';

const reference = new Unpackr({ useRecords: false, copyBuffers: true });
const packrs = [
  { useRecords: false },
  { useRecords: false, variableMapSize: true },
  { useRecords: true },
].map((options) => new Packr({ moreTypes: true, ...options }));

/** Describes a value with its classes, and with its keys in order. */
function describeValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const parts =
    value instanceof Set
      ? [...value]
      : value instanceof Error
        ? [value.name, value.message, value.cause]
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
  } catch (error) {
    return { threw: String(error) };
  }
}

function isOwnEncoding(bytes: Uint8Array): boolean {
  try {
    return Buffer.from(bytes).equals(msgpackCodec().encode(reference.unpack(Buffer.from(bytes))));
  } catch {
    return false;
  }
}

function expectSameAsMsgpackr(bytes: Uint8Array): void {
  const usual = () => reference.unpack(Buffer.from(bytes));
  expect(outcomeOf(() => unpackValue(bytes, false))).toEqual(outcomeOf(usual));
  const untrusted = outcomeOf(() => unpackValue(bytes, true));
  if (/not one that the default codec writes/.test(Object(untrusted).threw))
    expect(isOwnEncoding(bytes)).toBe(false);
  else expect(untrusted).toEqual(outcomeOf(() => checkPacked(bytes) ?? usual()));
}

const text = fc.oneof(
  fc.string({ maxLength: 40 }),
  fc.string({ unit: 'binary', maxLength: 40 }),
  fc.constantFrom('__proto__', 'é', '\uFEFFa', `\uFEFF${'a'.repeat(70)}`, 'a'.repeat(300), 'é'.repeat(3000)),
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
    fc.tuple(text, tie('value')).map(([message, cause]) => new TypeError(message, { cause })),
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

it('decodes what msgpackr decodes, in every encoding that a release has written', () => {
  fc.assert(fc.property(encoded, expectSameAsMsgpackr), { numRuns: 500 });
});

it('gives the same value or error as msgpackr for damaged bytes', () => {
  const change = fc.tuple(fc.nat(60), fc.integer({ min: 0x70, max: 0xff }));
  fc.assert(
    fc.property(encoded, fc.array(change, { maxLength: 2 }), fc.nat(3), (bytes, changes, cut) => {
      const damaged = bytes.slice(0, bytes.length - (cut === 3 ? 1 : 0));
      for (const [at, byte] of changes) damaged[at % damaged.length] = byte;
      expectSameAsMsgpackr(damaged);
    }),
    { numRuns: 500 },
  );
});

it('does not take a key that is not ASCII for the one whose character codes equal its bytes', () => {
  expectSameAsMsgpackr(msgpackCodec().encode({ é: 1, 'Ã©': 2 }));
  expectSameAsMsgpackr(Uint8Array.of(0x81, 0xa1, 0xe9, 1));
});
