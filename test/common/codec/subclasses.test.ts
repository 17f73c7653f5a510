import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { defaultResultCodec, msgpackCodec } from '../../../src/common/codec/command-codec.ts';

it.each(['get source() { return "(?>a)" }', 'get flags() { return "x" }'])(
  'a subclass of RegExp is refused if no replica could compile it: %s',
  (getter) => {
    const value: unknown = runInNewContext(`new (class extends RegExp { ${getter} })('a')`);
    expect(() => msgpackCodec().encode(value)).toThrow(/regular expression that overrides/);
  },
);

it.each<[string, boolean]>([
  ['new (class Map { toJSON() { return {} } })()', true],
  ['new (class Set { size = 0 })()', true],
  ['new (class extends Set {})()', true],
  ['({ list: [new Set(), new Date(), new Error(), new Int8Array()] })', false],
])('the codec for results knows whether %s loses its class', (source, lostClass) => {
  const results = defaultResultCodec();
  results.encode(runInNewContext(source));
  expect(results.lostClass?.()).toBe(lostClass);
});
