import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import {
  defaultResultCodec,
  eventCodec,
  logCodec,
  remoteCodec,
} from '../../../src/common/codec/command-codec.ts';
import { decodeValue, encodeValue } from '../../../src/coordination/values.ts';

const instanceOf = (source: string): object => runInNewContext(`${source}; new Money()`);
const BESIDE_FIELDS = 'class Money { id = 1; #cents; constructor() { this.#cents = 5; } }';
/** As TypeScript and esbuild compile that class for an older target. */
const compiled = (helper: string): string =>
  `const ${helper} = () => {}; class Money { constructor() { this.id = 1; ${helper}(this, 'cents', 5); } }`;
const ofCalls = [logCodec(), remoteCodec('codec', undefined), remoteCodec('queryCodec', undefined)];

describe.each([
  ['a value', encodeValue],
  ...ofCalls.map((codec, at) => [`a call with codec ${at}`, codec.encode] as const),
] as const)('%s', (_, encode) => {
  it.each([
    ['the private field #cents', 'class Money { #cents = 5; get cents() { return this.#cents; } }'],
    ['the private field #cents', 'class Money { #cents = 5; format() { return this.#cents.toFixed(); } }'],
    ['the private field #cents', BESIDE_FIELDS],
    [
      'the private field #all',
      'class Base { #all = []; add() { this.#all.push(1); } } class Money extends Base {}',
    ],
    ['private fields', compiled('__classPrivateFieldSet')],
    ['private fields', compiled('__privateSet')],
    ['the getter cents', 'const all = new WeakMap(); class Money { get cents() { return all.get(this); } }'],
    [
      'the non-enumerable field cents',
      "class Money { constructor() { Object.defineProperty(this, 'cents', { value: 5 }); } }",
    ],
  ])('is refused if it would lose %s: %s', (lost, source) => {
    expect(() => encode({ total: instanceOf(source) })).toThrow(
      expect.objectContaining({
        name: 'ValueRefused',
        part: '.total',
        message: expect.stringContaining(lost),
      }),
    );
  });
});

it.each([
  ['public fields and methods', 'class Money { cents = 5; format() {} }', { cents: 5 }],
  ['no fields', 'class Money {}', {}],
  ['a private method', 'class Money { cents = 5; #check() {} add() { this.#check(); } }', { cents: 5 }],
  ['a private static field', 'class Money { static #count = 0; cents = ++Money.#count; }', { cents: 1 }],
  [
    'a private static field in a static method',
    'class Money { static #count = 0; static next() { return ++this.#count; } cents = Money.next(); }',
    { cents: 1 },
  ],
  ['toJSON', 'class Money { #cents = 5; toJSON() { return this.#cents; } }', 5],
])('an instance with %s is stored and sent', (_, source, data) => {
  expect(decodeValue(encodeValue(instanceOf(source)))).toEqual(data);
  for (const { encode, decode } of ofCalls) expect(decode(encode(instanceOf(source)))).toEqual(data);
});

it('built-in classes come back whole', () => {
  const value = [new Set([1]), new Date(5), /a/g, new RangeError('no'), Buffer.of(1), Int32Array.of(2)];
  expect(decodeValue(encodeValue(value))).toEqual(value);
});

it('a getter beside public fields is refused only where a state machine would read it, and is never called', () => {
  const money = instanceOf('class Money { cents = 500; get euros() { throw new Error("called"); } }');
  expect(decodeValue(encodeValue(money))).toEqual({ cents: 500 });
  for (const { encode } of ofCalls) expect(() => encode(money)).toThrow('with the getter euros');
});

it('results and events are encoded as before, so that old entries replay', () => {
  for (const { encode, decode } of [defaultResultCodec(), eventCodec()])
    expect(decode(encode(instanceOf(BESIDE_FIELDS)))).toEqual({ id: 1 });
});

it('a value with methods but no public field is refused, as a minifier leaves one with private fields', () => {
  const money = instanceOf(
    'const a = new WeakMap(); class Money { constructor() { a.set(this, 5); } format() { return a.get(this); } }',
  );
  expect(() => encodeValue(money)).toThrow('with the method format but no public field');
});
