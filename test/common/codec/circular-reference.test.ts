import { expect, it } from 'vitest';
import { hasCircularReference } from '../../../src/common/codec/circular-reference.ts';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { packLossy } from '../../../src/common/codec/lossy-packer.ts';

it.each([
  ['an object', (back: unknown) => ({ back })],
  ['an array', (back: unknown) => [back]],
  ['a set', (back: unknown) => new Set([back])],
  ['the value of a map', (back: unknown) => new Map([[1, back]])],
  ['the key of a map', (back: unknown) => new Map([[back, 1]])],
  ['the cause of an error', (cause: unknown) => new Error('no', { cause })],
])(
  'the search for circular references in a value to be encoded finds a cycle that runs through %s',
  (_what, wrap) => {
    const list: unknown[] = [undefined, null];
    expect(hasCircularReference([wrap(list), wrap(list)])).toBe(false);
    list.push(wrap(list));
    expect(hasCircularReference({ list })).toBe(true);
  },
);

it('the search for circular references visits an object only once, even if it is referenced many times', () => {
  let shared: unknown = {};
  for (let level = 0; level < 200; level += 1) shared = [shared, shared];
  expect(hasCircularReference(shared)).toBe(false);
});

it('the default and the lossy encoder both refuse a circular value early, without following the cycle repeatedly', () => {
  let getterCalls = 0;
  const result = {
    get self() {
      getterCalls += 1;
      return this;
    },
  };
  expect(() => msgpackCodec().encode(result)).toThrow(/circular reference/);
  expect(() => packLossy(result)).toThrow(/circular reference/);
  expect(getterCalls).toBeLessThan(20);
});

it('the lossy encoder accepts a circular value whose toJSON() omits the reference that forms the cycle', () => {
  class Job {
    readonly self = this;
    toJSON() {
      return { id: 7 };
    }
  }
  expect(msgpackCodec().decode(packLossy(new Job()))).toEqual({ id: 7 });
});

it('the search for circular references ignores a cycle through an extra property of an array, which is not encoded', () => {
  const page = { rows: [1, 2] };
  Object.assign(page.rows, { page });
  expect(hasCircularReference(page)).toBe(false);
});
