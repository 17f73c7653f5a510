import { describe, expect, it } from 'vitest';
import { asData, copyData, DEPTH_MAX } from '../../src/definition/base/data.ts';
import { KEEP_MS_MAX, openEnvelope } from '../../src/definition/base/envelope.ts';
import { fieldOf } from '../../src/definition/base/refusals.ts';
import { outputOf } from '../../src/definition/base/standard-schema.ts';
import { refusalOf } from './lone-replica.ts';

const nested = (levels: number): unknown => (levels === 0 ? 0 : { a: nested(levels - 1) });

describe.each([
  ['copyData', copyData],
  ['asData', asData],
])('%s', (_, convert) => {
  it.each([
    ['row.a is a function', { a() {} }],
    ['row.a is a symbol', { a: Symbol() }],
    ['row.a has more than 4096 bits', { a: 2n ** 4096n }],
    ['row.a is an invalid date', { a: new Date(Number.NaN) }],
    ['row.a[0] is a hole', { a: new Array(1) }],
    ['row.a[1] is an instance of a class', { a: [1, new (class List extends Array {})()] }],
    ['row.a begins with a byte order mark', { a: `\uFEFF${'a'.repeat(100)}` }],
    ['row.__proto__ is not allowed', JSON.parse('{ "__proto__": 1 }')],
    ['row["\\ud800"] is not allowed', { '\ud800': 1 }],
    ['is circular, or has more than 100 levels', nested(DEPTH_MAX + 1)],
  ])('refuses a value because %s', (message, value) => {
    expect(() => convert(value, 'row')).toThrow(message);
  });

  it('drops undefined fields, and repairs lone surrogates', () => {
    expect(convert({ a: undefined, b: [undefined] }, 'row')).toStrictEqual({ b: [undefined] });
    expect(convert({ a: '\ud800' }, 'row')).toStrictEqual({ a: '\uFFFD' });
  });

  it('passes on the error of a getter', () => {
    const field = {
      get a() {
        throw new RangeError('from the getter');
      },
    };
    expect(() => convert([field], 'row')).toThrow(RangeError);
  });
});

it('asData does not copy objects of strings, numbers, booleans and null', () => {
  const row = { text: 'é', count: 1, flag: false, none: null, deep: nested(DEPTH_MAX - 1) };
  expect(asData(row, 'row')).toBe(row);
});

it('a refusal shows ten steps of a path, and marks a longer one', () => {
  expect(fieldOf('row', Array(10).fill(0))).toBe(`row${'[0]'.repeat(10)}`);
  expect(fieldOf('row', Array(11).fill(0))).toBe(`row${'[0]'.repeat(10)}...`);
});

it('a replica checks the key and the lifetime of a call, which may be 1 ms to ten years', () => {
  const open = (key: string, keepMs: number) => () => openEnvelope([1, 'add', null, key, 7, keepMs]);
  for (const keepMs of [1, KEEP_MS_MAX]) expect(open('k', keepMs)).not.toThrow();
  for (const keepMs of [0, 1.5, KEEP_MS_MAX + 1])
    expect(refusalOf(open('k', keepMs)).reason).toBe('malformed');
  expect(refusalOf(open('', 1)).field).toBe('idempotencyKey');
});

it('a schema may give the steps of a path as keys or as objects', () => {
  const issues = [{ message: 'is wrong', path: ['a', { key: 'b' }, { key: 2 }, 3] }];
  expect(refusalOf(() => outputOf({ issues })).field).toBe('input.a.b[2][3]');
});

it('refuses a sparse array before it allocates room for its length', () => {
  const byId: number[] = [];
  byId[30_000_000] = 1;
  const before = process.memoryUsage().heapUsed;
  expect(() => copyData(byId, 'result')).toThrow('result[0] is a hole');
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(50e6);
});
