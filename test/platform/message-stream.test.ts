import { syncBuiltinESMExports } from 'node:module';
import v8 from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { encodeMessage, MessageReader } from '../../src/platform/message-stream.ts';

const messages = [
  [],
  [null, undefined, true, false, 0, -0, 0.1, Number.NaN, Number.POSITIVE_INFINITY],
  [0n, -(2n ** 63n), 2n ** 63n, 2n ** 80n],
  ['', 'a\0b', 'größe 😀', '\ud83d', `\uFEFF${'x'.repeat(100)}`],
  [Buffer.of(1, 2), Uint8Array.of(3), Buffer.alloc(0)],
  [{ a: { b: [1] }, absent: undefined }, JSON.parse('{"__proto__": {"x": 1}}')],
  [{ 1000: { '.a': -0, '': Buffer.of(1) }, at: new Date(5) }, JSON.parse('{"__proto__": {"1": 1}}'), null],
  [new Map([['key', Uint8Array.of(1)]]), new Set([1]), new Date(5)],
  ['é'.repeat(40_000), Array.from({ length: 10_000 }, (_, at) => BigInt(at))],
];

it.each([3, 1000, 1e6])('returns every value unchanged from chunks of %i bytes', (size) => {
  const bytes = Buffer.concat(messages.map(encodeMessage));
  const received = [];
  const reader = new MessageReader((message) => received.push(message));
  for (let at = 0; at < bytes.length; at += size) reader.push(bytes.subarray(at, at + size));
  expect(received).toStrictEqual(messages);
});

it('builds objects with numeric keys without room for the lower keys', () => {
  const bytes = encodeMessage(Array.from({ length: 20_000 }, () => ({ 1000: 1 })));
  const read: unknown[][] = [];
  const before = process.memoryUsage().heapUsed;
  new MessageReader((message) => read.push(message)).push(bytes);
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(50e6);
  expect(read[0]?.[19_999]).toEqual({ 1000: 1 });
});

it("returns arrays and objects of the caller's realm if V8 builds them in another, as under Jest", () => {
  const spy = vi.spyOn(v8, 'deserialize').mockReturnValue(runInNewContext('[{ applied: ["a"] }]'));
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const read: { applied: string[] }[][] = [];
  new MessageReader((message) => read.push(message)).push(encodeMessage([]));
  const parts = [read[0], read[0]?.[0], read[0]?.[0]?.applied];
  expect(parts.map((part) => part instanceof Object)).toEqual([true, true, true]);
  expect(read).toEqual([[{ applied: ['a'] }]]);
});
