import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { EventDecoder } from '../../../src/common/subscriptions/event-decoder.ts';

const codec = msgpackCodec<unknown>();

function objectsOf(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  return [value, ...(ArrayBuffer.isView(value) ? [value.buffer] : Object.values(value).flatMap(objectsOf))];
}

it.each<[string, unknown, number]>([
  ['plain data', [1n, null, undefined, { bytes: Buffer.of(1), list: [{ text: 'a' }] }], 2],
  ['a date', [{ at: new Date(5) }], 5],
  ['a typed array', { list: [Uint8Array.of(1)] }, 5],
  ['a large event', ['x'.repeat(20_000)], 5],
])('five readers of %s get equal values that share no object', (_name, event, expectedDecodes) => {
  let decodes = 0;
  const decoder = new EventDecoder({
    decode(bytes) {
      decodes += 1;
      return codec.decode(bytes);
    },
  });
  const bytes = codec.encode(event);
  const values = Array.from({ length: 5 }, () => decoder.decode(bytes));
  expect(values).toStrictEqual(Array(5).fill(event));
  expect(new Set(objectsOf(values)).size).toBe(objectsOf(values).length);
  expect(decodes).toBe(expectedDecodes);
  expect(decoder.decode(codec.encode('next'))).toBe('next');
});
