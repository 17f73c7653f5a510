// The newer built-in types keep their data out of their fields, so a careless encoder would store each of them as `{}`.
import { describe, expect, it } from 'vitest';
import { msgpackCodec, storedValueCodec } from '../../../src/common/codec/command-codec.ts';
import { ValueRefused } from '../../../src/common/errors.ts';
import { asData, asDecodedData, copyData } from '../../../src/definition/base/data.ts';

const TEXTS = {
  Instant: '2020-01-02T03:04:05.123456789Z',
  ZonedDateTime: '2020-01-02T03:04:05+01:00[Europe/Paris]',
  PlainDateTime: '2020-01-02T03:04:05',
  PlainDate: '2020-01-02[u-ca=hebrew]',
  PlainTime: '03:04:05',
  PlainYearMonth: '2020-01',
  PlainMonthDay: '01-02',
  Duration: 'P1DT2H',
};
const temporal = Object.entries(TEXTS).map(([type, text]) => [type, Temporal[type].from(text)]);
const others = Object.entries({
  Float16Array: new Float16Array(1),
  SuppressedError: new SuppressedError(1, 2),
  DisposableStack: new DisposableStack(),
  URLPattern: new URLPattern({ pathname: '/a' }),
  'an iterator helper': [1].values().take(1),
  'Intl.Locale': new Intl.Locale('de'),
  File: new File(['a'], 'b'),
});

describe.each([
  ['the default codec', msgpackCodec()],
  ['the codec of the values of keys', storedValueCodec()],
])('%s', (_name, codec) => {
  it.each(temporal)('keeps all of a Temporal.%s as its text', (type, value) => {
    expect(codec.decode(codec.encode({ value }))).toEqual({ value: TEXTS[type] });
  });

  it.each(others)('refuses %s', (_type, value) => {
    expect(() => codec.encode({ value })).toThrow(ValueRefused);
  });
});

it.each([...temporal, ...others])('a definition refuses %s as data', (_type, value) => {
  for (const convert of [copyData, asData, asDecodedData])
    expect(() => convert({ value }, 'row')).toThrow('row.value is an instance of a class');
});
